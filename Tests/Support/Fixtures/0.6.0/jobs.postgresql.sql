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
INSERT INTO public.saga_definitions VALUES ('double@1', '{"compensationOrder":"skippingStuckSteps","isJob":true,"name":"double","number":1,"shardCount":16,"stages":[{"role":"compensable","steps":["wait"],"wait":"timer"},{"role":"pivot","steps":["run"]}]}');
INSERT INTO public.saga_events VALUES ('01a2faf8-eeb9-7b6e-9354-0c55906cc474', 1, 1799506947876, 'performed', 'run', 'action', 'double', NULL, 'vm:6319', 1799506947809567);
INSERT INTO public.saga_events VALUES ('01a2faf8-ef26-711f-9f64-20cf4409d157', 1, 1799506947889, 'postponed', 'run', 'action', 'double', 'no number', 'vm:6319', 1799506947810036);
INSERT INTO public.saga_events VALUES ('01a2faf8-ef26-711f-9f64-20cf4409d157', 2, 1799506947889, 'stuck', 'run', NULL, NULL, 'attempt 1 was the last: no number', 'vm:6319', 1799506947810036);
INSERT INTO public.saga_events VALUES ('01a3001f-4b48-7123-8352-49046bb97388', 1, 1799506947921, 'aborted', NULL, NULL, NULL, 'cancelled: paid', 'application', NULL);
INSERT INTO public.saga_log VALUES ('717b7fd8eb', 1796914947804);
INSERT INTO public.saga_shards VALUES ('double@1/0', 1799506947803840, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/1', 1799506947808802, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/4', 1799506947809567, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/5', 1799506947809740, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/6', 1799506947809917, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/2', 1799506947809181, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/7', 1799506947810036, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/8', 1799506947810206, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/3', 1799506947809380, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/9', 1799506947810354, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/11', 1799506947810604, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/12', 1799506947810773, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/10', 1799506947810466, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/13', 1799506947810914, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/14', 1799506947811032, 'a0b99ec7ea50acba');
INSERT INTO public.saga_shards VALUES ('double@1/15', 1799506947811147, 'a0b99ec7ea50acba');
INSERT INTO public.sagas VALUES ('01a2faf8-eeb9-7b6e-9354-0c55906cc474', 'double@1', 'double@1/4', 'completed', '1', NULL, '{"earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":1,"steps":{"run":{"answer":{"json":"2"},"isUndone":false,"openAttempts":0},"wait":{"answer":{"json":"null"},"isUndone":false,"openAttempts":0}}}', 1, 3065274121815320692, 1799506947776, 1799514147776, NULL, 1799506947875, 2, NULL, NULL, 'double/done');
INSERT INTO public.sagas VALUES ('01a2faf8-ef26-711f-9f64-20cf4409d157', 'double@1', 'double@1/7', 'stuck', '0', NULL, '{"earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":1,"steps":{"run":{"isUndone":false,"openAttempts":0,"setback":{"failures":1,"reason":"attempt 1 was the last: no number"}},"wait":{"answer":{"json":"null"},"isUndone":false,"openAttempts":0}}}', 2, 4871099361762745812, 1799506947879, 1799514147879, NULL, NULL, 2, NULL, NULL, 'double/failed');
INSERT INTO public.sagas VALUES ('01a3001f-4b44-7efd-9370-7e0c3fc82d46', 'double@1', 'double@1/6', 'running', '2', NULL, '{"earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":0,"steps":{"wait":{"isUndone":false,"openAttempts":0,"wakeTime":1799593347908}}}', 0, NULL, 1799506947910, 1799600547908, 1799593347908, NULL, 0, NULL, NULL, 'double/later');
INSERT INTO public.sagas VALUES ('01a3001f-4b48-7123-8352-49046bb97388', 'double@1', 'double@1/8', 'compensated', '2', NULL, '{"abortReason":"cancelled: paid","earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":0,"steps":{"run":{"isUndone":false,"openAttempts":0},"wait":{"isUndone":true,"openAttempts":0}}}', 1, NULL, 1799506947915, 1799600547912, NULL, 1799506947921, 1, NULL, NULL, 'double/cancelled');
INSERT INTO public.sagas VALUES ('01a2faf9-0e94-7bb0-9026-5c8163b58f2e', 'double@1', 'double@1/14', 'running', '3', NULL, '{"earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":0,"steps":{"wait":{"isUndone":false,"openAttempts":0,"wakeTime":1799506955924}}}', 0, NULL, 1799506947928, 1799514155924, 1799506955924, NULL, 0, NULL, NULL, 'double/due');
INSERT INTO public.schema_versions VALUES ('saga_log', 3);
ALTER TABLE ONLY public.fencing_tokens
    ADD CONSTRAINT fencing_tokens_pkey PRIMARY KEY (resource);
ALTER TABLE ONLY public.saga_coordinators
    ADD CONSTRAINT saga_coordinators_pkey PRIMARY KEY (version, coordinator);
ALTER TABLE ONLY public.saga_definitions
    ADD CONSTRAINT saga_definitions_pkey PRIMARY KEY (version);
ALTER TABLE ONLY public.saga_events
    ADD CONSTRAINT saga_events_pkey PRIMARY KEY (saga, number);
ALTER TABLE ONLY public.saga_log
    ADD CONSTRAINT saga_log_pkey PRIMARY KEY (identity);
ALTER TABLE ONLY public.saga_shards
    ADD CONSTRAINT saga_shards_pkey PRIMARY KEY (shard);
ALTER TABLE ONLY public.sagas
    ADD CONSTRAINT sagas_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.schema_versions
    ADD CONSTRAINT schema_versions_pkey PRIMARY KEY (component);
CREATE UNIQUE INDEX sagas_by_key ON public.sagas USING btree (business_key) WHERE (business_key IS NOT NULL);
CREATE INDEX sagas_open ON public.sagas USING btree (version, due_ms) WHERE (closed_ms IS NULL);
