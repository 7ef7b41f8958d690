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
INSERT INTO public.schedule_runs VALUES ('default', 'backup', 'trigger/cc628cda', 1, 'trigger', 1798232117346, 'succeeded', NULL, 'ann', 1798232113041748, NULL, 1798232117346, 1798232117363, 1798232117371, '829e1554823e70decadf3b8a73a68150');
INSERT INTO public.schedule_runs VALUES ('default', 'report', 'trigger/0450c83f', 1, 'trigger', 1798232117465, 'failed', 'exit code 1', 'ann', 1798232113253463, NULL, 1798232117465, 1798232117598, 1798232117611, '24927bf466d8ba76cbc6e5f0155e6017');
INSERT INTO public.schedule_tasks VALUES ('default', 'backup', '{"backfills":[],"cursor":{"isRepeated":false,"local":"2026-12-25T20:55:15","time":1798232115425},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"17 3 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"last":{"attempt":1,"due":1798232117346,"endTime":1798232117371,"failureCount":0,"holder":{"attemptIdentifier":"829e1554823e70decadf3b8a73a68150","token":1798232113041748,"worker":"ann"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/cc628cda","origin":"trigger","time":1798232117346},"startTime":1798232117363,"state":"succeeded"},"open":[],"previousSuccess":1798232117346,"tokens":{"-1":1798232113041749},"version":1}', 1798232117371);
INSERT INTO public.schedule_tasks VALUES ('default', 'report', '{"backfills":[],"cursor":{"isRepeated":false,"local":"2026-12-25T21:55:15","time":1798232115429},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"17 3 29 2 *","timeZone":"Europe/Berlin"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":1,"last":{"attempt":1,"detail":"exit code 1","due":1798232117465,"endTime":1798232117611,"failureCount":1,"holder":{"attemptIdentifier":"24927bf466d8ba76cbc6e5f0155e6017","token":1798232113253463,"worker":"ann"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/0450c83f","origin":"trigger","time":1798232117465},"startTime":1798232117598,"state":"failed"},"open":[],"pause":{"note":"broken","since":1798232119582},"tokens":{"-1":1798232113253464},"version":1}', 1798232119582);
INSERT INTO public.schedule_workers VALUES ('default', 'ann', '{"backup":{"digest":"bb975dedc63c0bc7"},"report":{"digest":"61dc789ebb08ff60"}}', 1, 0, 1798232115421);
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
