PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "fencing_tokens"
    (resource text NOT NULL PRIMARY KEY, token bigint NOT NULL);
CREATE TABLE schema_versions
(component text NOT NULL PRIMARY KEY, version bigint NOT NULL);
INSERT INTO schema_versions VALUES('stock',2);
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
INSERT INTO stock_levels VALUES('mug','default',3,0,0,0,0,0,1799474247530,0);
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
INSERT INTO stock_holds VALUES('order','committed',replace('refuse\n1 mug','\n',char(10)),'[{"sku":"mug","location":"default","quantity":1,"backordered":0,"returned":0}]','[]',0,1799474247555,1799474247561,1799474307561,1799474247588);
CREATE TABLE stock_requests (
    name text NOT NULL PRIMARY KEY, request text NOT NULL, key_ms bigint NOT NULL
);
INSERT INTO stock_requests VALUES('launch/0','import 15493592311527010441 sorted',1799474247515);
INSERT INTO stock_requests VALUES('(import) 14qkoi5h4o8hp/0','import 5362028601378109693 sorted',1799474247651);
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
INSERT INTO stock_movements VALUES('mug','default',1799474247529,'counted',4,'launch',NULL,1799474247528);
INSERT INTO stock_movements VALUES('mug','default',1799474247530,'sold',-1,'order',NULL,1799474247588);
CREATE TABLE stock_memory (oldest_key_ms bigint NOT NULL);
INSERT INTO stock_memory VALUES(0);
CREATE TABLE stock_rooms (name text NOT NULL PRIMARY KEY, reports text NOT NULL);
CREATE TABLE stock_room_buyers (
    room text NOT NULL,
    place bigint NOT NULL,
    process text NOT NULL,
    buyer bigint NOT NULL,
    PRIMARY KEY (room, place)
);
CREATE INDEX stock_holds_by_expiry ON stock_holds (expires_ms) WHERE state = 'active';
CREATE INDEX stock_holds_by_end ON stock_holds (ended_ms) WHERE ended_ms IS NOT NULL;
CREATE INDEX stock_holds_backordered ON stock_holds (created_ms) WHERE backordered > 0;
COMMIT;
