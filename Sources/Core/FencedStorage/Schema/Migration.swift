// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// One step that upgrades the tables of a component to their next version.
public struct Migration: Sendable {
    let body: @Sendable (any SQLTransaction) throws -> Void

    /// Creates a migration.
    ///
    /// - Parameter body: The statements that change the tables. They are applied atomically in both SQLite and
    ///   PostgreSQL.
    public init(_ body: @escaping @Sendable (any SQLTransaction) throws -> Void) {
        self.body = body
    }
}

extension SQLDatabase {
    /// Runs the pending migrations of a component in order, in one transaction.
    ///
    /// The version is the number of migrations that have run, so never edit a released migration; append a new one.
    /// Each runs once, even if several processes migrate concurrently.
    ///
    /// - Parameters:
    ///   - component: The component's name in the `schema_versions` table.
    ///   - migrations: All migrations, starting with the first.
    /// - Throws: ``StorageError``, with `newerSchema` if the tables are newer than the list; a migration's error. In
    ///   both cases nothing has changed.
    public func migrate(_ component: String, _ migrations: [Migration]) async throws {
        try await migrate(Schema(component, applicationMigrations: migrations))
    }

    /// Applies the pending migrations.
    package func migrate(_ schema: Schema) async throws {
        let name: String? = configuredSchema
        // Check with a read first, so that up-to-date tables need no write privilege.
        let state: SchemaState = try await state(of: schema)
        try schema.requireSupportedVersion(state)
        guard schema.isPending(state) else { return }
        let remedy: String =
            "the tables of \(schema.component) need a migration; run `redlock store migrate` as their owner"
        guard runsMigrations || state.version == nil else { throw StorageError(.refused, cause: .setup, remedy) }
        do {
            // Another process may be creating the version table.
            try await Retry(.system, for: .seconds(1)).run(if: { $0.code == .conflict || $0.isConcurrentTableCreation })
            {
                try await write { try schema.apply(SchemaCatalog($0, schema: name), in: $0) }
            }
        } catch let error as StorageError where error.cause == .permission {
            throw StorageError(
                error.code,
                cause: error.cause,
                sqlState: error.sqlState,
                "\(remedy): \(error.message)"
            )
        }
    }

    /// Whether the module has tables; false also if this user cannot read their version.
    package func hasTables(of schema: Schema) async throws -> Bool {
        try await state(of: schema).version != nil
    }

    /// Whether the default token table exists and has a row.
    package func hasTokens() async throws -> Bool {
        try await read {
            try SchemaCatalog($0, schema: nil).hasTable("fencing_tokens")
                && $0.row("SELECT 1 FROM fencing_tokens LIMIT 1") != nil
        }
    }

    package func state(of schema: Schema) async throws -> SchemaState {
        try await read { try SchemaCatalog($0, schema: nil).state(of: schema) }
    }

    var configuredSchema: String? {
        #if PostgreSQL
            (self as? PostgreSQLDatabase)?.connections.configuration.schema
        #else
            nil
        #endif
    }

    /// Whether existing tables may be migrated; false for a database that a read-only command may have opened.
    private var runsMigrations: Bool {
        #if PostgreSQL
            if let database = self as? PostgreSQLDatabase { return database.mayMigrate }
        #endif
        #if SQLite
            if let database = self as? SQLiteDatabase { return database.mayMigrate }
        #endif
        return true
    }
}
