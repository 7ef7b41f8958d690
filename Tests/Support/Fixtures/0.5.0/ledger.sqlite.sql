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
INSERT INTO "schedule_output" VALUES('default','report','1799185688625582/0/other','{"attempt":1,"isTruncated":false,"occurrence":"trigger/ae9b3248","text":"no paper\n","worker":"vm:26718"}');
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
INSERT INTO "schedule_runs" VALUES('default','backup','trigger/c1e6b4ea',1,'trigger',1799185688489,'succeeded',NULL,'vm:26718',1799185688499847,NULL,1799185688489,1799185688505,1799185688531,'78aec1085713083a91cbfb904aa3fb7e');
INSERT INTO "schedule_runs" VALUES('default','report','trigger/ae9b3248',1,'trigger',1799185688615,'failed','exit code 1','vm:26718',1799185688625582,NULL,1799185688615,1799185688631,1799185688651,'280d3325e825c77f76f5419988c5a81b');
CREATE TABLE schedule_state (
    scheduler text NOT NULL PRIMARY KEY,
    state text,
    counter bigint NOT NULL
);
INSERT INTO "schedule_state" VALUES('default','{"firstOffers":{},"generation":0,"identifier":"39gvrsg98mp4","incidents":[],"version":1}',1);
CREATE TABLE schedule_tasks (
    scheduler text NOT NULL,
    task text NOT NULL,
    record text NOT NULL,
    changed_ms bigint NOT NULL, next_ms bigint,
    PRIMARY KEY (scheduler, task)
);
INSERT INTO "schedule_tasks" VALUES('default','report','{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-05T21:48:08","time":1799185688384},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"departures":[],"failuresInARow":1,"formerNames":[],"incidents":[],"last":{"attempt":1,"detail":"exit code 1","due":1799185688615,"endTime":1799185688651,"failureCount":1,"holder":{"attemptIdentifier":"280d3325e825c77f76f5419988c5a81b","token":1799185688625582,"worker":"vm:26718"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/ae9b3248","origin":"trigger","time":1799185688615},"startTime":1799185688631,"state":"failed"},"name":"report","open":[],"pause":{"note":"broken","since":1799185688801},"settled":1799185688384,"source":{"command":"echo … false","commandHash":3942865946,"file":"/srv/cron/crontab","hasLocalZone":false,"line":5,"variablesHash":486052},"tokens":{"-1":1799185688625583},"version":2}',1799185688801,NULL);
INSERT INTO "schedule_tasks" VALUES('default','backup','{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-05T21:48:08","time":1799185688384},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"departures":[],"failuresInARow":0,"formerNames":[],"incidents":[],"last":{"attempt":1,"due":1799185688489,"endTime":1799185688531,"failureCount":0,"holder":{"attemptIdentifier":"78aec1085713083a91cbfb904aa3fb7e","token":1799185688499847,"worker":"vm:26718"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/c1e6b4ea","origin":"trigger","time":1799185688489},"startTime":1799185688505,"state":"succeeded"},"name":"backup","open":[],"previousSuccess":1799185688489,"settled":1799185688384,"source":{"command":"true","commandHash":1877387901,"file":"/srv/cron/crontab","hasLocalZone":false,"line":3,"variablesHash":486052},"tokens":{"-1":1799185688499848},"version":2,"wakeTime":1835395200000}',1799185688532,1835395200000);
CREATE TABLE schedule_workers (
    scheduler text NOT NULL,
    worker text NOT NULL,
    definitions text NOT NULL,
    clock_offset_ms bigint NOT NULL,
    is_draining bigint NOT NULL,
    seen_ms bigint NOT NULL, offer_id text,
    PRIMARY KEY (scheduler, worker)
);
INSERT INTO "schedule_workers" VALUES('default','vm:26718','{"problems":[],"tasks":{"backup":{"digest":"c1e6416d0b905e6","line":"v1qxrx af1g"},"report":{"digest":"c1e6416d0b905e6","line":"1t7hau2 af1g"}},"unreadFiles":[]}',1,1,1799185688906,'35g8rf36n3xqf');
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('schedule',3);
CREATE INDEX schedule_runs_by_time ON schedule_runs (scheduler, task, scheduled_ms);
CREATE INDEX schedule_tasks_by_time ON schedule_tasks (scheduler, next_ms);
CREATE INDEX schedule_runs_unsuccessful ON schedule_runs (scheduler, ended_ms) WHERE state <> 'succeeded';
COMMIT;
