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
CREATE TABLE public.saga_barrier (
    saga text NOT NULL COLLATE pg_catalog."C",
    step text NOT NULL COLLATE pg_catalog."C",
    phase text NOT NULL,
    reply text NOT NULL,
    busy_until_ms bigint
);
CREATE TABLE public.saga_barrier_epoch (
    refuse_before_ms bigint NOT NULL
);
CREATE TABLE public.saga_barrier_shards (
    shard text NOT NULL COLLATE pg_catalog."C",
    token bigint NOT NULL,
    refuse_before_ms bigint NOT NULL
);
CREATE TABLE public.saga_coordinators (
    version text NOT NULL COLLATE pg_catalog."C",
    coordinator text NOT NULL COLLATE pg_catalog."C",
    name text NOT NULL,
    is_available bigint NOT NULL,
    until_ms bigint NOT NULL
);
CREATE TABLE public.saga_definitions (
    version text NOT NULL COLLATE pg_catalog."C",
    plan text NOT NULL
);
CREATE TABLE public.saga_events (
    saga text NOT NULL COLLATE pg_catalog."C",
    number bigint NOT NULL,
    at_ms bigint NOT NULL,
    kind text NOT NULL,
    step text,
    operation text,
    participant text,
    detail text,
    author text NOT NULL,
    token bigint
);
CREATE TABLE public.saga_log (
    identity text NOT NULL,
    refuse_before_ms bigint NOT NULL
);
CREATE TABLE public.saga_marks (
    resource text NOT NULL COLLATE pg_catalog."C",
    saga text NOT NULL COLLATE pg_catalog."C",
    step text NOT NULL COLLATE pg_catalog."C",
    until_ms bigint NOT NULL
);
CREATE TABLE public.saga_shards (
    shard text NOT NULL COLLATE pg_catalog."C",
    token bigint NOT NULL,
    holder text NOT NULL COLLATE pg_catalog."C"
);
CREATE TABLE public.sagas (
    id text NOT NULL COLLATE pg_catalog."C",
    version text NOT NULL COLLATE pg_catalog."C",
    shard text NOT NULL COLLATE pg_catalog."C",
    state text NOT NULL,
    input text NOT NULL,
    trace text,
    progress text,
    event_count bigint DEFAULT 0 NOT NULL,
    write_id bigint,
    started_ms bigint NOT NULL,
    deadline_ms bigint NOT NULL,
    due_ms bigint,
    closed_ms bigint,
    revision bigint DEFAULT 0 NOT NULL,
    caller text COLLATE pg_catalog."C",
    call_end_ms bigint,
    business_key text COLLATE pg_catalog."C"
);
CREATE TABLE public.schema_versions (
    component text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);
INSERT INTO public.saga_barrier VALUES ('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc', 'mark', 'done', 'null', NULL);
INSERT INTO public.saga_barrier_epoch VALUES (0);
INSERT INTO public.saga_barrier_shards VALUES ('saga/20d3143b6a/loan@1/0', 1799506944131151, 0);
INSERT INTO public.saga_definitions VALUES ('loan@1', '{"compensationOrder":"skippingStuckSteps","name":"loan","number":1,"shardCount":1,"stages":[{"role":"compensable","steps":["mark"]},{"role":"compensable","steps":["approved"],"wait":"event"},{"role":"retriable","steps":["pay"]}]}');
INSERT INTO public.saga_events VALUES ('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc', 1, 1799506944180, 'performed', 'mark', 'action', 'database', NULL, 'vm:6286', 1799506944131151);
INSERT INTO public.saga_events VALUES ('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc', 2, 1799506944193, 'marksHeld', 'mark', 'inquiry', 'database', NULL, 'vm:6286', 1799506944131151);
INSERT INTO public.saga_events VALUES ('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc', 3, 1799506944193, 'waiting', 'approved', NULL, NULL, 'until 2027-01-10 15:02:24Z', 'vm:6286', 1799506944131151);
INSERT INTO public.saga_log VALUES ('20d3143b6a', 1796914944138);
INSERT INTO public.saga_marks VALUES ('accounts/ann', '01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc', 'mark', 253370764800000);
INSERT INTO public.saga_shards VALUES ('loan@1/0', 1799506944131151, 'f1c6744996ffd915');
INSERT INTO public.sagas VALUES ('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc', 'loan@1', 'loan@1/0', 'running', '7', NULL, '{"earlierPayloads":{},"format":2,"marks":{"mark":{"phase":"held"}},"signals":{},"stage":1,"steps":{"approved":{"isUndone":false,"openAttempts":0,"wakeTime":1799593344187},"mark":{"answer":{"json":"null"},"isUndone":false,"openAttempts":0}}}', 3, 3126201493823527518, 1799506944071, 1799596944071, 1799593344187, NULL, 3, NULL, NULL, NULL);
INSERT INTO public.schema_versions VALUES ('saga_barrier', 2);
INSERT INTO public.schema_versions VALUES ('saga_log', 3);
ALTER TABLE ONLY public.fencing_tokens
    ADD CONSTRAINT fencing_tokens_pkey PRIMARY KEY (resource);
ALTER TABLE ONLY public.saga_barrier_epoch
    ADD CONSTRAINT saga_barrier_epoch_pkey PRIMARY KEY (refuse_before_ms);
ALTER TABLE ONLY public.saga_barrier
    ADD CONSTRAINT saga_barrier_pkey PRIMARY KEY (saga, step);
ALTER TABLE ONLY public.saga_barrier_shards
    ADD CONSTRAINT saga_barrier_shards_pkey PRIMARY KEY (shard);
ALTER TABLE ONLY public.saga_coordinators
    ADD CONSTRAINT saga_coordinators_pkey PRIMARY KEY (version, coordinator);
ALTER TABLE ONLY public.saga_definitions
    ADD CONSTRAINT saga_definitions_pkey PRIMARY KEY (version);
ALTER TABLE ONLY public.saga_events
    ADD CONSTRAINT saga_events_pkey PRIMARY KEY (saga, number);
ALTER TABLE ONLY public.saga_log
    ADD CONSTRAINT saga_log_pkey PRIMARY KEY (identity);
ALTER TABLE ONLY public.saga_marks
    ADD CONSTRAINT saga_marks_pkey PRIMARY KEY (resource, saga, step);
ALTER TABLE ONLY public.saga_shards
    ADD CONSTRAINT saga_shards_pkey PRIMARY KEY (shard);
ALTER TABLE ONLY public.sagas
    ADD CONSTRAINT sagas_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.schema_versions
    ADD CONSTRAINT schema_versions_pkey PRIMARY KEY (component);
CREATE INDEX saga_marks_by_saga ON public.saga_marks USING btree (saga);
CREATE UNIQUE INDEX sagas_by_key ON public.sagas USING btree (business_key) WHERE (business_key IS NOT NULL);
CREATE INDEX sagas_open ON public.sagas USING btree (version, due_ms) WHERE (closed_ms IS NULL);
