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
INSERT INTO public.session_revocations VALUES ('bob', 'TvlqwB2vb7H', 1798398575962, NULL);
INSERT INTO public.sessions VALUES ('eb8fd9e834381b33ad3beef961b17ee0', 'u9FIZb5A5NX', 'ada', '1:1,4:live,0:,22:NASLKjgDXpCU4gj8LFEOX6,22:Eygs4nK2E3u1DvxN85Vrol,3:ada,0:,13:1798398575946,13:1798398575946,13:1798400375946,13:1798441775946,0:,1:0,1:1,1:1,11:u9FIZb5A5NX,1:1,4:cart,1:3,', 1798400975946);
INSERT INTO public.sessions VALUES ('1f247df2fd90141dfe1f24baccab9acf', '9GGtwbfTABr', 'bob', '1:1,4:live,0:,22:eH7h0zOZzNp8oJCyuq_ums,22:HlhXv9neLAxR6eqzwtKnDF,3:bob,0:,13:1798398575956,13:1798398575956,13:1798400375956,13:1798441775956,0:,1:0,1:1,1:1,11:9GGtwbfTABr,1:1,4:cart,1:3,', 1798400975956);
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
