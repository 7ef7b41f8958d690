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
INSERT INTO "schedule_output" VALUES('default','echo~85721553','1799506928916756/0/succeeded','{"attempt":1,"isTruncated":false,"occurrence":"trigger/once","text":"backup\n","worker":"old"}');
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
INSERT INTO "schedule_runs" VALUES('default','echo~85721553','trigger/once',1,'trigger',1799506928910,'succeeded',NULL,'old',1799506928916756,NULL,1799506928910,1799506928920,1799506928932,'e516ebb4d5f5158be445b6b24257012d');
CREATE TABLE schedule_state (
    scheduler text NOT NULL PRIMARY KEY,
    state text,
    counter bigint NOT NULL
);
INSERT INTO "schedule_state" VALUES('default','{"firstOffers":{"echo~d7a5e94f":{"c1e6416d0b905e6":{"time":1799506929192,"version":3}},"report":{"71ff170fadf3528c":{"time":1799506929192,"version":3}}},"generation":0,"homes":{"jobs":"old"},"identifier":"3qsf09dof2x8i","incidents":[{"key":"2abxygsum2bsd","kind":"rejected","reason":"on vm, line 1 has an error: run `redlock schedule check`","reporter":"new 1799506929167","subject":"/srv/cron/broken","time":1799506929208}],"version":3}',2);
CREATE TABLE schedule_tasks (
    scheduler text NOT NULL,
    task text NOT NULL,
    record text NOT NULL,
    changed_ms bigint NOT NULL, next_ms bigint,
    PRIMARY KEY (scheduler, task)
);
INSERT INTO "schedule_tasks" VALUES('default','echo~85721553','{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-09T15:02:08","time":1799506928784},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"formerNames":[],"incidents":[],"last":{"attempt":1,"due":1799506928910,"endTime":1799506928932,"failureCount":0,"holder":{"attemptIdentifier":"e516ebb4d5f5158be445b6b24257012d","token":1799506928916756,"worker":"old"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/once","origin":"trigger","time":1799506928910},"startTime":1799506928920,"state":"succeeded"},"name":"echo~85721553","open":[],"pause":{"note":"audit","since":1799506929009},"previousSuccess":1799506928910,"settled":1799506928784,"source":{"command":"echo …","commandHash":2238846291,"file":"/srv/cron/jobs","hasLocalZone":false,"line":2,"variablesHash":486052},"tokens":{"-1":1799506928916757},"version":3}',1799506929009,NULL);
INSERT INTO "schedule_tasks" VALUES('default','gone','{"arrival":3,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-09T15:02:09","time":1799506929052},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"@yearly","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"formerNames":[],"incidents":[],"name":"gone","open":[],"settled":1799506929126,"source":{"command":"true","commandHash":1877387901,"file":"/srv/cron/jobs","hasLocalZone":false,"line":6,"variablesHash":486052},"tokens":{},"version":3,"wakeTime":1830297600000}',1799506929126,1830297600000);
INSERT INTO "schedule_tasks" VALUES('default','report','{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-09T15:02:08","time":1799506928784},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 1 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"formerNames":[],"incidents":[],"name":"report","open":[],"settled":1799506928784,"source":{"command":"true","commandHash":1877387901,"file":"/srv/cron/jobs","hasLocalZone":false,"line":4,"variablesHash":486052},"tokens":{},"version":3,"wakeTime":1835398800000}',1799506928800,1835398800000);
CREATE TABLE schedule_workers (
    scheduler text NOT NULL,
    worker text NOT NULL,
    definitions text NOT NULL,
    clock_offset_ms bigint NOT NULL,
    is_draining bigint NOT NULL,
    seen_ms bigint NOT NULL, offer_id text,
    PRIMARY KEY (scheduler, worker)
);
INSERT INTO "schedule_workers" VALUES('default','old','{"format":3,"hasCrontabs":true,"lacksLocks":false,"problems":[],"tags":[],"tasks":{"echo~85721553":{"digest":"c1e6416d0b905e6","line":"110y8ur af1g"},"gone":{"digest":"1eb92fb77375a63","line":"v1qxrx af1g"},"report":{"digest":"8f9b7a2643a83e67","line":"v1qxrx af1g"}},"unreadFiles":[]}',0,0,1799506929117,'3cm20g3qmdujd');
INSERT INTO "schedule_workers" VALUES('default','new','{"format":3,"hasCrontabs":true,"lacksLocks":false,"problems":["2abxygsum2bsd"],"tags":[],"tasks":{"echo~d7a5e94f":{"digest":"c1e6416d0b905e6","line":"1nu1r2n af1g"},"report":{"digest":"71ff170fadf3528c","line":"v1qxrx af1g"}},"unreadFiles":["broken"]}',2,0,1799506929196,'3l1jq8mwxwtb7');
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('schedule',4);
CREATE INDEX schedule_runs_by_time ON schedule_runs (scheduler, task, scheduled_ms);
CREATE INDEX schedule_tasks_by_time ON schedule_tasks (scheduler, next_ms);
CREATE INDEX schedule_runs_unsuccessful ON schedule_runs (scheduler, ended_ms) WHERE state <> 'succeeded';
COMMIT;
