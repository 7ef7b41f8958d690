// SPDX-License-Identifier: Apache-2.0

import FencedStorage

/// The tables of the stock.
///
/// Times are milliseconds since 1970, by the clock of the database.
enum StockSchema {
    static let migrations = [
        Migration { transaction in
            let text = transaction.dialect.textType
            let integer = transaction.dialect.integerType
            // The constraints prevent overselling, even by other programs' statements.
            try transaction.run(
                """
                CREATE TABLE stock_levels (
                    sku \(sql: text) NOT NULL,
                    location \(sql: text) NOT NULL,
                    on_hand \(sql: integer) NOT NULL CHECK (on_hand >= 0),
                    held \(sql: integer) NOT NULL CHECK (held >= 0),
                    backordered \(sql: integer) NOT NULL CHECK (backordered >= 0),
                    incoming \(sql: integer) NOT NULL,
                    backorder_limit \(sql: integer) NOT NULL,
                    safety_stock \(sql: integer) NOT NULL,
                    version \(sql: integer) NOT NULL,
                    count_token \(sql: integer) NOT NULL,
                    PRIMARY KEY (sku, location),
                    CHECK (on_hand - held - backordered >= -backorder_limit)
                )
                """
            )
            try transaction.run(
                """
                CREATE TABLE stock_holds (
                    name \(sql: text) NOT NULL PRIMARY KEY,
                    state text NOT NULL,
                    request text NOT NULL,
                    lines text NOT NULL,
                    shortfalls text NOT NULL,
                    backordered \(sql: integer) NOT NULL,
                    key_ms \(sql: integer) NOT NULL,
                    created_ms \(sql: integer) NOT NULL,
                    expires_ms \(sql: integer) NOT NULL,
                    ended_ms \(sql: integer)
                )
                """
            )
            try transaction.run("CREATE INDEX stock_holds_by_expiry ON stock_holds (expires_ms) WHERE state = 'active'")
            try transaction.run("CREATE INDEX stock_holds_by_end ON stock_holds (ended_ms) WHERE ended_ms IS NOT NULL")
            try transaction.run(
                "CREATE INDEX stock_holds_backordered ON stock_holds (created_ms) WHERE backordered > 0"
            )
            // This table records deliveries, adjustments and returns, so that each is applied only once.
            try transaction.run(
                """
                CREATE TABLE stock_requests (
                    name \(sql: text) NOT NULL PRIMARY KEY, request text NOT NULL, key_ms \(sql: integer) NOT NULL
                )
                """
            )
            // A movement is identified by the version that its level has afterwards.
            try transaction.run(
                """
                CREATE TABLE stock_movements (
                    sku \(sql: text) NOT NULL,
                    location \(sql: text) NOT NULL,
                    version \(sql: integer) NOT NULL,
                    kind text NOT NULL,
                    quantity \(sql: integer) NOT NULL,
                    cause text NOT NULL,
                    note text,
                    moved_ms \(sql: integer) NOT NULL,
                    PRIMARY KEY (sku, location, version)
                )
                """
            )
            // The single row holds the retention cutoff. Older keys are refused, because they may have been purged.
            try transaction.run("CREATE TABLE stock_memory (oldest_key_ms \(sql: integer) NOT NULL)")
            try transaction.run("INSERT INTO stock_memory (oldest_key_ms) VALUES (0)")
            // A room stores each process's latest report number as JSON. Its buyers are ordered by `place`.
            try transaction.run(
                "CREATE TABLE stock_rooms (name \(sql: text) NOT NULL PRIMARY KEY, reports text NOT NULL)"
            )
            try transaction.run(
                """
                CREATE TABLE stock_room_buyers (
                    room \(sql: text) NOT NULL,
                    place \(sql: integer) NOT NULL,
                    process \(sql: text) NOT NULL,
                    buyer \(sql: integer) NOT NULL,
                    PRIMARY KEY (room, place)
                )
                """
            )
        }
    ]

    /// Moves the progress of imports to a table of its own, and stores the retention of keys for the command.
    static let importsMigration: Migration = Migration { transaction in
        let text: SQL = transaction.dialect.textType
        let integer: SQL = transaction.dialect.integerType
        // A row is a committed batch, and has the name IMPORT/FIRST_ROW.
        let statements: [SQL] = [
            """
            CREATE TABLE stock_imports (
                name \(sql: text) NOT NULL PRIMARY KEY,
                digest \(sql: text) NOT NULL,
                applied_ms \(sql: integer) NOT NULL,
                key_ms \(sql: integer) NOT NULL
            )
            """,
            """
            INSERT INTO stock_imports (name, digest, applied_ms, key_ms)
            SELECT name, replace(replace(request, 'import ', ''), ' sorted', ''), key_ms, key_ms
            FROM stock_requests WHERE request LIKE 'import %'
            """,
            "DELETE FROM stock_requests WHERE request LIKE 'import %'",
            "ALTER TABLE stock_memory ADD COLUMN key_life_ms \(sql: integer)",
            // The age of the cutoff is at least the retention of the service that set it.
            "UPDATE stock_memory SET key_life_ms = \(sql: transaction.dialect.clock) - oldest_key_ms WHERE oldest_key_ms > 0",
        ]
        for statement in statements { try transaction.run(statement) }
        if transaction.dialect == .postgreSQL { try transaction.run(grantsForImports) }
    }

    /// Gives the users that could import before the migration their privileges on the new table.
    private static let grantsForImports: SQL = """
        DO $$ DECLARE granted record; BEGIN
            FOR granted IN SELECT grantee, privilege_type FROM pg_class, aclexplode(relacl) WHERE oid = 'stock_holds'::regclass LOOP
                EXECUTE format('GRANT %s ON stock_imports TO %s', granted.privilege_type,
                    CASE granted.grantee WHEN 0 THEN 'PUBLIC' ELSE granted.grantee::regrole::text END);
            END LOOP;
        END $$
        """
}
