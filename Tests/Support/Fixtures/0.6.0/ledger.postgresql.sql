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
CREATE TABLE public.schedule_state (
    scheduler text NOT NULL COLLATE pg_catalog."C",
    state text,
    counter bigint NOT NULL
);
CREATE TABLE public.schedule_tasks (
    scheduler text NOT NULL COLLATE pg_catalog."C",
    task text NOT NULL COLLATE pg_catalog."C",
    record text NOT NULL,
    changed_ms bigint NOT NULL,
    next_ms bigint
);
CREATE TABLE public.schedule_workers (
    scheduler text NOT NULL COLLATE pg_catalog."C",
    worker text NOT NULL COLLATE pg_catalog."C",
    definitions text NOT NULL,
    clock_offset_ms bigint NOT NULL,
    is_draining bigint NOT NULL,
    seen_ms bigint NOT NULL,
    offer_id text
);
CREATE TABLE public.schema_versions (
    component text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);
INSERT INTO public.schedule_output VALUES ('default', 'report', '1799506927266491/0/other', '{"attempt":1,"isTruncated":false,"occurrence":"trigger/87f5204e","text":"no paper\n","worker":"vm:5518"}');
INSERT INTO public.schedule_runs VALUES ('default', 'backup', 'trigger/747ce4c3', 1, 'trigger', 1799506927097, 'succeeded', NULL, 'vm:5518', 1799506927105401, NULL, 1799506927097, 1799506927108, 1799506927119, 'e10d39619eb36b285d810175ef2661a4');
INSERT INTO public.schedule_runs VALUES ('default', 'report', 'trigger/87f5204e', 1, 'trigger', 1799506927253, 'failed', 'exit code 1', 'vm:5518', 1799506927266491, NULL, 1799506927253, 1799506927267, 1799506927281, '8e4498f3ffd4bf5bdf052baf80dd3b7a');
INSERT INTO public.schedule_state VALUES ('default', '{"firstOffers":{},"generation":0,"homes":{},"identifier":"3gk6xhm4pnue0","incidents":[],"version":2}', 3);
INSERT INTO public.schedule_tasks VALUES ('default', 'backup', '{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-09T15:02:06","time":1799506926977},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"formerNames":[],"incidents":[],"last":{"attempt":1,"due":1799506927097,"endTime":1799506927119,"failureCount":0,"holder":{"attemptIdentifier":"e10d39619eb36b285d810175ef2661a4","token":1799506927105401,"worker":"vm:5518"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/747ce4c3","origin":"trigger","time":1799506927097},"startTime":1799506927108,"state":"succeeded"},"name":"backup","open":[],"previousSuccess":1799506927097,"settled":1799506926977,"source":{"command":"true","commandHash":1877387901,"file":"/srv/cron/crontab","hasLocalZone":false,"line":3,"variablesHash":486052},"tokens":{"-1":1799506927105402},"version":3,"wakeTime":1835395200000}', 1799506927119, 1835395200000);
INSERT INTO public.schedule_tasks VALUES ('default', 'report', '{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-09T15:02:06","time":1799506926977},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":1,"formerNames":[],"incidents":[],"last":{"attempt":1,"detail":"exit code 1","due":1799506927253,"endTime":1799506927281,"failureCount":1,"holder":{"attemptIdentifier":"8e4498f3ffd4bf5bdf052baf80dd3b7a","token":1799506927266491,"worker":"vm:5518"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/87f5204e","origin":"trigger","time":1799506927253},"startTime":1799506927267,"state":"failed"},"name":"report","open":[],"pause":{"note":"broken","since":1799506927408},"settled":1799506926977,"source":{"command":"echo … false","commandHash":3942865946,"file":"/srv/cron/crontab","hasLocalZone":false,"line":5,"variablesHash":486052},"tokens":{"-1":1799506927266492},"version":3}', 1799506927408, NULL);
INSERT INTO public.schedule_workers VALUES ('default', 'vm:5518', '{"format":3,"hasCrontabs":true,"lacksLocks":false,"problems":[],"tags":[],"tasks":{"backup":{"digest":"c1e6416d0b905e6","line":"v1qxrx af1g"},"report":{"digest":"c1e6416d0b905e6","line":"1t7hau2 af1g"}},"unreadFiles":[]}', 1, 1, 1799506927505, '3ggyym6g400n0');
INSERT INTO public.schema_versions VALUES ('schedule', 4);
ALTER TABLE ONLY public.fencing_tokens
    ADD CONSTRAINT fencing_tokens_pkey PRIMARY KEY (resource);
ALTER TABLE ONLY public.schedule_omissions
    ADD CONSTRAINT schedule_omissions_pkey PRIMARY KEY (scheduler, task, last_ms, last_occurrence);
ALTER TABLE ONLY public.schedule_output
    ADD CONSTRAINT schedule_output_pkey PRIMARY KEY (scheduler, task, run);
ALTER TABLE ONLY public.schedule_runs
    ADD CONSTRAINT schedule_runs_pkey PRIMARY KEY (scheduler, task, occurrence, attempt);
ALTER TABLE ONLY public.schedule_state
    ADD CONSTRAINT schedule_state_pkey PRIMARY KEY (scheduler);
ALTER TABLE ONLY public.schedule_tasks
    ADD CONSTRAINT schedule_tasks_pkey PRIMARY KEY (scheduler, task);
ALTER TABLE ONLY public.schedule_workers
    ADD CONSTRAINT schedule_workers_pkey PRIMARY KEY (scheduler, worker);
ALTER TABLE ONLY public.schema_versions
    ADD CONSTRAINT schema_versions_pkey PRIMARY KEY (component);
CREATE INDEX schedule_runs_by_time ON public.schedule_runs USING btree (scheduler, task, scheduled_ms);
CREATE INDEX schedule_runs_unsuccessful ON public.schedule_runs USING btree (scheduler, ended_ms) WHERE (state <> 'succeeded'::text);
CREATE INDEX schedule_tasks_by_time ON public.schedule_tasks USING btree (scheduler, next_ms);
