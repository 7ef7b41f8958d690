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
INSERT INTO "saga_coordinators" VALUES('order@1','4fef78ac1345caa9','first',1,1798232136791);
CREATE TABLE saga_definitions (version text NOT NULL PRIMARY KEY, plan text NOT NULL);
INSERT INTO "saga_definitions" VALUES('order@1','{"compensationOrder":"skippingStuckSteps","name":"order","number":1,"shardCount":4,"stages":[{"role":"compensable","steps":["take"]},{"role":"pivot","steps":["pay"]},{"role":"retriable","steps":["deliver"]}]}');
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
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',1,1798232129463,'performed','take','action','warehouse',NULL,'first',1798232129442740);
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',2,1798232129471,'performed','pay','action','bank',NULL,'first',1798232129442740);
INSERT INTO "saga_events" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc',3,1798232129481,'performed','deliver','retriableAction','shop',NULL,'first',1798232129442740);
INSERT INTO "saga_events" VALUES('01a2aefc-cf3a-7cff-b9f9-3914a8be3436',1,1798232133444,'performed','take','action','warehouse',NULL,'first',1798232129443030);
CREATE TABLE saga_log (identity text NOT NULL, refuse_before_ms bigint NOT NULL);
INSERT INTO "saga_log" VALUES('e03ea633a7',1795640129442);
CREATE TABLE saga_shards (
    shard text NOT NULL PRIMARY KEY,
    token bigint NOT NULL,
    coordinator text NOT NULL
);
INSERT INTO "saga_shards" VALUES('order@1/1',1798232129442956,'4fef78ac1345caa9');
INSERT INTO "saga_shards" VALUES('order@1/2',1798232129443030,'4fef78ac1345caa9');
INSERT INTO "saga_shards" VALUES('order@1/3',1798232129443117,'4fef78ac1345caa9');
INSERT INTO "saga_shards" VALUES('order@1/0',1798232129442740,'4fef78ac1345caa9');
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
INSERT INTO "sagas" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc','order@1','order@1/0','completed','0',NULL,'{"stage":2,"steps":{"deliver":{"answer":{"json":"null"},"isInDoubt":false,"isUndone":false},"pay":{"answer":{"json":"null"},"isInDoubt":false,"isUndone":false},"take":{"answer":{"json":"null"},"isInDoubt":false,"isUndone":false}}}',3,5627986849672563390,1798232129407,1798235729407,NULL,1798232129481);
INSERT INTO "sagas" VALUES('01a2aefc-cf3a-7cff-b9f9-3914a8be3436','order@1','order@1/2','running','0',NULL,'{"stage":1,"steps":{"take":{"answer":{"json":"null"},"isInDoubt":false,"isUndone":false}}}',1,6466760810223877611,1798232133433,1798235733433,1798232133433,NULL);
CREATE TABLE schema_versions
    (component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('saga_log',1);
CREATE INDEX sagas_open ON sagas (version, due_ms) WHERE ended_ms IS NULL;
COMMIT;
