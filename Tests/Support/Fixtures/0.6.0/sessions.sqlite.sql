BEGIN TRANSACTION;
CREATE TABLE "fencing_tokens"
    (resource text NOT NULL PRIMARY KEY, token bigint NOT NULL);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('session',1);
CREATE TABLE session_revocations (
    user_name text NOT NULL PRIMARY KEY,
    identifier text NOT NULL,
    revoked_ms bigint NOT NULL,
    exception text
);
INSERT INTO "session_revocations" VALUES('bob','ywchcMhMmjh',1799506932425,NULL);
CREATE TABLE sessions (
    digest text NOT NULL PRIMARY KEY,
    version text NOT NULL,
    user_name text,
    record text NOT NULL,
    delete_after_ms bigint NOT NULL
);
INSERT INTO "sessions" VALUES('ecf3c1e89969e2ce6a2eac70d7aecf26','GlLjC5cWRiP','ada','1:1,4:live,0:,22:ed1s8RABzRd6_k7YypF1-M,22:6axK3c_KOr45Lx_mmJI1sp,3:ada,0:,13:1799506932416,13:1799506932416,13:1799508732416,13:1799550132416,0:,1:0,1:1,1:1,11:GlLjC5cWRiP,1:1,4:cart,1:3,',1799509332416);
INSERT INTO "sessions" VALUES('43d2500e8d00cf7ab9aa8e3a2fa8dae9','Qa8l4EccvUL','bob','1:1,4:live,0:,22:nrGZI-mdHdlPOwB3bDpGLS,22:lFK1QA5mo8gzxdtzPPZJe1,3:bob,0:,13:1799506932423,13:1799506932423,13:1799508732423,13:1799550132423,0:,1:0,1:1,1:1,11:Qa8l4EccvUL,1:1,4:cart,1:3,',1799509332423);
CREATE INDEX sessions_by_user ON sessions (user_name) WHERE user_name IS NOT NULL;
CREATE INDEX sessions_by_end ON sessions (delete_after_ms);
COMMIT;
