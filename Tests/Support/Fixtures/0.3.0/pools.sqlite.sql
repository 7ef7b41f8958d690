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
INSERT INTO "pool_records" VALUES('default','unit','board-1',5,'{"cleanToken":1798576711532438,"definition":{"attributes":{},"kind":"board","name":"board-1","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":1798576711532438,"isDrained":false,"isRemoved":false,"lastUse":1798576711540}',1798576711540);
INSERT INTO "pool_records" VALUES('default','unit','board-2',2,'{"benchedBecause":"smoke","cleanToken":0,"definition":{"attributes":{},"kind":"board","name":"board-2","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":0,"isDrained":false,"isRemoved":false}',1798576711412);
INSERT INTO "pool_records" VALUES('default/commits','commit','1 2njtdsi1yim48',1,NULL,1798576711213);
INSERT INTO "pool_records" VALUES('default/commits','commit','2 3tf7s0fsyskue',2,NULL,1798576711412);
INSERT INTO "pool_records" VALUES('default','claim','be54eb16-b41e-4018-b94f-9faa6d21a5f8',5,NULL,1798576711540);
INSERT INTO "pool_records" VALUES('default','client','21p4jm398hh90',3,'1798576711526',1798576711526);
INSERT INTO "pool_records" VALUES('default/commits','commit','3 326djehljtkmf',3,NULL,1798576711526);
INSERT INTO "pool_records" VALUES('default/commits','commit','4 3m0579lsxca41',4,NULL,1798576711534);
INSERT INTO "pool_records" VALUES('default/commits','commit','5 3cfrz8lw5gs67',5,NULL,1798576711540);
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
INSERT INTO "pool_uses" VALUES('default','board-1',1798576711532438,'be54eb16-b41e-4018-b94f-9faa6d21a5f8','ann',1798576711534,1798576711540,NULL,0);
CREATE TABLE pools (
    name text NOT NULL PRIMARY KEY, identity text NOT NULL, version bigint NOT NULL
);
INSERT INTO "pools" VALUES('default','2njtdsi1yim48',5);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('pool',1);
CREATE INDEX pool_records_by_version ON pool_records (pool, version);
CREATE INDEX pool_uses_by_end ON pool_uses (ended_ms);
COMMIT;
