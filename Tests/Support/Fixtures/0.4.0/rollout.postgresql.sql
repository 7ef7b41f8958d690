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
INSERT INTO public.schedule_output VALUES ('default', 'echo~85721553', '1799092462293118/0/succeeded', '{"attempt":1,"isTruncated":false,"occurrence":"trigger/once","started":1799092467004,"text":"backup\n","worker":"old"}');
INSERT INTO public.schedule_runs VALUES ('default', 'echo~85721553', 'trigger/once', 1, 'trigger', 1799092466803, 'succeeded', NULL, 'old', 1799092462293118, NULL, 1799092466803, 1799092467004, 1799092467013, '4cfc1cb3db00b395a2713a7f7342dedc');
INSERT INTO public.schedule_tasks VALUES ('default', 'report', '{"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-04T19:54:26","time":1799092466517},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 1 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"lastStarted":1799092466517,"open":[],"source":{"command":"true","context":136,"created":1799092466517,"file":"/srv/cron/jobs","hasLocalZone":false,"host":"vm","line":4,"loaded":1799092466517,"programHash":3348,"signature":"a"},"tokens":{},"version":1}', 1799092466531);
INSERT INTO public.schedule_tasks VALUES ('default', '[incidents]', '{"backfills":[],"cursor":{"isRepeated":false,"time":1799092467571},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"once":{"_0":7289654398765}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"incidents":[{"key":"222uc71kj5fp4","kind":"rejected","reason":"on vm, line 1 has an error: run `redlock schedule check`","reporter":"new 1799092467554","subject":"/srv/cron/broken","time":1799092467571}],"open":[],"tokens":{},"version":1}', 1799092467577);
INSERT INTO public.schedule_tasks VALUES ('default', 'echo~85721553', '{"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-04T19:54:26","time":1799092466517},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"last":{"attempt":1,"due":1799092466803,"endTime":1799092467013,"failureCount":0,"holder":{"attemptIdentifier":"4cfc1cb3db00b395a2713a7f7342dedc","token":1799092462293118,"worker":"old"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/once","origin":"trigger","time":1799092466803},"startTime":1799092467004,"state":"succeeded"},"lastStarted":1799092466517,"open":[],"pause":{"note":"audit","since":1799092467301},"previousSuccess":1799092466803,"source":{"command":"echo …","commandHash":5459,"context":136,"created":1799092466517,"file":"/srv/cron/jobs","hasLocalZone":false,"host":"vm","line":2,"loaded":1799092466517,"programHash":276,"signature":"E}"},"tokens":{"-1":1799092462293119},"version":1}', 1799092467301);
INSERT INTO public.schedule_tasks VALUES ('default', 'gone', '{"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-04T19:54:26","time":1799092466517},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"@yearly","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"lastStarted":1799092466517,"open":[],"source":{"command":"true","context":136,"created":1799092466517,"file":"/srv/cron/jobs","hasLocalZone":false,"host":"vm","line":6,"loaded":1799092466517,"programHash":3348,"signature":"a"},"tokens":{},"version":1}', 1799092467520);
INSERT INTO public.schedule_workers VALUES ('/forgotten', 'default', '{}', 0, 1, 1799092467442);
INSERT INTO public.schedule_workers VALUES ('default', 'old', '{"echo~85721553":{"digest":"c1e6416d0b905e6"},"gone":{"digest":"1eb92fb77375a63","loadContext":{"clockStep":0},"pendingSince":1799092466517},"report":{"digest":"8f9b7a2643a83e67"}}', 0, 0, 1799092467517);
INSERT INTO public.schedule_workers VALUES ('default', 'new', '{"[incidents]":{"digest":"222uc71kj5fp4"},"echo~d7a5e94f":{"digest":"c1e6416d0b905e6","loadContext":{"clockStep":0,"lastForget":1799092467442},"pendingSince":1799092467551},"report":{"digest":"71ff170fadf3528c","loadContext":{"clockStep":0,"lastForget":1799092467442},"pendingSince":1799092467551}}', 4, 0, 1799092467560);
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
