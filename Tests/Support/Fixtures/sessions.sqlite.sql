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
INSERT INTO "session_revocations" VALUES('bob','xFzWJe7Q6hq',1798232124038,NULL);
CREATE TABLE sessions (
    digest text NOT NULL PRIMARY KEY,
    version text NOT NULL,
    user_name text,
    record text NOT NULL,
    delete_after_ms bigint NOT NULL
);
INSERT INTO "sessions" VALUES('360b097b25be9b5f4e2da3519063278b','LzTICtsGqPt','ada','1:1,4:live,0:,22:dArzFY9SpVqN-0G_71Lrdr,22:1raZ9eebywHptM0ZCj-87D,3:ada,6:laptop,13:1798232124034,13:1798232124034,13:1832792124034,13:1832792124034,0:,1:0,1:1,1:1,11:LzTICtsGqPt,1:1,4:cart,1:3,',1832792724034);
INSERT INTO "sessions" VALUES('739060171534e72b28723d9bfcea36f5','2pBySGw2eV1','bob','1:1,4:live,0:,22:QF6D-bCGTJ80BEAT6drZZR,22:4_9DKesmaeo8nVn4QZiiT9,3:bob,6:laptop,13:1798232124036,13:1798232124036,13:1832792124036,13:1832792124036,0:,1:0,1:1,1:1,11:2pBySGw2eV1,1:1,4:cart,1:3,',1832792724036);
CREATE INDEX sessions_by_user ON sessions (user_name) WHERE user_name IS NOT NULL;
CREATE INDEX sessions_by_end ON sessions (delete_after_ms);
COMMIT;
