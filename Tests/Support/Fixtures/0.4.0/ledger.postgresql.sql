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
INSERT INTO public.schedule_output VALUES ('default', 'report', '1799092459185130/0/other', '{"attempt":1,"isTruncated":false,"occurrence":"trigger/ef7f584d","started":1799092460396,"text":"no paper\n","worker":"vm:7877"}');
INSERT INTO public.schedule_runs VALUES ('default', 'backup', 'trigger/ce52a525', 1, 'trigger', 1799092459902, 'succeeded', NULL, 'vm:7877', 1799092458773655, NULL, 1799092459902, 1799092460054, 1799092460062, '60362a523e2067450bfa666f31603ad');
INSERT INTO public.schedule_runs VALUES ('default', 'report', 'trigger/ef7f584d', 1, 'trigger', 1799092460392, 'failed', 'exit code 1', 'vm:7877', 1799092459185130, NULL, 1799092460392, 1799092460396, 1799092460403, '2d6f7cc6ed6b268edd97572b456841d0');
INSERT INTO public.schedule_tasks VALUES ('default', 'report', '{"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-04T19:54:19","time":1799092459758},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":1,"last":{"attempt":1,"detail":"exit code 1","due":1799092460392,"endTime":1799092460403,"failureCount":1,"holder":{"attemptIdentifier":"2d6f7cc6ed6b268edd97572b456841d0","token":1799092459185130,"worker":"vm:7877"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/ef7f584d","origin":"trigger","time":1799092460392},"startTime":1799092460396,"state":"failed"},"lastStarted":1799092459758,"open":[],"pause":{"note":"broken","since":1799092460593},"source":{"command":"echo … false","context":136,"created":1799092459758,"file":"/srv/cron/crontab","hasLocalZone":false,"host":"vm","line":5,"loaded":1799092459758,"programHash":276,"signature":"E5YH"},"tokens":{"-1":1799092459185131},"version":1}', 1799092460593);
INSERT INTO public.schedule_tasks VALUES ('default', 'backup', '{"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-04T19:54:19","time":1799092459758},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"last":{"attempt":1,"due":1799092459902,"endTime":1799092460062,"failureCount":0,"holder":{"attemptIdentifier":"60362a523e2067450bfa666f31603ad","token":1799092458773655,"worker":"vm:7877"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/ce52a525","origin":"trigger","time":1799092459902},"startTime":1799092460054,"state":"succeeded"},"lastStarted":1799092459758,"open":[],"previousSuccess":1799092459902,"source":{"command":"true","context":136,"created":1799092459758,"file":"/srv/cron/crontab","hasLocalZone":false,"host":"vm","line":3,"loaded":1799092459758,"programHash":3348,"signature":"a"},"tokens":{"-1":1799092458773656},"version":1}', 1799092460063);
INSERT INTO public.schedule_workers VALUES ('default', 'vm:7877', '{"backup":{"digest":"c1e6416d0b905e6"},"report":{"digest":"c1e6416d0b905e6"}}', 0, 1, 1799092460732);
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
