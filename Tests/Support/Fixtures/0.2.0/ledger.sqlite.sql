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
INSERT INTO "schedule_runs" VALUES('default','backup','trigger/05194ea5',1,'trigger',1798398571332,'succeeded',NULL,'vm:9375',1798398571406736,NULL,1798398571332,1798398571408,1798398571417,'41caa32c68c5ae8db38291cd2461ba57');
INSERT INTO "schedule_runs" VALUES('default','report','trigger/333f3092',1,'trigger',1798398571731,'failed','exit code 1','vm:9375',1798398571820034,NULL,1798398571731,1798398571821,1798398571833,'2bf4cd0225757efdfe138c0d25f0d1b0');
CREATE TABLE schedule_tasks (
    scheduler text NOT NULL,
    task text NOT NULL,
    record text NOT NULL,
    changed_ms bigint NOT NULL,
    PRIMARY KEY (scheduler, task)
);
INSERT INTO "schedule_tasks" VALUES('default','backup','{"backfills":[],"cursor":{"isRepeated":false,"local":"2026-12-27T19:09:31","time":1798398571199},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"last":{"attempt":1,"due":1798398571332,"endTime":1798398571417,"failureCount":0,"holder":{"attemptIdentifier":"41caa32c68c5ae8db38291cd2461ba57","token":1798398571406736,"worker":"vm:9375"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/05194ea5","origin":"trigger","time":1798398571332},"startTime":1798398571408,"state":"succeeded"},"open":[],"previousSuccess":1798398571332,"tokens":{"-1":1798398571406737},"version":1}',1798398571417);
INSERT INTO "schedule_tasks" VALUES('default','report','{"backfills":[],"cursor":{"isRepeated":false,"local":"2026-12-27T19:09:31","time":1798398571205},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":1,"last":{"attempt":1,"detail":"exit code 1","due":1798398571731,"endTime":1798398571833,"failureCount":1,"holder":{"attemptIdentifier":"2bf4cd0225757efdfe138c0d25f0d1b0","token":1798398571820034,"worker":"vm:9375"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/333f3092","origin":"trigger","time":1798398571731},"startTime":1798398571821,"state":"failed"},"open":[],"pause":{"note":"broken","since":1798398572091},"tokens":{"-1":1798398571820035},"version":1}',1798398572091);
CREATE TABLE schedule_workers (
    scheduler text NOT NULL,
    worker text NOT NULL,
    definitions text NOT NULL,
    clock_offset_ms bigint NOT NULL,
    is_draining bigint NOT NULL,
    seen_ms bigint NOT NULL,
    PRIMARY KEY (scheduler, worker)
);
INSERT INTO "schedule_workers" VALUES('default','vm:9375','{"backup":{"digest":"c1e6416d0b905e6"},"report":{"digest":"c1e6416d0b905e6"}}',0,0,1798398571198);
CREATE TABLE schema_versions
    (component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('schedule',1);
CREATE INDEX schedule_runs_by_time ON schedule_runs (scheduler, task, scheduled_ms);
COMMIT;
