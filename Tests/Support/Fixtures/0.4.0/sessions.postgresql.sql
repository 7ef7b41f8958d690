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
INSERT INTO public.session_revocations VALUES ('bob', 'vfOExEFzr34', 1799092469258, NULL);
INSERT INTO public.sessions VALUES ('23141a04ff60ae0b2c4d82353c0fb09c', '3Zy427azfl_', 'ada', '1:1,4:live,0:,22:4vcMEvQm8ld06OpYyKV4_I,22:-C_gjtrmh6ORci8-WnS_rT,3:ada,0:,13:1799092469256,13:1799092469256,13:1799094269256,13:1799135669256,0:,1:0,1:1,1:1,11:3Zy427azfl_,1:1,4:cart,1:3,', 1799094869256);
INSERT INTO public.sessions VALUES ('5b86cce1c1dd18e667f91cf2990b11f1', '6VqZ7I2taC4', 'bob', '1:1,4:live,0:,22:OA2IAe2JFQD2Bc-02cMC_u,22:sfyQjfT3vFZDStl0iAYHNa,3:bob,0:,13:1799092469257,13:1799092469257,13:1799094269257,13:1799135669257,0:,1:0,1:1,1:1,11:6VqZ7I2taC4,1:1,4:cart,1:3,', 1799094869257);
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
