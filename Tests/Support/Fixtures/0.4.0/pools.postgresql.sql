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
CREATE TABLE public.pool_records (
    pool text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL COLLATE pg_catalog."C",
    name text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    value text,
    changed_ms bigint NOT NULL
);
CREATE TABLE public.pool_uses (
    pool text NOT NULL COLLATE pg_catalog."C",
    unit text NOT NULL COLLATE pg_catalog."C",
    token bigint NOT NULL,
    claim text NOT NULL COLLATE pg_catalog."C",
    label text NOT NULL,
    began_ms bigint NOT NULL,
    ended_ms bigint NOT NULL,
    trouble text,
    is_cleaning bigint NOT NULL
);
CREATE TABLE public.pools (
    name text NOT NULL COLLATE pg_catalog."C",
    identity text NOT NULL,
    version bigint NOT NULL
);
CREATE TABLE public.schema_versions (
    component text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);
INSERT INTO public.pool_records VALUES ('default/commits', 'commit', '1 1uvkqxqa17gle', 1, NULL, 1799092484630);
INSERT INTO public.pool_records VALUES ('default', 'unit', 'board-2', 2, '{"benchedBecause":"smoke","cleanToken":0,"definition":{"attributes":{},"kind":"board","name":"board-2","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":0,"isDrained":false,"isRemoved":false}', 1799092484866);
INSERT INTO public.pool_records VALUES ('default/commits', 'commit', '2 3pu9ckimbesga', 2, NULL, 1799092484866);
INSERT INTO public.pool_records VALUES ('default', 'client', 'c6anqzu8q3fm@7863f47836db31e2', 3, '1799092484989', 1799092484989);
INSERT INTO public.pool_records VALUES ('default/commits', 'commit', '3 1pnmhy8pb99yp', 3, NULL, 1799092484989);
INSERT INTO public.pool_records VALUES ('default/commits', 'commit', '4 2786hqoz94m8w', 4, NULL, 1799092484992);
INSERT INTO public.pool_records VALUES ('default', 'unit', 'board-1', 5, '{"cleanToken":1799092484321189,"definition":{"attributes":{},"kind":"board","name":"board-1","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":1799092484321189,"isDrained":false,"isRemoved":false,"lastUse":1799092484998}', 1799092484998);
INSERT INTO public.pool_records VALUES ('default', 'claim', 'c545ab02-cbce-4c20-8a55-c67a4babbe30', 5, NULL, 1799092484998);
INSERT INTO public.pool_records VALUES ('default/commits', 'commit', '5 1z5x0vce9dmbo', 5, NULL, 1799092484998);
INSERT INTO public.pool_uses VALUES ('default', 'board-1', 1799092484321189, 'c545ab02-cbce-4c20-8a55-c67a4babbe30', 'ann', 1799092484992, 1799092484998, NULL, 0);
INSERT INTO public.pools VALUES ('default', '1uvkqxqa17gle', 5);
INSERT INTO public.schema_versions VALUES ('pool', 1);
ALTER TABLE ONLY public.fencing_tokens
    ADD CONSTRAINT fencing_tokens_pkey PRIMARY KEY (resource);
ALTER TABLE ONLY public.pool_records
    ADD CONSTRAINT pool_records_pkey PRIMARY KEY (pool, kind, name);
ALTER TABLE ONLY public.pool_uses
    ADD CONSTRAINT pool_uses_pkey PRIMARY KEY (pool, unit, token);
ALTER TABLE ONLY public.pools
    ADD CONSTRAINT pools_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.schema_versions
    ADD CONSTRAINT schema_versions_pkey PRIMARY KEY (component);
CREATE INDEX pool_records_by_version ON public.pool_records USING btree (pool, version);
CREATE INDEX pool_uses_by_end ON public.pool_uses USING btree (ended_ms);
