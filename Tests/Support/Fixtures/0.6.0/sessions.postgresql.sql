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
INSERT INTO public.session_revocations VALUES ('bob', 'n5RZnWPaXaE', 1799506932648, NULL);
INSERT INTO public.sessions VALUES ('5dd4bd2ceee9da2e21f953b821d4c81f', 'qsHaKomwTlJ', 'ada', '1:1,4:live,0:,22:G_PJvtSXsBQ-xaMp0Q9589,22:xDF2C8RLUIlb92H84mElrw,3:ada,0:,13:1799506932641,13:1799506932641,13:1799508732641,13:1799550132641,0:,1:0,1:1,1:1,11:qsHaKomwTlJ,1:1,4:cart,1:3,', 1799509332641);
INSERT INTO public.sessions VALUES ('593980250dbe11b55cb4e88a7820189e', 'tQoGLJ8wP9Q', 'bob', '1:1,4:live,0:,22:oFHEyhujV9h2_S4xNW7MGT,22:dZw_EAftMNPVYRZXKQ-RTy,3:bob,0:,13:1799506932645,13:1799506932645,13:1799508732645,13:1799550132645,0:,1:0,1:1,1:1,11:tQoGLJ8wP9Q,1:1,4:cart,1:3,', 1799509332645);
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
