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
INSERT INTO "schedule_output" VALUES('default','report','1799506926439946/0/other','{"attempt":1,"isTruncated":false,"occurrence":"trigger/5f38f338","text":"no paper\n","worker":"vm:5442"}');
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
INSERT INTO "schedule_runs" VALUES('default','backup','trigger/7ae7e908',1,'trigger',1799506926305,'succeeded',NULL,'vm:5442',1799506926311507,NULL,1799506926305,1799506926315,1799506926336,'50b08d24ecd44b062114c829f3a61ac4');
INSERT INTO "schedule_runs" VALUES('default','report','trigger/5f38f338',1,'trigger',1799506926434,'failed','exit code 1','vm:5442',1799506926439946,NULL,1799506926434,1799506926443,1799506926457,'efbedc961b79ab70e65bbad55e5e78e1');
CREATE TABLE schedule_state (
    scheduler text NOT NULL PRIMARY KEY,
    state text,
    counter bigint NOT NULL
);
INSERT INTO "schedule_state" VALUES('default','{"firstOffers":{},"generation":0,"homes":{},"identifier":"3ofrngj39l6dh","incidents":[],"version":2}',2);
CREATE TABLE schedule_tasks (
    scheduler text NOT NULL,
    task text NOT NULL,
    record text NOT NULL,
    changed_ms bigint NOT NULL, next_ms bigint,
    PRIMARY KEY (scheduler, task)
);
INSERT INTO "schedule_tasks" VALUES('default','report','{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-09T15:02:06","time":1799506926232},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":1,"formerNames":[],"incidents":[],"last":{"attempt":1,"detail":"exit code 1","due":1799506926434,"endTime":1799506926457,"failureCount":1,"holder":{"attemptIdentifier":"efbedc961b79ab70e65bbad55e5e78e1","token":1799506926439946,"worker":"vm:5442"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/5f38f338","origin":"trigger","time":1799506926434},"startTime":1799506926443,"state":"failed"},"name":"report","open":[],"pause":{"note":"broken","since":1799506926557},"settled":1799506926232,"source":{"command":"echo … false","commandHash":3942865946,"file":"/srv/cron/crontab","hasLocalZone":false,"line":5,"variablesHash":486052},"tokens":{"-1":1799506926439947},"version":3}',1799506926557,NULL);
INSERT INTO "schedule_tasks" VALUES('default','backup','{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-09T15:02:06","time":1799506926232},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"formerNames":[],"incidents":[],"last":{"attempt":1,"due":1799506926305,"endTime":1799506926336,"failureCount":0,"holder":{"attemptIdentifier":"50b08d24ecd44b062114c829f3a61ac4","token":1799506926311507,"worker":"vm:5442"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/7ae7e908","origin":"trigger","time":1799506926305},"startTime":1799506926315,"state":"succeeded"},"name":"backup","open":[],"previousSuccess":1799506926305,"settled":1799506926232,"source":{"command":"true","commandHash":1877387901,"file":"/srv/cron/crontab","hasLocalZone":false,"line":3,"variablesHash":486052},"tokens":{"-1":1799506926311508},"version":3,"wakeTime":1835395200000}',1799506926337,1835395200000);
CREATE TABLE schedule_workers (
    scheduler text NOT NULL,
    worker text NOT NULL,
    definitions text NOT NULL,
    clock_offset_ms bigint NOT NULL,
    is_draining bigint NOT NULL,
    seen_ms bigint NOT NULL, offer_id text,
    PRIMARY KEY (scheduler, worker)
);
INSERT INTO "schedule_workers" VALUES('default','vm:5442','{"format":3,"hasCrontabs":true,"lacksLocks":false,"problems":[],"tags":[],"tasks":{"backup":{"digest":"c1e6416d0b905e6","line":"v1qxrx af1g"},"report":{"digest":"c1e6416d0b905e6","line":"1t7hau2 af1g"}},"unreadFiles":[]}',1,1,1799506926640,'1slhoci97nvgs');
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('schedule',4);
CREATE INDEX schedule_runs_by_time ON schedule_runs (scheduler, task, scheduled_ms);
CREATE INDEX schedule_tasks_by_time ON schedule_tasks (scheduler, next_ms);
CREATE INDEX schedule_runs_unsuccessful ON schedule_runs (scheduler, ended_ms) WHERE state <> 'succeeded';
COMMIT;
