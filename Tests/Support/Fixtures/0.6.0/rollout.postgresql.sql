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
INSERT INTO public.schedule_output VALUES ('default', 'echo~85721553', '1799506929980082/0/succeeded', '{"attempt":1,"isTruncated":false,"occurrence":"trigger/once","text":"backup\n","worker":"old"}');
INSERT INTO public.schedule_runs VALUES ('default', 'echo~85721553', 'trigger/once', 1, 'trigger', 1799506929968, 'succeeded', NULL, 'old', 1799506929980082, NULL, 1799506929968, 1799506929981, 1799506929998, '4c712c5f10f4bab463b657c6c56c0150');
INSERT INTO public.schedule_state VALUES ('default', '{"firstOffers":{"echo~d7a5e94f":{"c1e6416d0b905e6":{"time":1799506930398,"version":3}},"report":{"71ff170fadf3528c":{"time":1799506930398,"version":3}}},"generation":0,"homes":{"jobs":"old"},"identifier":"13q3gjfm9u63m","incidents":[{"key":"2abxygsum2bsd","kind":"rejected","reason":"on vm, line 1 has an error: run `redlock schedule check`","reporter":"new 1799506930391","subject":"/srv/cron/broken","time":1799506930424}],"version":3}', 2);
INSERT INTO public.schedule_tasks VALUES ('default', 'report', '{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-09T15:02:09","time":1799506929737},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 1 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"formerNames":[],"incidents":[],"name":"report","open":[],"settled":1799506929737,"source":{"command":"true","commandHash":1877387901,"file":"/srv/cron/jobs","hasLocalZone":false,"line":4,"variablesHash":486052},"tokens":{},"version":3,"wakeTime":1835398800000}', 1799506929770, 1835398800000);
INSERT INTO public.schedule_tasks VALUES ('default', 'echo~85721553', '{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-09T15:02:09","time":1799506929737},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"formerNames":[],"incidents":[],"last":{"attempt":1,"due":1799506929968,"endTime":1799506929998,"failureCount":0,"holder":{"attemptIdentifier":"4c712c5f10f4bab463b657c6c56c0150","token":1799506929980082,"worker":"old"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/once","origin":"trigger","time":1799506929968},"startTime":1799506929981,"state":"succeeded"},"name":"echo~85721553","open":[],"pause":{"note":"audit","since":1799506930136},"previousSuccess":1799506929968,"settled":1799506929737,"source":{"command":"echo …","commandHash":2238846291,"file":"/srv/cron/jobs","hasLocalZone":false,"line":2,"variablesHash":486052},"tokens":{"-1":1799506929980083},"version":3}', 1799506930136, NULL);
INSERT INTO public.schedule_tasks VALUES ('default', 'gone', '{"arrival":3,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-09T15:02:10","time":1799506930237},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"@yearly","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"formerNames":[],"incidents":[],"name":"gone","open":[],"settled":1799506930327,"source":{"command":"true","commandHash":1877387901,"file":"/srv/cron/jobs","hasLocalZone":false,"line":6,"variablesHash":486052},"tokens":{},"version":3,"wakeTime":1830297600000}', 1799506930327, 1830297600000);
INSERT INTO public.schedule_workers VALUES ('default', 'old', '{"format":3,"hasCrontabs":true,"lacksLocks":false,"problems":[],"tags":[],"tasks":{"echo~85721553":{"digest":"c1e6416d0b905e6","line":"110y8ur af1g"},"gone":{"digest":"1eb92fb77375a63","line":"v1qxrx af1g"},"report":{"digest":"8f9b7a2643a83e67","line":"v1qxrx af1g"}},"unreadFiles":[]}', 1, 0, 1799506930305, '2j9sp2tluwonw');
INSERT INTO public.schedule_workers VALUES ('default', 'new', '{"format":3,"hasCrontabs":true,"lacksLocks":false,"problems":["2abxygsum2bsd"],"tags":[],"tasks":{"echo~d7a5e94f":{"digest":"c1e6416d0b905e6","line":"1nu1r2n af1g"},"report":{"digest":"71ff170fadf3528c","line":"v1qxrx af1g"}},"unreadFiles":["broken"]}', 3, 0, 1799506930408, '1ha00v5lv2pzu');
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
