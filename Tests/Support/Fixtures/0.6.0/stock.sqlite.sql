BEGIN TRANSACTION;
CREATE TABLE "fencing_tokens"
    (resource text NOT NULL PRIMARY KEY, token bigint NOT NULL);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO "schema_versions" VALUES('stock',3);
CREATE TABLE stock_holds (
    name text NOT NULL PRIMARY KEY,
    state text NOT NULL,
    request text NOT NULL,
    lines text NOT NULL,
    shortfalls text NOT NULL,
    backordered bigint NOT NULL,
    key_ms bigint NOT NULL,
    created_ms bigint NOT NULL,
    expires_ms bigint NOT NULL,
    ended_ms bigint
);
INSERT INTO "stock_holds" VALUES('sold','committed','refuse
2 mug','[{"sku":"mug","location":"berlin","quantity":2,"backordered":0,"returned":0}]','[]',0,1799506948340,1799506948355,1799510548355,1799506948409);
INSERT INTO "stock_holds" VALUES('held','active','refuse
3 mug','[{"sku":"mug","location":"berlin","quantity":3,"backordered":0,"returned":0}]','[]',0,1799506948458,1799506948473,1799510548473,NULL);
CREATE TABLE stock_imports (
    name text NOT NULL PRIMARY KEY,
    digest text NOT NULL,
    applied_ms bigint NOT NULL,
    key_ms bigint NOT NULL
);
CREATE TABLE stock_levels (
    sku text NOT NULL,
    location text NOT NULL,
    on_hand bigint NOT NULL CHECK (on_hand >= 0),
    held bigint NOT NULL CHECK (held >= 0),
    backordered bigint NOT NULL CHECK (backordered >= 0),
    incoming bigint NOT NULL,
    backorder_limit bigint NOT NULL,
    safety_stock bigint NOT NULL,
    version bigint NOT NULL,
    count_token bigint NOT NULL,
    PRIMARY KEY (sku, location),
    CHECK (on_hand - held - backordered >= -backorder_limit)
);
INSERT INTO "stock_levels" VALUES('mug','berlin',8,3,0,0,0,0,1799506948293,0);
CREATE TABLE stock_memory (oldest_key_ms bigint NOT NULL, key_life_ms bigint);
INSERT INTO "stock_memory" VALUES(1796914948297,2592000000);
CREATE TABLE stock_movements (
    sku text NOT NULL,
    location text NOT NULL,
    version bigint NOT NULL,
    kind text NOT NULL,
    quantity bigint NOT NULL,
    cause text NOT NULL,
    note text,
    moved_ms bigint NOT NULL,
    PRIMARY KEY (sku, location, version)
);
INSERT INTO "stock_movements" VALUES('mug','berlin',1799506948292,'received',10,'delivery',NULL,1799506948291);
INSERT INTO "stock_movements" VALUES('mug','berlin',1799506948293,'sold',-2,'sold',NULL,1799506948409);
CREATE TABLE stock_requests (
    name text NOT NULL PRIMARY KEY, request text NOT NULL, key_ms bigint NOT NULL
);
INSERT INTO "stock_requests" VALUES('delivery','receive berlin
10 mug',1799506948275);
CREATE TABLE stock_room_buyers (
    room text NOT NULL,
    place bigint NOT NULL,
    process text NOT NULL,
    buyer bigint NOT NULL,
    PRIMARY KEY (room, place)
);
CREATE TABLE stock_rooms (name text NOT NULL PRIMARY KEY, reports text NOT NULL);
CREATE INDEX stock_holds_by_expiry ON stock_holds (expires_ms) WHERE state = 'active';
CREATE INDEX stock_holds_by_end ON stock_holds (ended_ms) WHERE ended_ms IS NOT NULL;
CREATE INDEX stock_holds_backordered ON stock_holds (created_ms) WHERE backordered > 0;
COMMIT;
