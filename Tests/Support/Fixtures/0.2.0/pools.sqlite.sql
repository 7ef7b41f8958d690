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
INSERT INTO "pool_records" VALUES('default','unit','board-1',5,'{"cleanToken":1798398580475393,"definition":{"attributes":{},"kind":"board","name":"board-1","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":1798398580475393,"isDrained":false,"isRemoved":false}',1798398580486);
INSERT INTO "pool_records" VALUES('default','unit','board-2',2,'{"benchedBecause":"smoke","cleanToken":0,"definition":{"attributes":{},"kind":"board","name":"board-2","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":0,"isDrained":false,"isRemoved":false}',1798398580275);
INSERT INTO "pool_records" VALUES('default','claim','883436a6-3759-4944-bf44-f95e0bf01a7c',5,NULL,1798398580486);
INSERT INTO "pool_records" VALUES('default','client','2ngmlhvwd2159',3,'1798398580471',1798398580471);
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
INSERT INTO "pool_uses" VALUES('default','board-1',1798398580475393,'883436a6-3759-4944-bf44-f95e0bf01a7c','ann',1798398580477,1798398580486,NULL,0);
CREATE TABLE pools (
    name text NOT NULL PRIMARY KEY, identity text NOT NULL, version bigint NOT NULL
);
INSERT INTO "pools" VALUES('default','33c7fisg1gnru',5);
CREATE TABLE schema_versions
    (component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('pool',1);
CREATE INDEX pool_records_by_version ON pool_records (pool, version);
CREATE INDEX pool_uses_by_end ON pool_uses (ended_ms);
COMMIT;
