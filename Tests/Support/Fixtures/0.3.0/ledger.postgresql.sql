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
CREATE TABLE public.schedule_omissions (
    scheduler text NOT NULL COLLATE pg_catalog."C",
    task text NOT NULL COLLATE pg_catalog."C",
    first_occurrence text NOT NULL COLLATE pg_catalog."C",
    last_occurrence text NOT NULL COLLATE pg_catalog."C",
    first_ms bigint NOT NULL,
    last_ms bigint NOT NULL,
    count bigint NOT NULL,
    reason text NOT NULL
);
CREATE TABLE public.schedule_output (
    scheduler text NOT NULL COLLATE pg_catalog."C",
    task text NOT NULL COLLATE pg_catalog."C",
    run text NOT NULL COLLATE pg_catalog."C",
    output text NOT NULL
);
CREATE TABLE public.schedule_runs (
    scheduler text NOT NULL COLLATE pg_catalog."C",
    task text NOT NULL COLLATE pg_catalog."C",
    occurrence text NOT NULL COLLATE pg_catalog."C",
    attempt bigint NOT NULL,
    origin text NOT NULL,
    scheduled_ms bigint NOT NULL,
    state text NOT NULL,
    detail text,
    worker text,
    token bigint,
    slot bigint,
    due_ms bigint NOT NULL,
    started_ms bigint,
    ended_ms bigint NOT NULL,
    attempt_identifier text
);
CREATE TABLE public.schedule_tasks (
    scheduler text NOT NULL COLLATE pg_catalog."C",
    task text NOT NULL COLLATE pg_catalog."C",
    record text NOT NULL,
    changed_ms bigint NOT NULL
);
CREATE TABLE public.schedule_workers (
    scheduler text NOT NULL COLLATE pg_catalog."C",
    worker text NOT NULL COLLATE pg_catalog."C",
    definitions text NOT NULL,
    clock_offset_ms bigint NOT NULL,
    is_draining bigint NOT NULL,
    seen_ms bigint NOT NULL
);
CREATE TABLE public.schema_versions (
    component text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);
INSERT INTO public.schedule_output VALUES ('default', 'report', '1798576698611533/0/other', '{"attempt":1,"isTruncated":false,"occurrence":"trigger/1d591424","text":"no paper\n","worker":"vm:18394"}');
INSERT INTO public.schedule_runs VALUES ('default', 'backup', 'trigger/dc92579a', 1, 'trigger', 1798576699380, 'succeeded', NULL, 'vm:18394', 1798576698192980, NULL, 1798576699380, 1798576699545, 1798576699559, 'c394bb6282e691467c446e9cccbc5b76');
INSERT INTO public.schedule_runs VALUES ('default', 'report', 'trigger/1d591424', 1, 'trigger', 1798576699915, 'failed', 'exit code 1', 'vm:18394', 1798576698611533, NULL, 1798576699915, 1798576699931, 1798576699943, 'e674f069f6830a0eb73e466db1355dec');
INSERT INTO public.schedule_tasks VALUES ('default', 'backup', '{"backfills":[],"cursor":{"isRepeated":false,"local":"2026-12-29T20:38:19","time":1798576699226},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"last":{"attempt":1,"due":1798576699380,"endTime":1798576699559,"failureCount":0,"holder":{"attemptIdentifier":"c394bb6282e691467c446e9cccbc5b76","token":1798576698192980,"worker":"vm:18394"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/dc92579a","origin":"trigger","time":1798576699380},"startTime":1798576699545,"state":"succeeded"},"open":[],"previousSuccess":1798576699380,"tokens":{"-1":1798576698192981},"version":1}', 1798576699559);
INSERT INTO public.schedule_tasks VALUES ('default', 'report', '{"backfills":[],"cursor":{"isRepeated":false,"local":"2026-12-29T20:38:19","time":1798576699230},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":1,"last":{"attempt":1,"detail":"exit code 1","due":1798576699915,"endTime":1798576699943,"failureCount":1,"holder":{"attemptIdentifier":"e674f069f6830a0eb73e466db1355dec","token":1798576698611533,"worker":"vm:18394"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/1d591424","origin":"trigger","time":1798576699915},"startTime":1798576699931,"state":"failed"},"open":[],"pause":{"note":"broken","since":1798576700137},"tokens":{"-1":1798576698611534},"version":1}', 1798576700137);
INSERT INTO public.schedule_workers VALUES ('default', 'vm:18394', '{"backup":{"digest":"c1e6416d0b905e6"},"report":{"digest":"c1e6416d0b905e6"}}', 2, 0, 1798576699221);
INSERT INTO public.schema_versions VALUES ('schedule', 1);
INSERT INTO public.schema_versions VALUES ('schedule+additions', 1);
ALTER TABLE ONLY public.fencing_tokens
    ADD CONSTRAINT fencing_tokens_pkey PRIMARY KEY (resource);
ALTER TABLE ONLY public.schedule_omissions
    ADD CONSTRAINT schedule_omissions_pkey PRIMARY KEY (scheduler, task, last_ms, last_occurrence);
ALTER TABLE ONLY public.schedule_output
    ADD CONSTRAINT schedule_output_pkey PRIMARY KEY (scheduler, task, run);
ALTER TABLE ONLY public.schedule_runs
    ADD CONSTRAINT schedule_runs_pkey PRIMARY KEY (scheduler, task, occurrence, attempt);
ALTER TABLE ONLY public.schedule_tasks
    ADD CONSTRAINT schedule_tasks_pkey PRIMARY KEY (scheduler, task);
ALTER TABLE ONLY public.schedule_workers
    ADD CONSTRAINT schedule_workers_pkey PRIMARY KEY (scheduler, worker);
ALTER TABLE ONLY public.schema_versions
    ADD CONSTRAINT schema_versions_pkey PRIMARY KEY (component);
CREATE INDEX schedule_runs_by_time ON public.schedule_runs USING btree (scheduler, task, scheduled_ms);
