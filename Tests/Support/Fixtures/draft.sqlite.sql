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
INSERT INTO "session_revocations" VALUES('bob','bCesSSkHbEZ',1798232127199,NULL);
CREATE TABLE sessions (
    digest text NOT NULL PRIMARY KEY,
    version text NOT NULL,
    user_name text,
    record text NOT NULL,
    delete_after_ms bigint NOT NULL
);
INSERT INTO "sessions" VALUES('15201ad29311ed6317c7e03ab472ac50','I2gnTOfPTyZ','ada','{"session":{"absoluteExpiry":1832792127196,"changeCount":1,"created":1798232127196,"csrfToken":"mLT3MDQmIPv8i1aZiTgGta","device":"laptop","expiry":1832792127196,"highestFencingToken":0,"lastUsed":1798232127196,"lockIdentifier":"nAnvkSeVAMZ0WN8HWp3XB-","recentChanges":["I2gnTOfPTyZ"],"state":{"live":{}},"user":"ada","values":{"cart":"3"}},"version":1}',1832792727196);
INSERT INTO "sessions" VALUES('3c1b0a375670631ec432c3d0d5e92d14','4Rl-dHOeKeI','bob','{"session":{"absoluteExpiry":1832792127198,"changeCount":1,"created":1798232127198,"csrfToken":"717hX2ae53NbSSyQbxo09k","device":"laptop","expiry":1832792127198,"highestFencingToken":0,"lastUsed":1798232127198,"lockIdentifier":"oyGQmYcdKLA8juIsF7Rt3z","recentChanges":["4Rl-dHOeKeI"],"state":{"live":{}},"user":"bob","values":{"cart":"3"}},"version":1}',1832792727198);
CREATE INDEX sessions_by_user ON sessions (user_name) WHERE user_name IS NOT NULL;
CREATE INDEX sessions_by_end ON sessions (delete_after_ms);
COMMIT;
