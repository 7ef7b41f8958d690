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
INSERT INTO "schedule_output" VALUES('default','echo~85721553','1799092462293117/0/succeeded','{"attempt":1,"isTruncated":false,"occurrence":"trigger/once","started":1799092465684,"text":"backup\n","worker":"old"}');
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
INSERT INTO "schedule_runs" VALUES('default','echo~85721553','trigger/once',1,'trigger',1799092465505,'succeeded',NULL,'old',1799092462293117,NULL,1799092465505,1799092465684,1799092465691,'755780da1a826de0e0b4d6cbf2eb1537');
CREATE TABLE schedule_tasks (
    scheduler text NOT NULL,
    task text NOT NULL,
    record text NOT NULL,
    changed_ms bigint NOT NULL,
    PRIMARY KEY (scheduler, task)
);
INSERT INTO "schedule_tasks" VALUES('default','echo~85721553','{"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-04T19:54:25","time":1799092465270},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"last":{"attempt":1,"due":1799092465505,"endTime":1799092465691,"failureCount":0,"holder":{"attemptIdentifier":"755780da1a826de0e0b4d6cbf2eb1537","token":1799092462293117,"worker":"old"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/once","origin":"trigger","time":1799092465505},"startTime":1799092465684,"state":"succeeded"},"lastStarted":1799092465270,"open":[],"pause":{"note":"audit","since":1799092465973},"previousSuccess":1799092465505,"source":{"command":"echo …","commandHash":5459,"context":136,"created":1799092465270,"file":"/srv/cron/jobs","hasLocalZone":false,"host":"vm","line":2,"loaded":1799092465270,"programHash":276,"signature":"E}"},"tokens":{"-1":1799092462293118},"version":1}',1799092465973);
INSERT INTO "schedule_tasks" VALUES('default','report','{"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-04T19:54:25","time":1799092465270},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 1 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"lastStarted":1799092465270,"open":[],"source":{"command":"true","context":136,"created":1799092465270,"file":"/srv/cron/jobs","hasLocalZone":false,"host":"vm","line":4,"loaded":1799092465270,"programHash":3348,"signature":"a"},"tokens":{},"version":1}',1799092465275);
INSERT INTO "schedule_tasks" VALUES('default','gone','{"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-04T19:54:25","time":1799092465270},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"@yearly","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"lastStarted":1799092465270,"open":[],"source":{"command":"true","context":136,"created":1799092465270,"file":"/srv/cron/jobs","hasLocalZone":false,"host":"vm","line":6,"loaded":1799092465270,"programHash":3348,"signature":"a"},"tokens":{},"version":1}',1799092466100);
INSERT INTO "schedule_tasks" VALUES('default','[incidents]','{"backfills":[],"cursor":{"isRepeated":false,"time":1799092466189},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"once":{"_0":7289654398765}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"incidents":[{"key":"222uc71kj5fp4","kind":"rejected","reason":"on vm, line 1 has an error: run `redlock schedule check`","reporter":"new 1799092466185","subject":"/srv/cron/broken","time":1799092466189}],"open":[],"tokens":{},"version":1}',1799092466191);
CREATE TABLE schedule_workers (
    scheduler text NOT NULL,
    worker text NOT NULL,
    definitions text NOT NULL,
    clock_offset_ms bigint NOT NULL,
    is_draining bigint NOT NULL,
    seen_ms bigint NOT NULL,
    PRIMARY KEY (scheduler, worker)
);
INSERT INTO "schedule_workers" VALUES('default','old','{"echo~85721553":{"digest":"c1e6416d0b905e6"},"gone":{"digest":"1eb92fb77375a63","loadContext":{"clockStep":0},"pendingSince":1799092465270},"report":{"digest":"8f9b7a2643a83e67"}}',0,0,1799092466095);
INSERT INTO "schedule_workers" VALUES('/forgotten','default','{}',0,1,1799092466086);
INSERT INTO "schedule_workers" VALUES('default','new','{"[incidents]":{"digest":"222uc71kj5fp4"},"echo~d7a5e94f":{"digest":"c1e6416d0b905e6","loadContext":{"clockStep":0,"lastForget":1799092466086},"pendingSince":1799092466183},"report":{"digest":"71ff170fadf3528c","loadContext":{"clockStep":0,"lastForget":1799092466086},"pendingSince":1799092466183}}',2,0,1799092466185);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('schedule',1);
INSERT INTO "schema_versions" VALUES('schedule+additions',1);
CREATE INDEX schedule_runs_by_time ON schedule_runs (scheduler, task, scheduled_ms);
COMMIT;
