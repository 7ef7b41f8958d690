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
INSERT INTO "schedule_output" VALUES('default','echo~85721553','1799185691964441/0/succeeded','{"attempt":1,"isTruncated":false,"occurrence":"trigger/once","text":"backup\n","worker":"old"}');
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
INSERT INTO "schedule_runs" VALUES('default','echo~85721553','trigger/once',1,'trigger',1799185691952,'succeeded',NULL,'old',1799185691964441,NULL,1799185691952,1799185691968,1799185691990,'2d36c9d9ff402e57a5ffd63f74628e36');
CREATE TABLE schedule_state (
    scheduler text NOT NULL PRIMARY KEY,
    state text,
    counter bigint NOT NULL
);
INSERT INTO "schedule_state" VALUES('default','{"firstOffers":{"echo~d7a5e94f":{"c1e6416d0b905e6":{"time":1799185692324,"version":3}},"report":{"71ff170fadf3528c":{"time":1799185692324,"version":3}}},"generation":0,"identifier":"kbwgrzlvcrli","incidents":[{"key":"1unwrxoimymgv","kind":"rejected","reason":"on vm, line 1 has an error: run `redlock schedule check`","reporter":"new 1799185692296","subject":"/srv/cron/broken","time":1799185692354}],"version":3}',1);
CREATE TABLE schedule_tasks (
    scheduler text NOT NULL,
    task text NOT NULL,
    record text NOT NULL,
    changed_ms bigint NOT NULL, next_ms bigint,
    PRIMARY KEY (scheduler, task)
);
INSERT INTO "schedule_tasks" VALUES('default','gone','{"arrival":3,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-05T21:48:12","time":1799185692161},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"@yearly","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"departures":[],"failuresInARow":0,"formerNames":[],"incidents":[],"name":"gone","open":[],"settled":1799185692239,"source":{"command":"true","commandHash":1877387901,"file":"/srv/cron/jobs","hasLocalZone":false,"line":6,"variablesHash":486052},"tokens":{},"version":2,"wakeTime":1830297600000}',1799185692239,1830297600000);
INSERT INTO "schedule_tasks" VALUES('default','report','{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-05T21:48:11","time":1799185691769},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 1 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"departures":[],"failuresInARow":0,"formerNames":[],"incidents":[],"name":"report","open":[],"settled":1799185691769,"source":{"command":"true","commandHash":1877387901,"file":"/srv/cron/jobs","hasLocalZone":false,"line":4,"variablesHash":486052},"tokens":{},"version":2,"wakeTime":1835398800000}',1799185691791,1835398800000);
INSERT INTO "schedule_tasks" VALUES('default','echo~85721553','{"arrival":1,"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-05T21:48:11","time":1799185691769},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"departures":[],"failuresInARow":0,"formerNames":[],"incidents":[],"last":{"attempt":1,"due":1799185691952,"endTime":1799185691990,"failureCount":0,"holder":{"attemptIdentifier":"2d36c9d9ff402e57a5ffd63f74628e36","token":1799185691964441,"worker":"old"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/once","origin":"trigger","time":1799185691952},"startTime":1799185691968,"state":"succeeded"},"name":"echo~85721553","open":[],"pause":{"note":"audit","since":1799185692090},"previousSuccess":1799185691952,"settled":1799185691769,"source":{"command":"echo …","commandHash":2238846291,"file":"/srv/cron/jobs","hasLocalZone":false,"line":2,"variablesHash":486052},"tokens":{"-1":1799185691964442},"version":2}',1799185692090,NULL);
CREATE TABLE schedule_workers (
    scheduler text NOT NULL,
    worker text NOT NULL,
    definitions text NOT NULL,
    clock_offset_ms bigint NOT NULL,
    is_draining bigint NOT NULL,
    seen_ms bigint NOT NULL, offer_id text,
    PRIMARY KEY (scheduler, worker)
);
INSERT INTO "schedule_workers" VALUES('default','old','{"problems":[],"tasks":{"echo~85721553":{"digest":"c1e6416d0b905e6","line":"110y8ur af1g"},"gone":{"digest":"1eb92fb77375a63","line":"v1qxrx af1g"},"report":{"digest":"8f9b7a2643a83e67","line":"v1qxrx af1g"}},"unreadFiles":[]}',1,0,1799185692209,'2i8z12xenda4a');
INSERT INTO "schedule_workers" VALUES('default','new','{"problems":["1unwrxoimymgv"],"tasks":{"echo~d7a5e94f":{"digest":"c1e6416d0b905e6","line":"1nu1r2n af1g"},"report":{"digest":"71ff170fadf3528c","line":"v1qxrx af1g"}},"unreadFiles":["broken"]}',5,0,1799185692338,'30cd3nk665mqv');
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('schedule',3);
CREATE INDEX schedule_runs_by_time ON schedule_runs (scheduler, task, scheduled_ms);
CREATE INDEX schedule_tasks_by_time ON schedule_tasks (scheduler, next_ms);
CREATE INDEX schedule_runs_unsuccessful ON schedule_runs (scheduler, ended_ms) WHERE state <> 'succeeded';
COMMIT;
