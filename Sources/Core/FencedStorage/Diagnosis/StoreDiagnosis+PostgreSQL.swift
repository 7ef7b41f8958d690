// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The checks of a PostgreSQL server.
///
/// See https://www.postgresql.org/docs/current/non-durability.html and
/// https://www.postgresql.org/docs/current/warm-standby.html.
extension StoreDiagnosis {
    /// The settings and state that a server reports to this user's sessions.
    package struct PostgreSQLFacts: Sendable {
        /// The names of the durability settings that are off.
        var settingsOff: [String] = []
        var unloggedTableCount = 0
        var isStandby = false
        package var isReadOnly = false
        var standbyCount = 0
        var waitsForStandby = false
        /// The number of required synchronous standbys that are disconnected or lagging.
        var missingStandbyCount: Int = 0
        /// Whether this user cannot see which standbys are synchronous.
        var isStandbyStateHidden: Bool = false
        /// Whether `default_transaction_read_only` is on in this session.
        var isReadOnlyByDefault: Bool = false
        /// Whether `default_transaction_read_only` is on for every role that can write.
        var isReadOnlyForAllWriters: Bool = false
        /// Tables on which another session holds or awaits a lock that blocks writes.
        var lockedTables: String?
        /// The privileges that the user lacks in modules to which it has partial write access.
        var missingPrivileges: [String] = []
        var readOnlyModules: [String] = []
    }

    mutating func examine(server database: any SQLDatabase, schemas: [(String, Schema)]) async throws {
        let tables: Set<String> = Set(schemas.filter { contents.contains($0.0) }.flatMap(\.1.tables).map(\.name))
        let row = try await database.read {
            let isOurs: SQL = try $0.dialect.isOne("relname", of: tables.union(["fencing_tokens"]))
            return try $0.row(
                """
                SELECT current_setting('server_version') AS version, current_setting('fsync') AS fsync,
                    current_setting('synchronous_commit') AS synchronous_commit,
                    current_setting('full_page_writes') AS full_page_writes,
                    current_setting('default_transaction_read_only') AS read_only,
                    current_setting('synchronous_standby_names') AS awaited,
                    CAST(coalesce(has_table_privilege(to_regclass('schema_versions'), 'SELECT'), true) AS text) AS may_read,
                    CAST(coalesce(has_table_privilege(to_regclass('fencing_tokens'), 'UPDATE'), true) AS text) AS may_write,
                    CAST(pg_is_in_recovery() AS text) AS standby,
                    (SELECT count(*) FROM pg_stat_replication) AS standbys,
                    \(sql: Self.synchronousStandbyCount) AS synchronous,
                    (SELECT string_agg(application_name, ',') FROM pg_stat_replication WHERE sync_state IS NULL) AS hidden,
                    CAST(\(sql: Self.isReadOnlyByDefault(forWritersOf: isOurs)) AS text) AS frozen,
                    (SELECT string_agg(DISTINCT relname, ', ') FROM pg_locks
                        LEFT JOIN pg_index ON indexrelid = relation AND mode = 'AccessExclusiveLock'
                        JOIN pg_class c ON c.oid = coalesce(indrelid, relation)
                        WHERE database = \(sql: Self.databaseID) AND pg_table_is_visible(c.oid)
                            AND mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
                            AND locktype = 'relation' AND \(sql: isOurs)) AS locked,
                    (SELECT min(nspname) FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
                        WHERE relname = 'schema_versions' AND NOT has_schema_privilege(n.oid, 'USAGE')
                            AND nspname = ANY (string_to_array(translate(current_setting('search_path'), '" ', ''), ','))) AS unusable,
                    (SELECT sum(numbackends) FROM pg_stat_database) AS clients, current_setting('max_connections') AS slots,
                    (SELECT count(*) FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r'
                        AND relname ~ '^(schedule_|pool|saga|stock_|session|fencing_tokens)') AS unlogged
                """
            )
        }
        guard let row else { throw StorageError(.unexpectedValue, "the database did not report its settings") }
        func text(_ name: String) throws -> String { try row.get(name) }
        server = "PostgreSQL \(try text("version").prefix { $0 != " " })"
        let commit = try text("synchronous_commit")
        var facts = PostgreSQLFacts(
            settingsOff: try ["fsync", "synchronous_commit", "full_page_writes"].filter { try text($0) == "off" },
            unloggedTableCount: try row.get("unlogged"),
            isStandby: try text("standby") == "true",
            isReadOnly: try text("may_write") == "false",
            standbyCount: try row.get("standbys"),
            waitsForStandby: try !text("awaited").isEmpty && commit != "off" && commit != "local"
        )
        if facts.waitsForStandby, !facts.isStandby {
            let missing: Int = try Self.requiredStandbyCount(text("awaited")) - row.get("synchronous")
            let candidates: Int = try Self.count(of: row.get("hidden"), listedIn: text("awaited"))
            facts.missingStandbyCount = max(0, missing - candidates)
            facts.isStandbyStateHidden = missing > 0
        }
        facts.isReadOnlyByDefault = try text("read_only") == "on"
        facts.isReadOnlyForAllWriters = try text("frozen") == "true"
        facts.lockedTables = try row.get("locked")
        try await Self.examinePrivileges(for: schemas, in: database, &facts)
        findings = Self.findings(facts)
        if contents.isEmpty, let schema = try row.get("unusable", as: String?.self) {
            findings.append(
                .fail(.schemas, "this user may not use the schema \(schema)", "grant it USAGE on the schema")
            )
        } else if contents.isEmpty, try text("may_read") == "false" {
            findings.append(.fail(.schemas, "this user may not read the tables", "grant it SELECT on them"))
        }
        findings.append(try await Self.clock { try await database.read { try $0.clockMilliseconds() } })
        #if PostgreSQL
            guard let connections = (database as? PostgreSQLDatabase)?.connections else { return }
            let connection: PostgreSQLConnection = try await connections.take()
            defer { connections.giveBack(connection) }
            let route: String = connection.isPooled ? "through a pooler, so changes are polled" : "direct"
            let usage: String = "\(route); \(try row.get("clients") as Int) of \(try text("slots")) in use"
            findings.append(
                connection.isServerCrowded
                    ? .unknown(.connections, usage, "raise max_connections, or add a pooler")
                    : .pass(.connections, usage)
            )
        #endif
    }

