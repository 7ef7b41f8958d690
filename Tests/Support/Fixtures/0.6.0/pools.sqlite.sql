BEGIN TRANSACTION;
CREATE TABLE "fencing_tokens"
    (resource text NOT NULL PRIMARY KEY, token bigint NOT NULL);
CREATE TABLE pool_records (
    pool text NOT NULL,
    kind text NOT NULL,
    name text NOT NULL,
    version bigint NOT NULL,
    value text,
    changed_ms bigint NOT NULL, free_kind text, last_use_ms bigint,
    PRIMARY KEY (pool, kind, name)
);
INSERT INTO "pool_records" VALUES('default','unit','board-1',5,'{"cleanToken":1799506949710603,"definition":{"attributes":{},"kind":"board","name":"board-1","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":1799506949710603,"isDrained":false,"isRemoved":false,"lastUse":1799506949731}',1799506949731,'board',1799506949731);
INSERT INTO "pool_records" VALUES('default','unit','board-2',2,'{"benchedBecause":"smoke","cleanToken":0,"definition":{"attributes":{},"kind":"board","name":"board-2","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":0,"isDrained":false,"isRemoved":false}',1799506949570,NULL,0);
INSERT INTO "pool_records" VALUES('default/commits','commit','1 39o5fqr3d4293',1,NULL,1799506949449,NULL,NULL);
INSERT INTO "pool_records" VALUES('default/commits','commit','2 10yjxe1dqph2u',2,NULL,1799506949570,NULL,NULL);
INSERT INTO "pool_records" VALUES('default','claim','278b3b1f-2b8f-46c6-8b5c-311878d76638',5,NULL,1799506949731,NULL,NULL);
INSERT INTO "pool_records" VALUES('default','client','3qsy4btgyx46b@194f0d64aa23f2b4',3,'1799506949693',1799506949693,NULL,NULL);
INSERT INTO "pool_records" VALUES('default/commits','commit','3 3pwo6gt0phlh4',3,NULL,1799506949693,NULL,NULL);
INSERT INTO "pool_records" VALUES('default/commits','commit','4 1vvn67mc480vk',4,NULL,1799506949718,NULL,NULL);
INSERT INTO "pool_records" VALUES('default/commits','commit','5 wlhj4ujcyjde',5,NULL,1799506949731,NULL,NULL);
CREATE TABLE pool_uses (
    pool text NOT NULL,
    unit text NOT NULL,
    token bigint NOT NULL,
    claim text NOT NULL,
    label text NOT NULL,
    began_ms bigint NOT NULL,
    ended_ms bigint NOT NULL,
    trouble text,
    is_cleaning bigint NOT NULL,
    PRIMARY KEY (pool, unit, token)
);
INSERT INTO "pool_uses" VALUES('default','board-1',1799506949710603,'278b3b1f-2b8f-46c6-8b5c-311878d76638','ann',1799506949718,1799506949731,NULL,0);
CREATE TABLE pools (
    name text NOT NULL PRIMARY KEY, identity text NOT NULL, version bigint NOT NULL
);
INSERT INTO "pools" VALUES('default','39o5fqr3d4293',5);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('pool',2);
CREATE INDEX pool_records_by_version ON pool_records (pool, version);
CREATE INDEX pool_uses_by_end ON pool_uses (ended_ms);
CREATE INDEX pool_records_free ON pool_records (pool, free_kind, last_use_ms, name) WHERE free_kind IS NOT NULL;
COMMIT;
