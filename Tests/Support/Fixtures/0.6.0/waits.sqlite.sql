BEGIN TRANSACTION;
CREATE TABLE "fencing_tokens"
    (resource text NOT NULL PRIMARY KEY, token bigint NOT NULL);
CREATE TABLE saga_coordinators (
    version text NOT NULL,
    coordinator text NOT NULL,
    name text NOT NULL,
    is_available bigint NOT NULL,
    until_ms bigint NOT NULL,
    PRIMARY KEY (version, coordinator)
);
CREATE TABLE saga_definitions (version text NOT NULL PRIMARY KEY, plan text NOT NULL);
INSERT INTO "saga_definitions" VALUES('refund@1','{"compensationOrder":"skippingStuckSteps","name":"refund","number":1,"shardCount":1,"stages":[{"role":"compensable","steps":["delay"],"wait":"timer"},{"role":"compensable","steps":["approved"],"wait":"event"},{"role":"retriable","steps":["pay"]}]}');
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
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',1,1799506934110,'waiting','delay',NULL,NULL,'until 2027-01-09 15:02:14Z','vm:6240',1799506934085513);
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',2,1799506934115,'resumed','delay',NULL,NULL,NULL,'vm:6240',1799506934085513);
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',3,1799506934115,'waiting','approved',NULL,NULL,'until 2027-01-10 15:02:14Z','vm:6240',1799506934085513);
CREATE TABLE saga_log (identity text NOT NULL, refuse_before_ms bigint NOT NULL);
INSERT INTO "saga_log" VALUES('b7ca312d2f',1796914934078);
CREATE TABLE saga_shards (
    shard text NOT NULL PRIMARY KEY,
    token bigint NOT NULL,
    holder text NOT NULL
);
INSERT INTO "saga_shards" VALUES('refund@1/0',1799506934085513,'9745bf56eedca9ff');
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
INSERT INTO "sagas" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc','refund@1','refund@1/0','running','7',NULL,'{"earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":1,"steps":{"approved":{"isUndone":false,"openAttempts":0,"wakeTime":1799593334112},"delay":{"answer":{"json":"null"},"isUndone":false,"openAttempts":0}}}',3,1603399175209767355,1799506934051,1799596934112,1799593334112,NULL,2,NULL,NULL,NULL);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('saga_log',3);
CREATE INDEX sagas_open ON sagas (version, due_ms) WHERE closed_ms IS NULL;
CREATE UNIQUE INDEX sagas_by_key ON sagas (business_key) WHERE business_key IS NOT NULL;
COMMIT;