    private static let databaseID: SQL = "(SELECT oid FROM pg_database WHERE datname = current_database())"

    /// A subquery that counts the synchronous standbys that confirm commits in time.
    ///
    /// An unresponsive standby reports no lag, so the time of its last reply is checked too.
    private static let synchronousStandbyCount: SQL = """
        (SELECT count(*) FROM pg_stat_replication
            JOIN LATERAL (VALUES ('remote_write', write_lsn, write_lag), ('on', flush_lsn, flush_lag),
                ('remote_apply', replay_lsn, replay_lag)) AS stages (stage, confirmed, delay)
                ON stage = current_setting('synchronous_commit')
            WHERE sync_state IN ('sync', 'quorum') AND (coalesce(confirmed, '0/0') < sent_lsn
                AND (delay > interval '5 seconds' OR now() - reply_time > interval '30 seconds')) IS NOT TRUE)
        """

    /// Returns a condition that is true if every role that owns or may write the tables is read-only by default.
    ///
    /// It reads the catalog, because `ALTER DATABASE` does not affect this session. If this session's URL overrides the
    /// default, the services are assumed to use the same URL.
    private static func isReadOnlyByDefault(forWritersOf tables: SQL) -> SQL {
        """
        (SELECT bool_and(coalesce(
                (SELECT CAST(split_part(entry, '=', 2) AS boolean) FROM pg_db_role_setting, unnest(setconfig) AS entry
                    WHERE setdatabase IN (0, \(sql: databaseID)) AND setrole IN (0, writer) AND starts_with(entry, name || '=')
                    ORDER BY setrole DESC, setdatabase DESC LIMIT 1),
                setting = 'on' AND source IN ('configuration file', 'command line')))
            FROM pg_settings, unnest(coalesce(
                (SELECT array_agg(DISTINCT r.oid) FROM pg_roles r, pg_class c
                    WHERE rolcanlogin AND \(sql: tables) AND pg_table_is_visible(c.oid)
                        AND (relowner = r.oid OR (NOT rolsuper OR rolname = session_user)
                            AND (has_table_privilege(r.oid, c.oid, 'UPDATE') OR EXISTS (
                                SELECT FROM aclexplode(coalesce(relacl, acldefault('r', relowner)))
                                WHERE privilege_type = 'UPDATE' AND pg_has_role(r.oid, grantee, 'MEMBER'))))),
                '{0}')) AS writer
            WHERE name = 'default_transaction_read_only' AND (setting, source) <> ('off', 'client')) IS TRUE
        """
    }

