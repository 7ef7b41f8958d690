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
INSERT INTO public.schedule_runs VALUES ('default', 'backup', 'trigger/da0546b8', 1, 'trigger', 1798398572980, 'succeeded', NULL, 'vm:9477', 1798398571406737, NULL, 1798398572980, 1798398573046, 1798398573060, 'b9619d28f03611e784eca2304d74d36b');
INSERT INTO public.schedule_runs VALUES ('default', 'report', 'trigger/95cbad82', 1, 'trigger', 1798398573301, 'failed', 'exit code 1', 'vm:9477', 1798398571820035, NULL, 1798398573301, 1798398573313, 1798398573323, '91aaff2682be221b97a7379124f685ab');
INSERT INTO public.schedule_tasks VALUES ('default', 'backup', '{"backfills":[],"cursor":{"isRepeated":false,"local":"2026-12-27T19:09:32","time":1798398572746},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"last":{"attempt":1,"due":1798398572980,"endTime":1798398573060,"failureCount":0,"holder":{"attemptIdentifier":"b9619d28f03611e784eca2304d74d36b","token":1798398571406737,"worker":"vm:9477"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/da0546b8","origin":"trigger","time":1798398572980},"startTime":1798398573046,"state":"succeeded"},"open":[],"previousSuccess":1798398572980,"tokens":{"-1":1798398571406738},"version":1}', 1798398573060);
INSERT INTO public.schedule_tasks VALUES ('default', 'report', '{"backfills":[],"cursor":{"isRepeated":false,"local":"2026-12-27T19:09:32","time":1798398572749},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":1,"last":{"attempt":1,"detail":"exit code 1","due":1798398573301,"endTime":1798398573323,"failureCount":1,"holder":{"attemptIdentifier":"91aaff2682be221b97a7379124f685ab","token":1798398571820035,"worker":"vm:9477"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/95cbad82","origin":"trigger","time":1798398573301},"startTime":1798398573313,"state":"failed"},"open":[],"pause":{"note":"broken","since":1798398573634},"tokens":{"-1":1798398571820036},"version":1}', 1798398573634);
INSERT INTO public.schedule_workers VALUES ('default', 'vm:9477', '{"backup":{"digest":"c1e6416d0b905e6"},"report":{"digest":"c1e6416d0b905e6"}}', 0, 1, 1798398573912);
INSERT INTO public.schema_versions VALUES ('schedule', 1);
ALTER TABLE ONLY public.fencing_tokens
    ADD CONSTRAINT fencing_tokens_pkey PRIMARY KEY (resource);
ALTER TABLE ONLY public.schedule_omissions
    ADD CONSTRAINT schedule_omissions_pkey PRIMARY KEY (scheduler, task, last_ms, last_occurrence);
ALTER TABLE ONLY public.schedule_runs
    ADD CONSTRAINT schedule_runs_pkey PRIMARY KEY (scheduler, task, occurrence, attempt);
ALTER TABLE ONLY public.schedule_tasks
    ADD CONSTRAINT schedule_tasks_pkey PRIMARY KEY (scheduler, task);
ALTER TABLE ONLY public.schedule_workers
    ADD CONSTRAINT schedule_workers_pkey PRIMARY KEY (scheduler, worker);
ALTER TABLE ONLY public.schema_versions
    ADD CONSTRAINT schema_versions_pkey PRIMARY KEY (component);
CREATE INDEX schedule_runs_by_time ON public.schedule_runs USING btree (scheduler, task, scheduled_ms);
