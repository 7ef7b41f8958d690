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
CREATE TABLE schedule_output (
    scheduler text NOT NULL,
    task text NOT NULL,
    run text NOT NULL,
    output text NOT NULL,
    PRIMARY KEY (scheduler, task, run)
);
INSERT INTO "schedule_output" VALUES('default','report','1798576698611532/0/other','{"attempt":1,"isTruncated":false,"occurrence":"trigger/81c2f241","text":"no paper\n","worker":"vm:18310"}');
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
INSERT INTO "schedule_runs" VALUES('default','backup','trigger/715b4b5b',1,'trigger',1798576698127,'succeeded',NULL,'vm:18310',1798576698192979,NULL,1798576698127,1798576698195,1798576698203,'da18784cbe43607c5b6f5978e8035c1b');
INSERT INTO "schedule_runs" VALUES('default','report','trigger/81c2f241',1,'trigger',1798576698507,'failed','exit code 1','vm:18310',1798576698611532,NULL,1798576698507,1798576698613,1798576698624,'d2d7d230d397ad36c5a7ea8a8be8436a');
CREATE TABLE schedule_tasks (
    scheduler text NOT NULL,
    task text NOT NULL,
    record text NOT NULL,
    changed_ms bigint NOT NULL,
    PRIMARY KEY (scheduler, task)
);
INSERT INTO "schedule_tasks" VALUES('default','backup','{"backfills":[],"cursor":{"isRepeated":false,"local":"2026-12-29T20:38:17","time":1798576697982},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"last":{"attempt":1,"due":1798576698127,"endTime":1798576698203,"failureCount":0,"holder":{"attemptIdentifier":"da18784cbe43607c5b6f5978e8035c1b","token":1798576698192979,"worker":"vm:18310"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/715b4b5b","origin":"trigger","time":1798576698127},"startTime":1798576698195,"state":"succeeded"},"open":[],"previousSuccess":1798576698127,"tokens":{"-1":1798576698192980},"version":1}',1798576698203);
INSERT INTO "schedule_tasks" VALUES('default','report','{"backfills":[],"cursor":{"isRepeated":false,"local":"2026-12-29T20:38:17","time":1798576697984},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":1,"last":{"attempt":1,"detail":"exit code 1","due":1798576698507,"endTime":1798576698624,"failureCount":1,"holder":{"attemptIdentifier":"d2d7d230d397ad36c5a7ea8a8be8436a","token":1798576698611532,"worker":"vm:18310"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/81c2f241","origin":"trigger","time":1798576698507},"startTime":1798576698613,"state":"failed"},"open":[],"pause":{"note":"broken","since":1798576698807},"tokens":{"-1":1798576698611533},"version":1}',1798576698807);
CREATE TABLE schedule_workers (
    scheduler text NOT NULL,
    worker text NOT NULL,
    definitions text NOT NULL,
    clock_offset_ms bigint NOT NULL,
    is_draining bigint NOT NULL,
    seen_ms bigint NOT NULL,
    PRIMARY KEY (scheduler, worker)
);
INSERT INTO "schedule_workers" VALUES('default','vm:18310','{"backup":{"digest":"c1e6416d0b905e6"},"report":{"digest":"c1e6416d0b905e6"}}',1,1,1798576698950);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('schedule',1);
INSERT INTO "schema_versions" VALUES('schedule+additions',1);
CREATE INDEX schedule_runs_by_time ON schedule_runs (scheduler, task, scheduled_ms);
COMMIT;
