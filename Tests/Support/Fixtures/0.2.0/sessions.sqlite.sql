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
INSERT INTO "session_revocations" VALUES('bob','UlMtU-2kJGd',1798398575714,NULL);
CREATE TABLE sessions (
    digest text NOT NULL PRIMARY KEY,
    version text NOT NULL,
    user_name text,
    record text NOT NULL,
    delete_after_ms bigint NOT NULL
);
INSERT INTO "sessions" VALUES('8bcaf6156ca0c88094a91b7883604ca5','JsO4uqi20JY','ada','1:1,4:live,0:,22:MA1zD6ZQmWn4iv6e8tmIMe,22:7FdwNfA_G-4Xr-QD_W0OAI,3:ada,0:,13:1798398575711,13:1798398575711,13:1798400375711,13:1798441775711,0:,1:0,1:1,1:1,11:JsO4uqi20JY,1:1,4:cart,1:3,',1798400975711);
INSERT INTO "sessions" VALUES('814744d9a96b56c4eb224b9cf48baa87','yHLq8KArOdH','bob','1:1,4:live,0:,22:NImXXS4II5hAS_gFTB_WjJ,22:P3ZUy77IomWPb4BZ7s2VgK,3:bob,0:,13:1798398575713,13:1798398575713,13:1798400375713,13:1798441775713,0:,1:0,1:1,1:1,11:yHLq8KArOdH,1:1,4:cart,1:3,',1798400975713);
CREATE INDEX sessions_by_user ON sessions (user_name) WHERE user_name IS NOT NULL;
CREATE INDEX sessions_by_end ON sessions (delete_after_ms);
COMMIT;
