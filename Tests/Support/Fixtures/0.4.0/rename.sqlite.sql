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
INSERT INTO "schedule_output" VALUES('default','echo~85721553','1799092462293114/0/succeeded','{"attempt":1,"isTruncated":false,"occurrence":"trigger/once","started":1799092462294,"text":"backup\n","worker":"only"}');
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
INSERT INTO "schedule_runs" VALUES('default','echo~85721553','trigger/once',1,'trigger',1799092462111,'succeeded',NULL,'only',1799092462293114,NULL,1799092462111,1799092462294,1799092462302,'54de8af2358354af6d66111f79b4139a');
CREATE TABLE schedule_tasks (
    scheduler text NOT NULL,
    task text NOT NULL,
    record text NOT NULL,
    changed_ms bigint NOT NULL,
    PRIMARY KEY (scheduler, task)
);
INSERT INTO "schedule_tasks" VALUES('default','echo~85721553','{"backfills":[],"cursor":{"isRepeated":false,"local":"2027-01-04T19:54:21","time":1799092461883},"definition":{"catchUp":{"age":3600000,"count":1},"delivery":{"firstPause":0,"longestPause":0},"jitter":0,"schedule":{"kind":{"cron":{"_0":{"dialect":"vixie","expression":"0 0 29 2 *","timeZone":"UTC"}}}},"whileRunning":{"grace":0,"limit":0,"rule":"skip"}},"failuresInARow":0,"last":{"attempt":1,"due":1799092462111,"endTime":1799092462302,"failureCount":0,"holder":{"attemptIdentifier":"54de8af2358354af6d66111f79b4139a","token":1799092462293114,"worker":"only"},"isOnlyAttempt":false,"isRecovery":false,"occurrence":{"identifier":"trigger/once","origin":"trigger","time":1799092462111},"startTime":1799092462294,"state":"succeeded"},"lastStarted":1799092461883,"open":[],"pause":{"note":"audit","since":1799092462577},"previousSuccess":1799092462111,"retirement":{"pendingRuns":[],"successor":{"isSameJob":true,"name":"echo~d7a5e94f"},"time":1799092462680},"source":{"command":"echo …","commandHash":5459,"context":136,"created":1799092461883,"file":"/srv/cron/jobs","hasLocalZone":false,"host":"vm","line":2,"loaded":1799092461883,"programHash":276,"signature":"E}"},"tokens":{"-1":1799092462293115},"version":1}',1799092462680);
CREATE TABLE schedule_workers (
    scheduler text NOT NULL,
    worker text NOT NULL,
    definitions text NOT NULL,
    clock_offset_ms bigint NOT NULL,
    is_draining bigint NOT NULL,
    seen_ms bigint NOT NULL,
    PRIMARY KEY (scheduler, worker)
);
INSERT INTO "schedule_workers" VALUES('default','only','{"echo~d7a5e94f":{"digest":"c1e6416d0b905e6","loadContext":{"clockStep":0},"pendingSince":1799092462677}}',0,0,1799092462679);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('schedule',1);
INSERT INTO "schema_versions" VALUES('schedule+additions',1);
CREATE INDEX schedule_runs_by_time ON schedule_runs (scheduler, task, scheduled_ms);
COMMIT;
