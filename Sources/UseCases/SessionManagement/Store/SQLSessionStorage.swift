// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// Sessions in a database with SQL.
struct SQLSessionStorage: SessionStorage {
    let database: any SQLDatabase

    /// Sessions whose tables are made if they are not there.
    init(_ database: any SQLDatabase) async throws {
        self.database = database
        try await database.migrate(SessionStore.schema)
    }

    // MARK: Reading

    func read(_ digest: SessionDigest) async throws -> SessionSnapshot {
        let row = try await readRow(
            """
            SELECT clock.now, \(sql: Self.columns)
            FROM (SELECT \(sql: database.dialect.clock) AS now) AS clock
            LEFT JOIN sessions ON sessions.digest = \(digest.text)
            LEFT JOIN session_revocations AS revocation ON revocation.user_name = sessions.user_name
            """
        )
        return try Self.snapshot(of: digest, row)
    }

    func readRevocation(of user: String) async throws -> (now: UnixTime, revocation: SessionRevocation?) {
        let row = try await readRow(
            """
            SELECT clock.now, \(sql: Self.columnsOfRevocation)
            FROM (SELECT \(sql: database.dialect.clock) AS now) AS clock
            LEFT JOIN session_revocations AS revocation ON revocation.user_name = \(user)
            """
        )
        return (try row.get("now"), try Self.revocation(row))
    }

    /// Of SQLite as a reader, which waits for no writer, and of PostgreSQL without a transaction around it.
    private func readRow(_ question: SQL) async throws -> SQLRow {
        let rows: [SQLRow]
        do {
            rows =
                database.dialect == .sqlite
                ? try await database.read { try $0.rows(question) } : try await database.run(question)
        } catch let error as StorageError where error.code == .outcomeUnknown {
            throw StorageError(.unreachable, error.message)
        }
        guard let row = rows.first else { throw StorageError(.unexpectedValue, "the database did not report its time") }
        return row
    }

    func sessions(of user: String) async throws -> [SessionSnapshot] {
        try await sessions(where: "sessions.user_name = \(user)")
    }

    func sessions(withPrefix prefix: String, after cursor: String?) async throws -> SessionPage {
        let (start, limit): (SQL, Int) = (cursor.map { "> \($0)" } ?? ">= \(prefix)", 1_000)
        // Digests have hexadecimal digits, all of which stand before g.
        let page: [SessionSnapshot] = try await sessions(
            where:
                "sessions.digest \(sql: start) AND sessions.digest < \(prefix + "g") ORDER BY sessions.digest LIMIT \(limit)"
        )
        return (page, page.count < limit ? nil : page.last?.digest.text)
    }

    private func sessions(where condition: SQL) async throws -> [SessionSnapshot] {
        let clock = database.dialect.clock
        return try await database.read { transaction in
            let rows = try transaction.rows(
                """
                SELECT \(sql: clock) AS now, sessions.digest, \(sql: Self.columns) FROM sessions
                LEFT JOIN session_revocations AS revocation ON revocation.user_name = sessions.user_name
                WHERE \(sql: condition)
                """
            )
            return try rows.map { try Self.snapshot(of: SessionDigest(text: $0.get("digest")), $0) }
        }
    }

    private static let columns: SQL = "sessions.record, \(sql: columnsOfRevocation)"
    private static let columnsOfRevocation: SQL = "revocation.identifier, revocation.revoked_ms, revocation.exception"

    private static func snapshot(of digest: SessionDigest, _ row: SQLRow) throws -> SessionSnapshot {
        let record = try row.get("record", as: String?.self).map { text throws(StorageError) in
            try SessionRecord(text: text)
        }
        return SessionSnapshot(digest: digest, now: try row.get("now"), record: record, revocation: try revocation(row))
    }

    private static func revocation(_ row: SQLRow) throws -> SessionRevocation? {
        guard let time = try row.get("revoked_ms", as: UnixTime?.self) else { return nil }
        return SessionRevocation(identifier: try row.get("identifier"), time: time, exception: try row.get("exception"))
    }

    // MARK: Writing

    func writeIfUnchanged(_ writes: [SessionWrite]) async throws -> Bool {
        let statements = try writes.map(Self.statement)
        // A single statement needs no transaction around it, which would be three more questions to a server.
        if statements.count == 1 { return try await !database.run(statements[0]).isEmpty }
        do {
            try await database.write { transaction in
                for statement in statements {
                    guard try transaction.row(statement) != nil else { throw Outdated() }
                }
            }
            return true
        } catch is Outdated {
            return false
        }
    }

