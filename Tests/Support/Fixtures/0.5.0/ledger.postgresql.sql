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
INSERT INTO public.schedule_output VALUES ('default', 'report', '1799185689781177/0/other', '{"attempt":1,"isTruncated":false,"occurrence":"trigger/ea9a3c65","text":"no paper\n","worker":"vm:26768"}');
INSERT INTO public.schedule_runs VALUES ('default', 'backup', 'trigger/dae54b29', 1, 'trigger', 1799185689581, 'succeeded', NULL, 'vm:26768', 1799185689595287, NULL, 1799185689581, 1799185689598, 1799185689623, '9ad4882459ef0ec79b5f5c58735b85d7');
INSERT INTO public.schedule_runs VALUES ('default', 'report', 'trigger/ea9a3c65', 1, 'trigger', 1799185689769, 'failed', 'exit code 1', 'vm:26768', 1799185689781177, NULL, 1799185689769, 1799185689786, 1799185689805, 'f1c27d1e7ec786a5f552905bfde17877');
INSERT INTO public.schedule_state VALUES ('default', '{"firstOffers":{},"generation":0,"identifier":"1oshvwb3e1qva","incidents":[],"version":1}', 1);
INSERT INTO public.schedule_tasks VALUES ('default', 'backup', '{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-05T21:48:09","time":1799185689414},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"departures":[],"failuresInARow":0,"formerNames":[],"incidents":[],"last":{"attempt":1,"due":1799185689581,"endTime":1799185689623,"failureCount":0,"holder":{"attemptIdentifier":"9ad4882459ef0ec79b5f5c58735b85d7","token":1799185689595287,"worker":"vm:26768"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/dae54b29","origin":"trigger","time":1799185689581},"startTime":1799185689598,"state":"succeeded"},"name":"backup","open":[],"previousSuccess":1799185689581,"settled":1799185689414,"source":{"command":"true","commandHash":1877387901,"file":"/srv/cron/crontab","hasLocalZone":false,"line":3,"variablesHash":486052},"tokens":{"-1":1799185689595288},"version":2,"wakeTime":1835395200000}', 1799185689623, 1835395200000);
INSERT INTO public.schedule_tasks VALUES ('default', 'report', '{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-05T21:48:09","time":1799185689414},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"departures":[],"failuresInARow":1,"formerNames":[],"incidents":[],"last":{"attempt":1,"detail":"exit code 1","due":1799185689769,"endTime":1799185689805,"failureCount":1,"holder":{"attemptIdentifier":"f1c27d1e7ec786a5f552905bfde17877","token":1799185689781177,"worker":"vm:26768"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/ea9a3c65","origin":"trigger","time":1799185689769},"startTime":1799185689786,"state":"failed"},"name":"report","open":[],"pause":{"note":"broken","since":1799185689962},"settled":1799185689414,"source":{"command":"echo … false","commandHash":3942865946,"file":"/srv/cron/crontab","hasLocalZone":false,"line":5,"variablesHash":486052},"tokens":{"-1":1799185689781178},"version":2}', 1799185689962, NULL);
INSERT INTO public.schedule_workers VALUES ('default', 'vm:26768', '{"problems":[],"tasks":{"backup":{"digest":"c1e6416d0b905e6","line":"v1qxrx af1g"},"report":{"digest":"c1e6416d0b905e6","line":"1t7hau2 af1g"}},"unreadFiles":[]}', 0, 1, 1799185690101, 'mev0j8v7jarc');
INSERT INTO public.schema_versions VALUES ('schedule', 3);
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
