BEGIN TRANSACTION;
CREATE TABLE "fencing_tokens"
    (resource text NOT NULL PRIMARY KEY, token bigint NOT NULL);
CREATE TABLE schedule_omissions (
    scheduler text NOT NULL,
    task text NOT NULL,
    first_occurrence text NOT NULL,
    last_occurrence text NOT NULL,
    first_ms bigint NOT NULL,
    last_ms bigint NOT NULL,
    count bigint NOT NULL,
    reason text NOT NULL,
    PRIMARY KEY (scheduler, task, last_ms, last_occurrence)
);
CREATE TABLE schedule_runs (
    scheduler text NOT NULL,
    task text NOT NULL,
    occurrence text NOT NULL,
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
    attempt_identifier text,
    PRIMARY KEY (scheduler, task, occurrence, attempt)
);
INSERT INTO "schedule_runs" VALUES('default','backup','trigger/20f7e324',1,'trigger',1798232113030,'succeeded',NULL,'ann',1798232113041747,NULL,1798232113030,1798232113042,1798232113050,'59625cac7d27d439416c4a2e9387bed9');
INSERT INTO "schedule_runs" VALUES('default','report','trigger/abc46d9c',1,'trigger',1798232113113,'failed','exit code 1','ann',1798232113253462,NULL,1798232113113,1798232113256,1798232113265,'594faa0fbbde43aa69c24819bbc76212');
CREATE TABLE schedule_tasks (
    scheduler text NOT NULL,
    task text NOT NULL,
    record text NOT NULL,
    changed_ms bigint NOT NULL,
    PRIMARY KEY (scheduler, task)
);
INSERT INTO "schedule_tasks" VALUES('default','backup','{"backfills":[],"cursor":{"isRepeated":false,"local":"2026-12-25T20:55:11","time":1798232111108},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"17 3 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"last":{"attempt":1,"due":1798232113030,"endTime":1798232113050,"failureCount":0,"holder":{"attemptIdentifier":"59625cac7d27d439416c4a2e9387bed9","token":1798232113041747,"worker":"ann"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/20f7e324","origin":"trigger","time":1798232113030},"startTime":1798232113042,"state":"succeeded"},"open":[],"previousSuccess":1798232113030,"tokens":{"-1":1798232113041748},"version":1}',1798232113051);
INSERT INTO "schedule_tasks" VALUES('default','report','{"backfills":[],"cursor":{"isRepeated":false,"local":"2026-12-25T21:55:11","time":1798232111111},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"17 3 29 2 *","timeZone":"Europe/Berlin"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":1,"last":{"attempt":1,"detail":"exit code 1","due":1798232113113,"endTime":1798232113265,"failureCount":1,"holder":{"attemptIdentifier":"594faa0fbbde43aa69c24819bbc76212","token":1798232113253462,"worker":"ann"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/abc46d9c","origin":"trigger","time":1798232113113},"startTime":1798232113256,"state":"failed"},"open":[],"pause":{"note":"broken","since":1798232115185},"tokens":{"-1":1798232113253463},"version":1}',1798232115185);
CREATE TABLE schedule_workers (
    scheduler text NOT NULL,
    worker text NOT NULL,
    definitions text NOT NULL,
    clock_offset_ms bigint NOT NULL,
    is_draining bigint NOT NULL,
    seen_ms bigint NOT NULL,
    PRIMARY KEY (scheduler, worker)
);
INSERT INTO "schedule_workers" VALUES('default','ann','{"backup":{"digest":"bb975dedc63c0bc7"},"report":{"digest":"61dc789ebb08ff60"}}',0,1,1798232115193);
CREATE TABLE schema_versions
    (component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('schedule',1);
CREATE INDEX schedule_runs_by_time ON schedule_runs (scheduler, task, scheduled_ms);
COMMIT;
