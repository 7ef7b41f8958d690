BEGIN TRANSACTION;
CREATE TABLE "fencing_tokens"
    (resource text NOT NULL PRIMARY KEY, token bigint NOT NULL);
CREATE TABLE goods(mugs,cents);
INSERT INTO "goods" VALUES(18,0);
CREATE TABLE saga_barrier (
    saga text NOT NULL,
    step text NOT NULL,
    phase text NOT NULL,
    reply text NOT NULL,
    busy_until_ms bigint,
    PRIMARY KEY (saga, step)
);
INSERT INTO "saga_barrier" VALUES('01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc','take','done','null',NULL);
INSERT INTO "saga_barrier" VALUES('01a2aefc-cf3a-7cff-b9f9-3914a8be3436','take','done','null',NULL);
CREATE TABLE saga_barrier_epoch (refuse_before_ms bigint NOT NULL);
INSERT INTO "saga_barrier_epoch" VALUES(0);
CREATE TABLE saga_barrier_shards (
    shard text NOT NULL PRIMARY KEY,
    token bigint NOT NULL,
    refuse_before_ms bigint NOT NULL
);
INSERT INTO "saga_barrier_shards" VALUES('saga/e03ea633a7/order@1/0',1798232129442740,0);
INSERT INTO "saga_barrier_shards" VALUES('saga/e03ea633a7/order@1/2',1798232129443030,0);
CREATE TABLE saga_marks (
    resource text NOT NULL,
    saga text NOT NULL,
    step text NOT NULL,
    until_ms bigint NOT NULL,
    PRIMARY KEY (resource, saga, step)
);
CREATE TABLE schema_versions
    (component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('goods',1);
INSERT INTO "schema_versions" VALUES('saga_barrier',1);
CREATE INDEX saga_marks_by_saga ON saga_marks (saga);
COMMIT;
