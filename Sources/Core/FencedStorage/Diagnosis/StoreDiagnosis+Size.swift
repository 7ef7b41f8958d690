// SPDX-License-Identifier: Apache-2.0

import RedisTransport

extension StoreDiagnosis {
    /// Reports the rows of the tables that this user may read, the largest first, or the memory of a Redis server.
    package static func size(of connection: StoreConnection, schemas: [Schema]) async throws -> Finding {
        switch connection {
        case .sql(let database):
            var counts: [(table: String, rows: Int)] = []
            for table in schemas.flatMap(\.tables).map(\.name) + ["fencing_tokens"] {
                let rows: Int = try await database.read { try rowCount(of: table, in: $0) }
                if rows > 0 { counts.append((table, rows)) }
            }
            let list: [String] = counts.sorted { ($1.rows, $0.table) < ($0.rows, $1.table) }.map { "\($0) \($1)" }
            return .pass(.size, list.isEmpty ? "no rows" : "rows: " + list.joined(separator: ", "))
        case .redis(let server, _):
            let text: String = try await server.sendCommand(["INFO"], isRead: true).text ?? ""
            let keys: Int = text.matches(of: /:keys=(\d+)/).reduce(0) { $0 + (Int($1.1) ?? 0) }
            let memory: String? = text.firstMatch(of: /used_memory_human:([\w.]+)/).map { " in \($0.1)" }
            return .pass(.size, "\(keys) keys\(memory ?? "") on the server")
        }
    }

    /// Counts the rows of a table; from a million on, PostgreSQL's estimate is used, because counting reads them all.
    private static func rowCount(of table: String, in transaction: any SQLTransaction) throws -> Int {
        let lookUp: SQL =
            transaction.dialect == .sqlite
            ? "SELECT 0 AS estimate FROM sqlite_master WHERE name = \(table)"
            : """
            SELECT CAST(reltuples AS bigint) AS estimate FROM pg_class
            WHERE oid = to_regclass(\(table)) AND has_table_privilege(oid, 'SELECT')
            """
        guard let estimate: Int = try transaction.row(lookUp)?.get("estimate") else { return 0 }
        if estimate >= 1_000_000 { return estimate }
        return try transaction.row("SELECT count(*) AS total FROM \(identifier: table)")?.get("total") ?? 0
    }
}