    func awaitStandbys() async throws {
        if database.dialect == .postgreSQL { try await database.write { _ in } }
    }

    /// A session is not as it was read: nothing of the transaction stays.
    private struct Outdated: Error {}

    /// Answers one row if the session is as it was read.
    private static func statement(for write: SessionWrite) throws -> SQL {
        let (former, record) = (write.former, write.record)
        let isNotRevoked: SQL = """
            coalesce((SELECT identifier FROM session_revocations WHERE user_name = \(record.user)), '')
                = \(former.revocation?.identifier ?? "")
            """
        guard let formerRecord = former.record else {
            return """
                INSERT INTO sessions (digest, version, user_name, record, delete_after_ms)
                SELECT \(former.digest.text), \(record.version), \(record.user), \(record.text),
                    CAST(\(record.deletionTime) AS bigint)
                WHERE \(sql: isNotRevoked)
                ON CONFLICT (digest) DO NOTHING RETURNING digest
                """
        }
        return """
            UPDATE sessions SET version = \(record.version), user_name = \(record.user), record = \(record.text),
                delete_after_ms = \(record.deletionTime)
            WHERE digest = \(former.digest.text) AND version = \(formerRecord.version) AND \(sql: isNotRevoked)
            RETURNING digest
            """
    }

    func revoke(
        _ user: String,
        as identifier: String,
        except lockIdentifier: String?,
        after former: SessionRevocation?
    ) async throws -> Bool {
        let clock = database.dialect.clock
        let statement: SQL
        if let former {
            statement = """
                UPDATE session_revocations
                SET identifier = \(identifier), revoked_ms = \(sql: clock), exception = \(lockIdentifier)
                WHERE user_name = \(user) AND identifier = \(former.identifier) RETURNING user_name
                """
        } else {
            statement = """
                INSERT INTO session_revocations (user_name, identifier, revoked_ms, exception)
                VALUES (\(user), \(identifier), \(sql: clock), \(lockIdentifier))
                ON CONFLICT (user_name) DO NOTHING RETURNING user_name
                """
        }
        return try await !database.run(statement).isEmpty
    }

    func purge() async throws {
        let clock = database.dialect.clock
        try await database.write { transaction in
            // A bounded number of rows: a request waits for it, and so does all else that runs in SQLite.
            try transaction.run(
                """
                DELETE FROM sessions WHERE digest IN (
                    SELECT digest FROM sessions WHERE delete_after_ms < \(sql: clock) ORDER BY delete_after_ms LIMIT 1000
                )
                """
            )
            // A revocation outlasts its sessions: if the clock is ahead now and is set right later, they would be live again.
            let isOld: SQL = """
                revoked_ms < \(sql: clock) - \(SessionRevocation.life.milliseconds) AND NOT EXISTS (
                    SELECT 1 FROM sessions WHERE user_name = session_revocations.user_name AND delete_after_ms < \(sql: clock)
                )
                """
            // The condition stands twice: a revocation that is renewed meanwhile must stay.
            try transaction.run(
                """
                DELETE FROM session_revocations WHERE \(sql: isOld) AND user_name IN (
                    SELECT user_name FROM session_revocations WHERE \(sql: isOld) LIMIT 1000
                )
                """
            )
        }
    }

    // MARK: Tables

    /// Times are milliseconds since 1970, by the clock of the database.
    static let migrations = [
        Migration { transaction in
            let (text, integer) = (transaction.dialect.textType, transaction.dialect.integerType)
            try transaction.run(
                """
                CREATE TABLE sessions (
                    digest \(sql: text) NOT NULL PRIMARY KEY,
                    version text NOT NULL,
                    user_name \(sql: text),
                    record text NOT NULL,
                    delete_after_ms \(sql: integer) NOT NULL
                )
                """
            )
            try transaction.run("CREATE INDEX sessions_by_user ON sessions (user_name) WHERE user_name IS NOT NULL")
            try transaction.run("CREATE INDEX sessions_by_end ON sessions (delete_after_ms)")
            // The last sign-out everywhere of each user.
            try transaction.run(
                """
                CREATE TABLE session_revocations (
                    user_name \(sql: text) NOT NULL PRIMARY KEY,
                    identifier text NOT NULL,
                    revoked_ms \(sql: integer) NOT NULL,
                    exception text
                )
                """
            )
        }
    ]
}
