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
INSERT INTO public.saga_definitions VALUES ('refund@1', '{"compensationOrder":"skippingStuckSteps","name":"refund","number":1,"shardCount":1,"stages":[{"role":"compensable","steps":["delay"],"wait":"timer"},{"role":"compensable","steps":["approved"],"wait":"event"},{"role":"retriable","steps":["pay"]}]}');
INSERT INTO public.saga_events VALUES ('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc', 1, 1799506937458, 'waiting', 'delay', NULL, NULL, 'until 2027-01-09 15:02:17Z', 'vm:6254', 1799506937421168);
INSERT INTO public.saga_events VALUES ('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc', 2, 1799506937475, 'resumed', 'delay', NULL, NULL, NULL, 'vm:6254', 1799506937421168);
INSERT INTO public.saga_events VALUES ('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc', 3, 1799506937475, 'waiting', 'approved', NULL, NULL, 'until 2027-01-10 15:02:17Z', 'vm:6254', 1799506937421168);
INSERT INTO public.saga_log VALUES ('327edf1d1', 1796914937415);
INSERT INTO public.saga_shards VALUES ('refund@1/0', 1799506937421168, 'ea842d5da04853ba');
INSERT INTO public.sagas VALUES ('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc', 'refund@1', 'refund@1/0', 'running', '7', NULL, '{"earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":1,"steps":{"approved":{"isUndone":false,"openAttempts":0,"wakeTime":1799593337464},"delay":{"answer":{"json":"null"},"isUndone":false,"openAttempts":0}}}', 3, 5620248162383244344, 1799506937367, 1799596937464, 1799593337464, NULL, 2, NULL, NULL, NULL);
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
