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
    changed_ms bigint NOT NULL,
    free_kind text COLLATE pg_catalog."C",
    last_use_ms bigint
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
INSERT INTO public.pool_records VALUES ('default/commits', 'commit', '1 1zgff4qjn0wt9', 1, NULL, 1799506950024, NULL, NULL);
INSERT INTO public.pool_records VALUES ('default', 'unit', 'board-2', 2, '{"benchedBecause":"smoke","cleanToken":0,"definition":{"attributes":{},"kind":"board","name":"board-2","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":0,"isDrained":false,"isRemoved":false}', 1799506950156, NULL, 0);
INSERT INTO public.pool_records VALUES ('default/commits', 'commit', '2 27e4uwc1mb8wy', 2, NULL, 1799506950156, NULL, NULL);
INSERT INTO public.pool_records VALUES ('default', 'client', '3m1krg2mp9ue6@fb076fc653f976f8', 3, '1799506950285', 1799506950285, NULL, NULL);
INSERT INTO public.pool_records VALUES ('default/commits', 'commit', '3 3itd5iitvj2cb', 3, NULL, 1799506950285, NULL, NULL);
INSERT INTO public.pool_records VALUES ('default/commits', 'commit', '4 3jd3yaeqa2so4', 4, NULL, 1799506950304, NULL, NULL);
INSERT INTO public.pool_records VALUES ('default', 'unit', 'board-1', 5, '{"cleanToken":1799506950298953,"definition":{"attributes":{},"kind":"board","name":"board-1","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":1799506950298953,"isDrained":false,"isRemoved":false,"lastUse":1799506950324}', 1799506950324, 'board', 1799506950324);
INSERT INTO public.pool_records VALUES ('default', 'claim', 'f3029bbd-6598-4b89-9ee4-96264059083a', 5, NULL, 1799506950324, NULL, NULL);
INSERT INTO public.pool_records VALUES ('default/commits', 'commit', '5 ldxbwy1gt94t', 5, NULL, 1799506950324, NULL, NULL);
INSERT INTO public.pool_uses VALUES ('default', 'board-1', 1799506950298953, 'f3029bbd-6598-4b89-9ee4-96264059083a', 'ann', 1799506950304, 1799506950324, NULL, 0);
INSERT INTO public.pools VALUES ('default', '1zgff4qjn0wt9', 5);
INSERT INTO public.schema_versions VALUES ('pool', 2);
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
CREATE INDEX pool_records_free ON public.pool_records USING btree (pool, free_kind, last_use_ms, name) WHERE (free_kind IS NOT NULL);
CREATE INDEX pool_uses_by_end ON public.pool_uses USING btree (ended_ms);
