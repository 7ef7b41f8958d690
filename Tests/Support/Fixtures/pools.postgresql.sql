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
INSERT INTO public.pool_records VALUES ('default', 'unit', 'board-2', 2, '{"benchedBecause":"smoke","cleanToken":0,"definition":{"attributes":{},"kind":"board","name":"board-2","protection":{"isolation":{}}},"failedCleanings":0,"grantedToken":0,"isDrained":false,"isRemoved":false}', 1798232126924);
INSERT INTO public.pool_records VALUES ('default', 'client', 'rmgsk11gx3z', 3, '1798232127050', 1798232127050);
INSERT INTO public.pool_records VALUES ('default', 'unit', 'board-1', 5, '{"cleanToken":1798232126464959,"definition":{"attributes":{"soc":"imx8"},"kind":"board","name":"board-1","protection":{"isolation":{}}},"failedCleanings":0,"grantedToken":1798232126464959,"isDrained":false,"isRemoved":false}', 1798232127074);
INSERT INTO public.pool_records VALUES ('default', 'claim', 'd7533620-9034-4115-9ba1-8e3797956cf3', 5, NULL, 1798232127074);
INSERT INTO public.pool_uses VALUES ('default', 'board-1', 1798232126464959, 'd7533620-9034-4115-9ba1-8e3797956cf3', 'ann', 1798232127064, 1798232127074, NULL, 0);
INSERT INTO public.pools VALUES ('default', '2tc37f02zzqzs', 5);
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
