BEGIN TRANSACTION;
CREATE TABLE "fencing_tokens"
    (resource text NOT NULL PRIMARY KEY, token bigint NOT NULL);
INSERT INTO "fencing_tokens" VALUES('report',41);
CREATE TABLE saga_barrier (
    saga text NOT NULL,
    step text NOT NULL,
    phase text NOT NULL,
    reply text NOT NULL,
    busy_until_ms bigint,
    PRIMARY KEY (saga, step)
);
INSERT INTO "saga_barrier" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc','direct','done','null',NULL);
INSERT INTO "saga_barrier" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc','pay','done','null',NULL);
CREATE TABLE saga_barrier_epoch (refuse_before_ms bigint NOT NULL);
INSERT INTO "saga_barrier_epoch" VALUES(0);
CREATE TABLE saga_barrier_shards (
    shard text NOT NULL PRIMARY KEY,
    token bigint NOT NULL,
    refuse_before_ms bigint NOT NULL
);
INSERT INTO "saga_barrier_shards" VALUES('direct',41,0);
INSERT INTO "saga_barrier_shards" VALUES('saga/88255f4cda/order@1/0',1799506933132630,0);
CREATE TABLE saga_coordinators (
    version text NOT NULL,
    coordinator text NOT NULL,
    name text NOT NULL,
    is_available bigint NOT NULL,
    until_ms bigint NOT NULL,
    PRIMARY KEY (version, coordinator)
);
INSERT INTO "saga_coordinators" VALUES('order@1','96419624aaac4db8','vm:6179',1,1799506943153);
CREATE TABLE saga_definitions (version text NOT NULL PRIMARY KEY, plan text NOT NULL);
INSERT INTO "saga_definitions" VALUES('order@1','{"compensationOrder":"skippingStuckSteps","name":"order","number":1,"shardCount":1,"stages":[{"role":"retriable","steps":["pay"]},{"role":"retriable","steps":["ship"]}]}');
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
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',1,1799506933178,'performed','pay','retriableAction','database',NULL,'vm:6179',1799506933132630);
CREATE TABLE saga_log (identity text NOT NULL, refuse_before_ms bigint NOT NULL);
INSERT INTO "saga_log" VALUES('88255f4cda',1796914933116);
CREATE TABLE saga_marks (
    resource text NOT NULL,
    saga text NOT NULL,
    step text NOT NULL,
    until_ms bigint NOT NULL,
    PRIMARY KEY (resource, saga, step)
);
CREATE TABLE saga_shards (
    shard text NOT NULL PRIMARY KEY,
    token bigint NOT NULL,
    holder text NOT NULL
);
INSERT INTO "saga_shards" VALUES('order@1/0',1799506933132630,'96419624aaac4db8');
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
INSERT INTO "sagas" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc','order@1','order@1/0','running','7',NULL,'{"earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":1,"steps":{"pay":{"answer":{"json":"null"},"isUndone":false,"openAttempts":0}}}',1,1775625983346191293,1799506933085,1799510533085,1799506933085,NULL,2,'96419624aaac4db8',1799507003174,NULL);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('saga_log',3);
INSERT INTO "schema_versions" VALUES('saga_barrier',2);
CREATE INDEX sagas_open ON sagas (version, due_ms) WHERE closed_ms IS NULL;
CREATE UNIQUE INDEX sagas_by_key ON sagas (business_key) WHERE business_key IS NOT NULL;
CREATE INDEX saga_marks_by_saga ON saga_marks (saga);
COMMIT;
