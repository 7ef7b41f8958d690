// SPDX-License-Identifier: Apache-2.0

extension SQLDatabase {
    /// Runs statements as one transaction, and returns the rows of each; PostgreSQL gets them in one round trip.
    package func pipeline(_ statements: [SQL], _ access: SQLAccess = .writing) async throws -> [[SQLRow]] {
        #if PostgreSQL
            if let pool = (self as? PostgreSQLDatabase)?.connections {
                let connection: PostgreSQLConnection = try await pool.take()
                defer { pool.giveBack(connection) }
                return try await connection.run(statements, access)
            }
        #endif
        return try await transaction(access, by: nil) { try $0.rows(ofEach: statements) }
    }
}

extension SQLTransaction {
    package func rows(ofEach statements: [SQL]) throws -> [[SQLRow]] { try statements.map { try rows($0) } }
}
