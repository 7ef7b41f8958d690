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
INSERT INTO "schedule_output" VALUES('default','report','1799092459185129/0/other','{"attempt":1,"isTruncated":false,"occurrence":"trigger/9cea0aed","started":1799092459186,"text":"no paper\n","worker":"vm:7791"}');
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
INSERT INTO "schedule_runs" VALUES('default','backup','trigger/3cb7c819',1,'trigger',1799092458714,'succeeded',NULL,'vm:7791',1799092458773654,NULL,1799092458714,1799092458775,1799092458784,'2346ef807041519aeaf891c5f77951ed');
INSERT INTO "schedule_runs" VALUES('default','report','trigger/9cea0aed',1,'trigger',1799092458984,'failed','exit code 1','vm:7791',1799092459185129,NULL,1799092458984,1799092459186,1799092459193,'696688caf8c607e798feb588e52d3015');
CREATE TABLE schedule_tasks (
    scheduler text NOT NULL,
    task text NOT NULL,
    record text NOT NULL,
    changed_ms bigint NOT NULL,
    PRIMARY KEY (scheduler, task)
);
INSERT INTO "schedule_tasks" VALUES('default','backup','{"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-04T19:54:18","time":1799092458566},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"last":{"attempt":1,"due":1799092458714,"endTime":1799092458784,"failureCount":0,"holder":{"attemptIdentifier":"2346ef807041519aeaf891c5f77951ed","token":1799092458773654,"worker":"vm:7791"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/3cb7c819","origin":"trigger","time":1799092458714},"startTime":1799092458775,"state":"succeeded"},"lastStarted":1799092458566,"open":[],"previousSuccess":1799092458714,"source":{"command":"true","context":136,"created":1799092458566,"file":"/srv/cron/crontab","hasLocalZone":false,"host":"vm","line":3,"loaded":1799092458566,"programHash":3348,"signature":"a"},"tokens":{"-1":1799092458773655},"version":1}',1799092458784);
INSERT INTO "schedule_tasks" VALUES('default','report','{"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-04T19:54:18","time":1799092458566},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":1,"last":{"attempt":1,"detail":"exit code 1","due":1799092458984,"endTime":1799092459193,"failureCount":1,"holder":{"attemptIdentifier":"696688caf8c607e798feb588e52d3015","token":1799092459185129,"worker":"vm:7791"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/9cea0aed","origin":"trigger","time":1799092458984},"startTime":1799092459186,"state":"failed"},"lastStarted":1799092458566,"open":[],"pause":{"note":"broken","since":1799092459452},"source":{"command":"echo … false","context":136,"created":1799092458566,"file":"/srv/cron/crontab","hasLocalZone":false,"host":"vm","line":5,"loaded":1799092458566,"programHash":276,"signature":"E5YH"},"tokens":{"-1":1799092459185130},"version":1}',1799092459452);
CREATE TABLE schedule_workers (
    scheduler text NOT NULL,
    worker text NOT NULL,
    definitions text NOT NULL,
    clock_offset_ms bigint NOT NULL,
    is_draining bigint NOT NULL,
    seen_ms bigint NOT NULL,
    PRIMARY KEY (scheduler, worker)
);
INSERT INTO "schedule_workers" VALUES('default','vm:7791','{"backup":{"digest":"c1e6416d0b905e6"},"report":{"digest":"c1e6416d0b905e6"}}',1,1,1799092459570);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('schedule',1);
INSERT INTO "schema_versions" VALUES('schedule+additions',1);
CREATE INDEX schedule_runs_by_time ON schedule_runs (scheduler, task, scheduled_ms);
COMMIT;
