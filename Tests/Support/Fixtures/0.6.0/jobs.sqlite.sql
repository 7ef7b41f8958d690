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
INSERT INTO "saga_definitions" VALUES('double@1','{"compensationOrder":"skippingStuckSteps","isJob":true,"name":"double","number":1,"shardCount":16,"stages":[{"role":"compensable","steps":["wait"],"wait":"timer"},{"role":"pivot","steps":["run"]}]}');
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
INSERT INTO "saga_events" VALUES('01a2faf8-ed4d-77c5-b7e6-4bb4e4e9d402',1,1799506947476,'performed','run','action','double',NULL,'vm:6305',1799506947438281);
INSERT INTO "saga_events" VALUES('01a2faf8-ed96-764d-8334-35c3961d867b',1,1799506947489,'postponed','run','action','double','no number','vm:6305',1799506947439489);
INSERT INTO "saga_events" VALUES('01a2faf8-ed96-764d-8334-35c3961d867b',2,1799506947489,'stuck','run',NULL,NULL,'attempt 1 was the last: no number','vm:6305',1799506947439489);
INSERT INTO "saga_events" VALUES('01a3001f-49a6-7628-aacf-34004ac6e6df',1,1799506947500,'aborted',NULL,NULL,NULL,'cancelled: paid','application',NULL);
CREATE TABLE saga_log (identity text NOT NULL, refuse_before_ms bigint NOT NULL);
INSERT INTO "saga_log" VALUES('bf412c9b67',1796914947425);
CREATE TABLE saga_shards (
    shard text NOT NULL PRIMARY KEY,
    token bigint NOT NULL,
    holder text NOT NULL
);
INSERT INTO "saga_shards" VALUES('double@1/0',1799506947433584,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/1',1799506947438015,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/2',1799506947438281,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/3',1799506947438416,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/4',1799506947438566,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/5',1799506947438685,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/6',1799506947438809,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/7',1799506947438956,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/8',1799506947439106,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/9',1799506947439239,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/10',1799506947439358,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/11',1799506947439489,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/12',1799506947439606,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/13',1799506947439894,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/14',1799506947440018,'11ff77549dcda327');
INSERT INTO "saga_shards" VALUES('double@1/15',1799506947440144,'11ff77549dcda327');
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
INSERT INTO "sagas" VALUES('01a2faf8-ed4d-77c5-b7e6-4bb4e4e9d402','double@1','double@1/2','completed','1',NULL,'{"earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":1,"steps":{"run":{"answer":{"json":"2"},"isUndone":false,"openAttempts":0},"wait":{"answer":{"json":"null"},"isUndone":false,"openAttempts":0}}}',1,6704956376625848384,1799506947410,1799514147410,NULL,1799506947476,2,NULL,NULL,'double/done');
INSERT INTO "sagas" VALUES('01a2faf8-ed96-764d-8334-35c3961d867b','double@1','double@1/11','stuck','0',NULL,'{"earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":1,"steps":{"run":{"isUndone":false,"openAttempts":0,"setback":{"failures":1,"reason":"attempt 1 was the last: no number"}},"wait":{"answer":{"json":"null"},"isUndone":false,"openAttempts":0}}}',2,813759102027045013,1799506947479,1799514147479,NULL,NULL,2,NULL,NULL,'double/failed');
INSERT INTO "sagas" VALUES('01a3001f-49a4-7cc4-a612-ff735558615d','double@1','double@1/13','running','2',NULL,'{"earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":0,"steps":{"wait":{"isUndone":false,"openAttempts":0,"wakeTime":1799593347492}}}',0,NULL,1799506947493,1799600547492,1799593347492,NULL,0,NULL,NULL,'double/later');
INSERT INTO "sagas" VALUES('01a3001f-49a6-7628-aacf-34004ac6e6df','double@1','double@1/15','compensated','2',NULL,'{"abortReason":"cancelled: paid","earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":0,"steps":{"run":{"isUndone":false,"openAttempts":0},"wait":{"isUndone":true,"openAttempts":0}}}',1,NULL,1799506947495,1799600547494,NULL,1799506947500,1,NULL,NULL,'double/cancelled');
INSERT INTO "sagas" VALUES('01a2faf9-0ced-79d9-855d-3374adf63e06','double@1','double@1/6','running','3',NULL,'{"earlierPayloads":{},"format":2,"marks":{},"signals":{},"stage":0,"steps":{"wait":{"isUndone":false,"openAttempts":0,"wakeTime":1799506955501}}}',0,NULL,1799506947502,1799514155501,1799506955501,NULL,0,NULL,NULL,'double/due');
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('saga_log',3);
CREATE INDEX sagas_open ON sagas (version, due_ms) WHERE closed_ms IS NULL;
CREATE UNIQUE INDEX sagas_by_key ON sagas (business_key) WHERE business_key IS NOT NULL;
COMMIT;
