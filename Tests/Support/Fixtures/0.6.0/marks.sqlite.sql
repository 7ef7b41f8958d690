BEGIN TRANSACTION;
CREATE TABLE "fencing_tokens"
    (resource text NOT NULL PRIMARY KEY, token bigint NOT NULL);
CREATE TABLE saga_barrier (
    saga text NOT NULL,
    step text NOT NULL,
    phase text NOT NULL,
    reply text NOT NULL,
    busy_until_ms bigint,
    PRIMARY KEY (saga, step)
);
INSERT INTO "saga_barrier" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc','mark','done','null',NULL);
CREATE TABLE saga_barrier_epoch (refuse_before_ms bigint NOT NULL);
INSERT INTO "saga_barrier_epoch" VALUES(0);
CREATE TABLE saga_barrier_shards (
    shard text NOT NULL PRIMARY KEY,
    token bigint NOT NULL,
    refuse_before_ms bigint NOT NULL
);
INSERT INTO "saga_barrier_shards" VALUES('saga/7b853f5b56/loan@1/0',1799506940761829,0);
CREATE TABLE saga_coordinators (
    version text NOT NULL,
    coordinator text NOT NULL,
    name text NOT NULL,
    is_available bigint NOT NULL,
    until_ms bigint NOT NULL,
    PRIMARY KEY (version, coordinator)
);
CREATE TABLE saga_definitions (version text NOT NULL PRIMARY KEY, plan text NOT NULL);
INSERT INTO "saga_definitions" VALUES('loan@1','{"compensationOrder":"skippingStuckSteps","name":"loan","number":1,"shardCount":1,"stages":[{"role":"compensable","steps":["mark"]},{"role":"compensable","steps":["approved"],"wait":"event"},{"role":"retriable","steps":["pay"]}]}');
CREATE TABLE saga_events (
    saga text NOT NULL,
    number bigint NOT NULL,
    at_ms bigint NOT NULL,
    kind text NOT NULL,
    step text,
    operation text,
    participant text,
    detail text,
    author text NOT NULL,
    token bigint,
    PRIMARY KEY (saga, number)
);
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',1,1799506940799,'performed','mark','action','database',NULL,'vm:6272',1799506940761829);
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',2,1799506940816,'marksHeld','mark','inquiry','database',NULL,'vm:6272',1799506940761829);
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',3,1799506940816,'waiting','approved',NULL,NULL,'until 2027-01-10 15:02:20Z','vm:6272',1799506940761829);
CREATE TABLE saga_log (identity text NOT NULL, refuse_before_ms bigint NOT NULL);
INSERT INTO "saga_log" VALUES('7b853f5b56',1796914940751);
CREATE TABLE saga_marks (
    resource text NOT NULL,
    saga text NOT NULL,
    step text NOT NULL,
    until_ms bigint NOT NULL,
    PRIMARY KEY (resource, saga, step)
);
INSERT INTO "saga_marks" VALUES('accounts/ann','01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc','mark',253370764800000);
CREATE TABLE saga_shards (
    shard text NOT NULL PRIMARY KEY,
    token bigint NOT NULL,
    holder text NOT NULL
);
INSERT INTO "saga_shards" VALUES('loan@1/0',1799506940761829,'f0f822010a952925');
CREATE TABLE sagas (
    id text NOT NULL PRIMARY KEY,
    version text NOT NULL,
    shard text NOT NULL,
    state text NOT NULL,
    input text NOT NULL,
    trace text,
    progress text,
    event_count bigint NOT NULL DEFAULT 0,
    write_id bigint,
    started_ms bigint NOT NULL,
    deadline_ms bigint NOT NULL,
    due_ms bigint,
    closed_ms bigint
, revision bigint NOT NULL DEFAULT 0, caller text, call_end_ms bigint, business_key text);
INSERT INTO "sagas" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc','loan@1','loan@1/0','running','7',NULL,'{"earlierPayloads":{},"format":2,"marks":{"mark":{"phase":"held"}},"signals":{},"stage":1,"steps":{"approved":{"isUndone":false,"openAttempts":0,"wakeTime":1799593340805},"mark":{"answer":{"json":"null"},"isUndone":false,"openAttempts":0}}}',3,8397431045404143009,1799506940723,1799596940723,1799593340805,NULL,3,NULL,NULL,NULL);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('saga_barrier',2);
INSERT INTO "schema_versions" VALUES('saga_log',3);
CREATE INDEX saga_marks_by_saga ON saga_marks (saga);
CREATE INDEX sagas_open ON sagas (version, due_ms) WHERE closed_ms IS NULL;
CREATE UNIQUE INDEX sagas_by_key ON sagas (business_key) WHERE business_key IS NOT NULL;
COMMIT;
