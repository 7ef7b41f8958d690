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
INSERT INTO "session_revocations" VALUES('bob','7sa8ttrXvEG',1799092469152,NULL);
CREATE TABLE sessions (
    digest text NOT NULL PRIMARY KEY,
    version text NOT NULL,
    user_name text,
    record text NOT NULL,
    delete_after_ms bigint NOT NULL
);
INSERT INTO "sessions" VALUES('2093a3540789a3494b42ad951c247949','QKX_3dL9vXs','ada','1:1,4:live,0:,22:ui8bsqRt-Lsf8jec9b-C4w,22:hHTHjrZ3sVHGjEfjHJmYDU,3:ada,0:,13:1799092469150,13:1799092469150,13:1799094269150,13:1799135669150,0:,1:0,1:1,1:1,11:QKX_3dL9vXs,1:1,4:cart,1:3,',1799094869150);
INSERT INTO "sessions" VALUES('75014352b92e2cf8135f4877a7a74f2e','PE06Szt0PHj','bob','1:1,4:live,0:,22:2yo3AKlzCIVIpXPZ49XO3e,22:ZEk_D8Hsvw7h3H6cuIMpTu,3:bob,0:,13:1799092469151,13:1799092469151,13:1799094269151,13:1799135669151,0:,1:0,1:1,1:1,11:PE06Szt0PHj,1:1,4:cart,1:3,',1799094869151);
CREATE INDEX sessions_by_user ON sessions (user_name) WHERE user_name IS NOT NULL;
CREATE INDEX sessions_by_end ON sessions (delete_after_ms);
COMMIT;
