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
INSERT INTO "session_revocations" VALUES('bob','Faovj8VKOU4',1798576701849,NULL);
CREATE TABLE sessions (
    digest text NOT NULL PRIMARY KEY,
    version text NOT NULL,
    user_name text,
    record text NOT NULL,
    delete_after_ms bigint NOT NULL
);
INSERT INTO "sessions" VALUES('fb58b09b88138d199a5cb0d9847a7194','HxLCjv2JTXj','ada','1:1,4:live,0:,22:ssBfdrFo4D-8x4LRY8d77c,22:vcD4Paa-ULKjH9kFNllDs5,3:ada,0:,13:1798576701844,13:1798576701844,13:1798578501844,13:1798619901844,0:,1:0,1:1,1:1,11:HxLCjv2JTXj,1:1,4:cart,1:3,',1798579101844);
INSERT INTO "sessions" VALUES('d68d36511ccb9c529eab7ac0cd66448a','dtprhCoxRy1','bob','1:1,4:live,0:,22:wU2a3vOt8cEJGUEJEmJbhg,22:BfGcETAZMjFZbKutabu8Gp,3:bob,0:,13:1798576701847,13:1798576701847,13:1798578501847,13:1798619901847,0:,1:0,1:1,1:1,11:dtprhCoxRy1,1:1,4:cart,1:3,',1798579101847);
CREATE INDEX sessions_by_user ON sessions (user_name) WHERE user_name IS NOT NULL;
CREATE INDEX sessions_by_end ON sessions (delete_after_ms);
COMMIT;
