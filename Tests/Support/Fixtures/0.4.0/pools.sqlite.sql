BEGIN TRANSACTION;
CREATE TABLE "fencing_tokens"
    (resource text NOT NULL PRIMARY KEY, token bigint NOT NULL);
CREATE TABLE pool_records (
    pool text NOT NULL,
    kind text NOT NULL,
    name text NOT NULL,
    version bigint NOT NULL,
    value text,
    changed_ms bigint NOT NULL,
    PRIMARY KEY (pool, kind, name)
);
INSERT INTO "pool_records" VALUES('default','unit','board-1',5,'{"cleanToken":1799092484321173,"definition":{"attributes":{},"kind":"board","name":"board-1","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":1799092484321173,"isDrained":false,"isRemoved":false,"lastUse":1799092484329}',1799092484329);
INSERT INTO "pool_records" VALUES('default','unit','board-2',2,'{"benchedBecause":"smoke","cleanToken":0,"definition":{"attributes":{},"kind":"board","name":"board-2","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":0,"isDrained":false,"isRemoved":false}',1799092484212);
INSERT INTO "pool_records" VALUES('default/commits','commit','1 2erkxp38qgaz7',1,NULL,1799092484023);
INSERT INTO "pool_records" VALUES('default/commits','commit','2 jgy05qngqe7r',2,NULL,1799092484212);
INSERT INTO "pool_records" VALUES('default','claim','6cc201dd-3089-4176-947c-30a12f57ba00',5,NULL,1799092484329);
INSERT INTO "pool_records" VALUES('default','client','1v3k0ve8fm73w@f974392af855931d',3,'1799092484317',1799092484317);
INSERT INTO "pool_records" VALUES('default/commits','commit','3 1flulxo5w5b6m',3,NULL,1799092484317);
INSERT INTO "pool_records" VALUES('default/commits','commit','4 hqzp966m1n52',4,NULL,1799092484322);
INSERT INTO "pool_records" VALUES('default/commits','commit','5 2pnm2p03ohtr7',5,NULL,1799092484329);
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
INSERT INTO "pool_uses" VALUES('default','board-1',1799092484321173,'6cc201dd-3089-4176-947c-30a12f57ba00','ann',1799092484322,1799092484329,NULL,0);
CREATE TABLE pools (
    name text NOT NULL PRIMARY KEY, identity text NOT NULL, version bigint NOT NULL
);
INSERT INTO "pools" VALUES('default','2erkxp38qgaz7',5);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('pool',1);
CREATE INDEX pool_records_by_version ON pool_records (pool, version);
CREATE INDEX pool_uses_by_end ON pool_uses (ended_ms);
COMMIT;
