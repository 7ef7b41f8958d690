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
INSERT INTO public.session_revocations VALUES ('bob', 'C1_6omTvHd4', 1798576702050, NULL);
INSERT INTO public.sessions VALUES ('723d5419d0a2150df44976816b470250', 'w1wV0vzeB_j', 'ada', '1:1,4:live,0:,22:9rSbcwprb9cjEcRM52k-m_,22:GCSvdOh0MejzgIv5SVQSxs,3:ada,0:,13:1798576702045,13:1798576702045,13:1798578502045,13:1798619902045,0:,1:0,1:1,1:1,11:w1wV0vzeB_j,1:1,4:cart,1:3,', 1798579102045);
INSERT INTO public.sessions VALUES ('808db1b69dd4ecec60c7c7bdbb72662b', 'xPgSJKv-AJh', 'bob', '1:1,4:live,0:,22:oCqdDqaF7_n-sajwDaSDFX,22:d662okU0xI3foJ6Cl4Xyyx,3:bob,0:,13:1798576702049,13:1798576702049,13:1798578502049,13:1798619902049,0:,1:0,1:1,1:1,11:xPgSJKv-AJh,1:1,4:cart,1:3,', 1798579102049);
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
