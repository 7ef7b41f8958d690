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
INSERT INTO "saga_barrier_shards" VALUES('saga/348bfd44ed/loan@1/0',1799092476129631,0);
CREATE TABLE saga_coordinators (
    version text NOT NULL,
    coordinator text NOT NULL,
    name text NOT NULL,
    takes_shards bigint NOT NULL,
    until_ms bigint NOT NULL,
    PRIMARY KEY (version, coordinator)
);
INSERT INTO "saga_coordinators" VALUES('loan@1','9307ce627ac6b6f3','vm:8936',1,1799092486131);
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
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',1,1799092476135,'performed','mark','action','database',NULL,'vm:8936',1799092476129631);
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',2,1799092476136,'duplicate','hold-marks:mark','inquiry','database',NULL,'vm:8936',1799092476129631);
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',3,1799092476137,'waiting','approved',NULL,NULL,'until 2027-01-05 19:54:36Z','vm:8936',1799092476129631);
CREATE TABLE saga_log (identity text NOT NULL, refuse_before_ms bigint NOT NULL);
INSERT INTO "saga_log" VALUES('348bfd44ed',1796500476126);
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
    coordinator text NOT NULL
);
INSERT INTO "saga_shards" VALUES('loan@1/0',1799092476129631,'9307ce627ac6b6f3');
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
INSERT INTO "sagas" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc','loan@1','loan@1/0','running','7',NULL,'{"stage":1,"steps":{"approved":{"isInDoubt":false,"isUndone":false,"wakeTime":1799178876136},"hold-marks:mark":{"answer":{"json":"null"},"isInDoubt":false,"isUndone":false},"mark":{"answer":{"json":"null"},"isInDoubt":false,"isUndone":false}}}',3,7008979125611861902,1799092476120,1799182476122,1799178876136,NULL);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('saga_barrier',1);
INSERT INTO "schema_versions" VALUES('saga_barrier+additions',1);
INSERT INTO "schema_versions" VALUES('saga_log',1);
INSERT INTO "schema_versions" VALUES('saga_log+additions',1);
CREATE INDEX saga_marks_by_saga ON saga_marks (saga);
CREATE INDEX sagas_open ON sagas (version, due_ms) WHERE ended_ms IS NULL;
COMMIT;
