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
INSERT INTO "pool_records" VALUES('default','unit','board-1',5,'{"cleanToken":1799185713250823,"definition":{"attributes":{},"kind":"board","name":"board-1","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":1799185713250823,"isDrained":false,"isRemoved":false,"lastUse":1799185713269}',1799185713269,'board',1799185713269);
INSERT INTO "pool_records" VALUES('default','unit','board-2',2,'{"benchedBecause":"smoke","cleanToken":0,"definition":{"attributes":{},"kind":"board","name":"board-2","protection":{"processGroup":{}}},"failedCleanings":0,"grantedToken":0,"isDrained":false,"isRemoved":false}',1799185713135,NULL,0);
INSERT INTO "pool_records" VALUES('default/commits','commit','1 3baj6lru09q6o',1,NULL,1799185713030,NULL,NULL);
INSERT INTO "pool_records" VALUES('default/commits','commit','2 rbknnen0s9ix',2,NULL,1799185713135,NULL,NULL);
INSERT INTO "pool_records" VALUES('default','claim','6dc38f25-e0b4-4fea-8bd2-7200b0c549b2',5,NULL,1799185713269,NULL,NULL);
INSERT INTO "pool_records" VALUES('default','client','12x9u5dgfszgf@aa7ae34005385539',3,'1799185713242',1799185713242,NULL,NULL);
INSERT INTO "pool_records" VALUES('default/commits','commit','3 10rpjynqqkurt',3,NULL,1799185713242,NULL,NULL);
INSERT INTO "pool_records" VALUES('default/commits','commit','4 2q1xmq7you77h',4,NULL,1799185713254,NULL,NULL);
INSERT INTO "pool_records" VALUES('default/commits','commit','5 26d5v6q34cx84',5,NULL,1799185713269,NULL,NULL);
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
INSERT INTO "pool_uses" VALUES('default','board-1',1799185713250823,'6dc38f25-e0b4-4fea-8bd2-7200b0c549b2','ann',1799185713254,1799185713269,NULL,0);
CREATE TABLE pools (
    name text NOT NULL PRIMARY KEY, identity text NOT NULL, version bigint NOT NULL
);
INSERT INTO "pools" VALUES('default','3baj6lru09q6o',5);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('pool',2);
CREATE INDEX pool_records_by_version ON pool_records (pool, version);
CREATE INDEX pool_uses_by_end ON pool_uses (ended_ms);
CREATE INDEX pool_records_free ON pool_records (pool, free_kind, last_use_ms, name) WHERE free_kind IS NOT NULL;
COMMIT;