    /// Counts the comma-separated standby names that `synchronous_standby_names` matches.
    ///
    /// Any user can see the names of standbys, even without the privilege to see their state.
    static func count(of standbys: String?, listedIn setting: String) -> Int {
        let listed: [Substring] = setting.lowercased().matches(of: #/"([^"]*)"|[^\s,()]+/#).map { $0.1 ?? $0.0 }
        return (standbys?.lowercased().split(separator: ",", omittingEmptySubsequences: false) ?? []).count {
            listed.contains("*") || listed.contains($0)
        }
    }

    /// Parses `synchronous_standby_names`: `a, b`, `2 (a, b)`, `FIRST 2 (a, b)` or `ANY 2 (a, b)`.
    static func requiredStandbyCount(_ setting: String) -> Int {
        setting.prefixMatch(of: #/(?i)\s*(?:first|any)?\s*(\d+)\s*\(/#).flatMap { Int($0.1) } ?? 1
    }

    private static func examinePrivileges(
        for schemas: [(String, Schema)],
        in database: any SQLDatabase,
        _ facts: inout PostgreSQLFacts
    ) async throws {
        var moduleCount: Int = 0
        for (name, schema) in schemas where try await database.hasTables(of: schema) {
            let (canWrite, missing): (Bool, [String]) = try await database.read { transaction in
                var canWrite: Bool = false
                var missing: [String] = []
                for table in schema.tables where !schema.optionalTables.contains(table.name) {
                    for privilege in ["SELECT"] + table.privileges {
                        // The result is NULL for a table that a pending migration has yet to create.
                        let granted: SQLValue? = try transaction.row(
                            "SELECT has_table_privilege(to_regclass(\(table.name)), \(privilege))"
                        )?.values.first
                        if granted == false.sqlValue { missing.append("\(privilege) ON \(table.name)") }
                        if granted == true.sqlValue, privilege != "SELECT" { canWrite = true }
                    }
                }
                return (canWrite, missing)
            }
            if canWrite { facts.missingPrivileges += missing } else { facts.readOnlyModules.append(name) }
            moduleCount += 1
            facts.isReadOnly = facts.readOnlyModules.count == moduleCount
        }
    }

    package static func findings(_ facts: PostgreSQLFacts) -> [Finding] {
        [durability(facts), primary(facts), failover(facts)]
    }

    private static func durability(_ facts: PostgreSQLFacts) -> Finding {
        guard facts.settingsOff.isEmpty else {
            let names = facts.settingsOff.joined(separator: " and ")
            return .fail(.durability, "with \(names) off, a crash can lose acknowledged commits", "set \(names) = on")
        }
        guard facts.unloggedTableCount == 0 else {
            return .fail(.durability, "tables are unlogged, so that a crash empties them", "ALTER TABLE … SET LOGGED")
        }
        return .pass(.durability, "fsync, synchronous_commit and full_page_writes are on")
    }

    private static func primary(_ facts: PostgreSQLFacts) -> Finding {
        if facts.isStandby { return .fail(.primary, "it is a standby", "give the address of the primary") }
        if let tables = facts.lockedTables {
            return .fail(.primary, "another session blocks writes to \(tables)", "end its transaction; see pg_locks")
        }
        let frozen: String = "default_transaction_read_only is on, so writes are refused"
        if facts.isReadOnlyForAllWriters { return .fail(.primary, frozen, "turn it off for the services' roles") }
        if facts.isReadOnlyByDefault, !facts.isReadOnly {
            return .unknown(.primary, frozen, "that is enough for monitoring; turn it off for services")
        }
        guard facts.missingPrivileges.isEmpty else {
            return .fail(
                .primary,
                "this user lacks \(facts.missingPrivileges.joined(separator: ", "))",
                "grant these privileges"
            )
        }
        guard facts.isReadOnly else {
            let others: String = facts.readOnlyModules.joined(separator: ", ")
            return .pass(.primary, "it is the primary" + (others.isEmpty ? "" : "; this user cannot write \(others)"))
        }
        return readOnlyUserFinding
    }

    private static func failover(_ facts: PostgreSQLFacts) -> Finding {
        if facts.missingStandbyCount > 0 {
            return .fail(
                .failover,
                "every commit hangs; synchronous standbys missing or lagging: \(facts.missingStandbyCount)",
                "start or resume them, or correct synchronous_standby_names",
                stopsWork: true
            )
        }
        if facts.isStandbyStateHidden {
            return .unknown(
                .failover,
                "commits wait for a standby, whose state this user cannot see",
                "grant pg_read_all_stats"
            )
        }
        if facts.standbyCount == 0 { return .pass(.failover, "no standby is connected") }
        if facts.waitsForStandby { return .pass(.failover, "commits wait for a standby") }
        return .unknown(
            .failover,
            "commits do not wait for a standby; a failover can lose the latest ones",
            "set synchronous_standby_names, or disable failover"
        )
    }
}
