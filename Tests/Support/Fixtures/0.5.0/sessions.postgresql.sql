SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.fencing_tokens (
    resource text NOT NULL COLLATE pg_catalog."C",
    token bigint NOT NULL
);
CREATE TABLE public.schema_versions (
    component text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);
CREATE TABLE public.session_revocations (
    user_name text NOT NULL COLLATE pg_catalog."C",
    identifier text NOT NULL,
    revoked_ms bigint NOT NULL,
    exception text
);
CREATE TABLE public.sessions (
    digest text NOT NULL COLLATE pg_catalog."C",
    version text NOT NULL,
    user_name text COLLATE pg_catalog."C",
    record text NOT NULL,
    delete_after_ms bigint NOT NULL
);
INSERT INTO public.schema_versions VALUES ('session', 1);
INSERT INTO public.session_revocations VALUES ('bob', 'lFgoKCwUHY1', 1799185696327, NULL);
INSERT INTO public.sessions VALUES ('ddbead54b7ee86fb51f89ec14488fc87', 'Ec7OIhwMhCe', 'ada', '1:1,4:live,0:,22:4iM0kL81W34aZpAnVyENl5,22:5WfCjhkupQownFKqyt0Mz_,3:ada,0:,13:1799185696315,13:1799185696315,13:1799187496315,13:1799228896315,0:,1:0,1:1,1:1,11:Ec7OIhwMhCe,1:1,4:cart,1:3,', 1799188096315);
INSERT INTO public.sessions VALUES ('57c62ef26590120f2697008a56452d3f', 'n-vWn0mK9zt', 'bob', '1:1,4:live,0:,22:vTL7T256UuE7SYFuXLd_-f,22:OWHYTLNBsUsl_0cVB2zd48,3:bob,0:,13:1799185696323,13:1799185696323,13:1799187496323,13:1799228896323,0:,1:0,1:1,1:1,11:n-vWn0mK9zt,1:1,4:cart,1:3,', 1799188096323);
ALTER TABLE ONLY public.fencing_tokens
    ADD CONSTRAINT fencing_tokens_pkey PRIMARY KEY (resource);
ALTER TABLE ONLY public.schema_versions
    ADD CONSTRAINT schema_versions_pkey PRIMARY KEY (component);
ALTER TABLE ONLY public.session_revocations
    ADD CONSTRAINT session_revocations_pkey PRIMARY KEY (user_name);
ALTER TABLE ONLY public.sessions
    ADD CONSTRAINT sessions_pkey PRIMARY KEY (digest);
CREATE INDEX sessions_by_end ON public.sessions USING btree (delete_after_ms);
CREATE INDEX sessions_by_user ON public.sessions USING btree (user_name) WHERE (user_name IS NOT NULL);
