// SPDX-License-Identifier: Apache-2.0

/// The tables of a module, and the migrations that create them.
package struct Schema: Sendable {
    /// The module's name in `schema_versions`.
    package let component: String
    private let migrations: [Migration]
    /// The module's tables, each with the privileges that a service needs in addition to SELECT.
    package private(set) var tables: [(name: String, privileges: [String])] = []
    /// The tables that only an occasional task uses, so that a service works without privileges on them.
    private(set) var optionalTables: Set<String> = []

    package var version: Int { migrations.count }
    /// The name of the separate row in which releases up to 0.4.0 recorded the second migration.
    var legacyAdditionsComponent: String { component + "+additions" }

    /// - Parameter privileges: The write privileges of those tables that do not need all of INSERT, UPDATE and DELETE.
    package init(
        _ component: String,
        _ migrations: [Migration],
        privileges: [String: [String]] = [:],
        optionalTables: Set<String> = []
    ) {
        self.init(component, applicationMigrations: migrations)
        self.optionalTables = optionalTables
        let script: SQLScript = SQLScript(.postgreSQL)
        // Errors can be ignored, because recording a module's migration cannot fail.
        for migration in migrations { try? migration.body(script) }
        tables = script.createdTables.map { ($0, privileges[$0] ?? ["INSERT", "UPDATE", "DELETE"]) }
    }

    /// Creates a schema without a table list, because an application's migrations may run queries and cannot be
    /// recorded.
    init(_ component: String, applicationMigrations: [Migration]) {
        self.component = component
        migrations = applicationMigrations
    }

    package func isPending(_ state: SchemaState) -> Bool { state.version != version }

    func requireSupportedVersion(_ state: SchemaState) throws(StorageError) {
        guard let found = state.version, found > version else { return }
        throw StorageError(
            .newerSchema,
            "the tables of \(component) have version \(found), and this code knows \(version): update it, or give it another database"
        )
    }

    /// Runs the pending migrations in the catalog's transaction, or records them in a script.
    func apply(_ catalog: SchemaCatalog, in target: any SQLTransaction) throws {
        let versions: SQL = try catalog.state(of: self).table ?? catalog.createVersionTable(in: target)
        // The upsert locks the row, so a concurrent migration waits here and then finds nothing pending.
        try target.run(
            "INSERT INTO \(sql: versions) (component, version) VALUES (\(component), 0) ON CONFLICT (component) DO UPDATE SET component = excluded.component"
        )
        let state: SchemaState = try catalog.state(of: self)
        try requireSupportedVersion(state)
        if state.version ?? 0 == 0 { try catalog.requireNoConflict(with: self) }
        guard isPending(state) else { return }
        for step in migrations.dropFirst(state.version ?? 0) { try step.body(target) }
        try target.run("UPDATE \(sql: versions) SET version = \(version) WHERE component = \(component)")
        try target.run("DELETE FROM \(sql: versions) WHERE component = \(legacyAdditionsComponent)")
    }
}

/// The migration state of a module in a database.
package struct SchemaState: Sendable {
    /// The number of applied migrations, or nil if the module has no tables in the database.
    package var version: Int?
    /// The name of the version table that contains the module's row.
    var table: SQL?
}

extension Migration {
    /// Adds the primary key that logical replication needs, unless an administrator has added one.
    package static func primaryKey(_ column: SQL, of table: SQL) -> Migration {
        Migration { transaction in
            guard transaction.dialect == .postgreSQL else { return }
            try transaction.run(
                """
                DO $$ BEGIN
                    IF NOT EXISTS (SELECT FROM pg_index WHERE indrelid = to_regclass('\(sql: table)') AND indisprimary) THEN
                        SET LOCAL lock_timeout = '2s';
                        ALTER TABLE \(sql: table) ADD PRIMARY KEY (\(sql: column));
                    END IF;
                END $$
                """
            )
        }
    }
}
