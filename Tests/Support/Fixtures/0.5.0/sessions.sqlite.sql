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
INSERT INTO "session_revocations" VALUES('bob','Croc0pN3jLO',1799185695913,NULL);
CREATE TABLE sessions (
    digest text NOT NULL PRIMARY KEY,
    version text NOT NULL,
    user_name text,
    record text NOT NULL,
    delete_after_ms bigint NOT NULL
);
INSERT INTO "sessions" VALUES('a11de943c929740be8574b668bba49ba','zDrE0dGHYvJ','ada','1:1,4:live,0:,22:rzgtYnvrgRY2ANsJsKALUN,22:kPhiYXTdq92E4idDY8YrQp,3:ada,0:,13:1799185695892,13:1799185695892,13:1799187495892,13:1799228895892,0:,1:0,1:1,1:1,11:zDrE0dGHYvJ,1:1,4:cart,1:3,',1799188095892);
INSERT INTO "sessions" VALUES('944a98d9ae32926aa6c1d14c1da95514','r8TSJLNMrzi','bob','1:1,4:live,0:,22:29v48_eO2a6R3tyxZfgfYS,22:e9Q7zGh8HdB3JkfHOdUBEl,3:bob,0:,13:1799185695910,13:1799185695910,13:1799187495910,13:1799228895910,0:,1:0,1:1,1:1,11:r8TSJLNMrzi,1:1,4:cart,1:3,',1799188095910);
CREATE INDEX sessions_by_user ON sessions (user_name) WHERE user_name IS NOT NULL;
CREATE INDEX sessions_by_end ON sessions (delete_after_ms);
COMMIT;
