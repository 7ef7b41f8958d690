BEGIN TRANSACTION;
CREATE TABLE "fencing_tokens"
    (resource text NOT NULL PRIMARY KEY, token bigint NOT NULL);
CREATE TABLE saga_coordinators (
    version text NOT NULL,
    coordinator text NOT NULL,
    name text NOT NULL,
    takes_shards bigint NOT NULL,
    until_ms bigint NOT NULL,
    PRIMARY KEY (version, coordinator)
);
INSERT INTO "saga_coordinators" VALUES('refund@1','6622bd7336a4ac1a','vm:8907',1,1799092479842);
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
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',1,1799092469843,'waiting','delay',NULL,NULL,'until 2027-01-04 19:54:29Z','vm:8907',1799092469839169);
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',2,1799092469845,'resumed','delay',NULL,NULL,NULL,'vm:8907',1799092469839169);
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',3,1799092469845,'waiting','approved',NULL,NULL,'until 2027-01-05 19:54:29Z','vm:8907',1799092469839169);
CREATE TABLE saga_log (identity text NOT NULL, refuse_before_ms bigint NOT NULL);
INSERT INTO "saga_log" VALUES('3e8d4249f8',1796500469837);
CREATE TABLE saga_shards (
    shard text NOT NULL PRIMARY KEY,
    token bigint NOT NULL,
    coordinator text NOT NULL
);
INSERT INTO "saga_shards" VALUES('refund@1/0',1799092469839169,'6622bd7336a4ac1a');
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
    ended_ms bigint
);
INSERT INTO "sagas" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc','refund@1','refund@1/0','running','7',NULL,'{"stage":1,"steps":{"approved":{"isInDoubt":false,"isUndone":false,"wakeTime":1799178869844},"delay":{"answer":{"json":"null"},"isInDoubt":false,"isUndone":false}}}',3,4066261690211406628,1799092469831,1799182469844,1799178869844,NULL);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('saga_log',1);
INSERT INTO "schema_versions" VALUES('saga_log+additions',1);
CREATE INDEX sagas_open ON sagas (version, due_ms) WHERE ended_ms IS NULL;
COMMIT;
