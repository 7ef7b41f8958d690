// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import Redlock
import TaskScheduling

/// The pending migrations of one store.
package struct StoreMigration: Sendable {
    private let url: StoreURL
    private var modules: [StoreContents]
    /// The SQL of the migrations, or nil if the tables were already up to date.
    package private(set) var script: String?
    /// Whether the ledger has tasks in an earlier format, which SQL alone cannot convert.
    private var hasOutdatedTasks: Bool = false
    private var isApplied: Bool = false

    private var isNeeded: Bool { script != nil || hasOutdatedTasks }
    package var isPending: Bool { isNeeded && !isApplied }

    /// Plans the migrations without writing to the store.
    ///
    /// An empty `modules` selects the modules that the store already has, or all modules if it has none.
    package init(of modules: [StoreContents], in url: StoreURL) async throws {
        self.url = url
        self.modules = modules
        try await url.withErrorContext {
            let connection: StoreConnection = try await Self.inspect(url)
            for module in StoreContents.allCases where modules.isEmpty {
                if try await connection.hasAccessible(module) { self.modules.append(module) }
            }
            if case .sql(let database) = connection {
                if self.modules.isEmpty { self.modules = StoreContents.allCases }
                script = try await database.migrationScript(for: self.modules.map(\.schema))
            }
            guard script == nil, self.modules.contains(.ledger), try await connection.has(.ledger) else { return }
            hasOutdatedTasks = try await !connection.ledger().outdatedSchedulers().isEmpty
        }
    }

    private static func inspect(_ url: StoreURL) async throws -> StoreConnection {
        #if SQLite
            // Plan against an empty database if the file does not exist.
            if let file = url.file, access(file, F_OK) != 0 {
                return .sql(try await SQLiteDatabase(existing: ":memory:"))
            }
        #endif
        return try await url.connect()
    }

    package mutating func apply() async throws {
        try await url.withErrorContext { [self] in
            guard isPending else { return }
            let connection: StoreConnection = try await url.connect(isNew: true)
            if case .sql(let database) = connection {
                for module in modules { try await Self.migrate(module.schema, in: database) }
            }
            guard modules.contains(.ledger) else { return }
            let ledger: ScheduleLedger = try await connection.ledger()
            for scheduler in try await ledger.outdatedSchedulers() {
                // A worker that has just been killed counts as alive for 15 s.
                try await Retry(.system, for: .seconds(20)).run { try await ledger.upgrade(scheduler) }
            }
        }
        isApplied = true
    }

    /// Migrates a module; if its tables are locked, the error names the sessions that hold them.
    private static func migrate(_ schema: Schema, in database: any SQLDatabase) async throws {
        do {
            try await database.migrate(schema)
        } catch let error as StorageError
            where [.conflict, .timedOut].contains(error.code) && database.dialect == .postgreSQL
        {
            let isOurs: SQL = try database.dialect.isOne("relname", of: schema.tables.map(\.name) + ["schema_versions"])
            let query: SQL = """
                SELECT DISTINCT concat_ws(' ', 'process', a.pid, 'of', usename, nullif(application_name, ''), host(client_addr)) AS client
                FROM pg_locks l JOIN pg_class c ON c.oid = relation JOIN pg_stat_activity a ON a.pid = l.pid
                WHERE granted AND a.pid <> pg_backend_pid() AND datname = current_database() AND \(sql: isOurs) LIMIT 10
                """
            let clients: [String] = try await database.read { try $0.rows(query).map { try $0.get("client") } }
            guard !clients.isEmpty else { throw error }
            throw CommandFailure(
                exitCode: ExitStatus.unavailable,
                code: "storeUnavailable",
                "the tables of \(schema.component) are in use; end the transaction of \(clients.joined(separator: ", ")), and repeat the command"
            )
        }
    }

    package var summary: String {
        let state: String = !isNeeded ? "up to date" : isApplied ? "migrated" : "migrations pending"
        let names: String = modules.isEmpty ? "no tables" : modules.map(\.rawValue).joined(separator: ", ")
        return Reporter.sanitized("\(url): \(state) (\(names))")
    }

    package var json: JSONObject {
        [
            "store": url.description,
            "modules": modules.map { $0.rawValue },
            "pending": isPending,
            "sql": script,
        ]
    }
}
