// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock
import Synchronization

/// A ledger in a database with SQL.
///
/// A decision locks the row of its task. So a transaction whose answer was lost has ended, either way, when the next decision
/// about the task reads that row. A single statement may come later than that. So the next decision of the same process writes the
/// row, also if it changes nothing: what was decided about the former version then comes too late.
struct SQLLedger: LedgerStorage {
    let database: any SQLDatabase
    let known = KnownRecords()
    /// Conditional updates of different tasks share a commit.
    private let updates: GroupCommit<TaskKey, SQL, [SQLRow]>
    /// What is true in PostgreSQL if the record of a task is still the version that this process has seen, at the time that it assumes.
    var isUnchanged: @Sendable (KnownRecords.Version, UnixTime) -> SQL = Self.isUnchanged
    /// How many entries of an account one transaction deletes, about: in SQLite, all that runs waits for it.
    var entriesPerStep = 1_000

    /// A ledger whose tables are made if they are not there.
    init(_ database: any SQLDatabase) async throws {
        self.database = database
        updates = GroupCommit(.system) { try await database.pipeline($0).map { .success($0) } }
        try await database.migrate(ScheduleLedger.schema)
    }

    func decide<Answer: Sendable>(
        about task: TaskKey,
        lookingUp identifier: String?,
        _ decision: @escaping @Sendable (inout TaskRecord?, LedgerReading) throws -> Answer
    ) async throws -> Answer {
        if identifier == nil, let answer = try await decide(aboutRecent: task, decision) { return answer }
        let (answer, kept) = try await database.write { [known] transaction in
            try Self.change(task, lookingUp: identifier, in: transaction, known: known, decision)
        }
        // Not before it is committed: what is undone leaves its version to another one.
        if let (change, version) = kept { known.note(change.record, as: change.text, of: task, version) }
        known.doubts.withLock { _ = $0.remove(task) }
        return answer
    }

    func schedulers() async throws -> Set<String> {
        try await database.read { transaction in
            let query: SQL = "SELECT DISTINCT scheduler FROM schedule_tasks UNION SELECT scheduler FROM schedule_state"
            return Set(try transaction.rows(query).map { try $0.get("scheduler") })
        }
    }

    func tasks(of scheduler: String, _ selection: TaskSelection) async throws -> LedgerTasks {
        let dialect: SQLDialect = database.dialect
        func query(_ condition: SQL) -> SQL {
            "SELECT \(sql: Self.taskColumns(dialect)) FROM schedule_tasks WHERE scheduler = \(scheduler) AND \(sql: condition)"
        }
        let queries: [SQL] =
            switch selection {
            case .all: [query("true")]
            case .only(let identifiers): [query(try dialect.isOne("task", of: identifiers))]
            case .overdue(let age, let others):
                [
                    query("next_ms <= (SELECT \(sql: dialect.clock)) - \(age.milliseconds)"),
                    query(try dialect.isOne("task", of: others)),
                ]
            }
        let asked: ContinuousClock.Instant = .now
        // Read before the records, so that what was decided by that time is in them.
        let head: SQL =
            "SELECT \(sql: dialect.clock) AS now, (SELECT state FROM schedule_state WHERE scheduler = \(scheduler)) AS state"
        let rows: [[SQLRow]] = try await database.pipeline([head] + queries, .reading)
        let now: UnixTime = try rows[0][0].get("now")
        known.observe(now, asked: asked)
        var tasks: LedgerTasks = try Self.tasks(in: rows.dropFirst().flatMap(\.self), of: scheduler, at: now, known)
        tasks.state = try known.state(rows[0][0].get("state"))
        return tasks
    }

    static func taskColumns(_ dialect: SQLDialect) -> SQL { "task, record, \(sql: version(dialect)) AS version" }

    static func tasks(in rows: [SQLRow], of scheduler: String, at now: UnixTime, _ known: KnownRecords) throws
        -> LedgerTasks
    {
        known.tasks(
            try rows.map { (try $0.get("task"), try $0.get("record"), try $0.version()) },
            of: scheduler,
            at: now
        )
    }

    func changes(of scheduler: String) -> AsyncStream<Void> {
        database.changes(of: TaskKey(scheduler: scheduler, task: "").topic)
    }
}

// MARK: - Decisions in a transaction

extension SQLLedger {
    /// Makes a decision in a transaction that the caller has open in the database of the ledger, see
    /// ``LedgerStorage/decide(about:lookingUp:_:)``.
    ///
    /// Until the end of the transaction, other decisions about the task wait.
    static func decide<Answer>(
        about task: TaskKey,
        lookingUp identifier: String? = nil,
        in transaction: any SQLTransaction,
        known: KnownRecords = KnownRecords(),
        _ decision: (inout TaskRecord?, LedgerReading) throws -> Answer
    ) throws -> Answer {
        let (answer, kept) = try change(task, lookingUp: identifier, in: transaction, known: known, decision)
        if let kept { known.note(kept.change.record, as: kept.change.text, of: task) }
        return answer
    }

    /// - Returns: what the decision returned, and what was written; nil if that is nothing.
    private static func change<Answer>(
        _ task: TaskKey,
        lookingUp identifier: String?,
        in transaction: any SQLTransaction,
        known: KnownRecords,
        _ decision: (inout TaskRecord?, LedgerReading) throws -> Answer
    ) throws -> (Answer, (change: RecordChange, version: KnownRecords.Version?)?) {
        let asked = ContinuousClock.now
        let (kept, now) = try lockRow(of: task, in: transaction, known) ?? (nil, transaction.time())
        known.observe(now, asked: asked)
        // Asked behind the lock, which may have been waited for.
        let former = try identifier.flatMap { try newestRun(of: $0, task, in: transaction) }
        var decided = kept
        let answer = try decision(&decided, LedgerReading(now: now, former: former))
        guard let decided, decided != kept || known.doubts.withLock({ $0.contains(task) }) else { return (answer, nil) }
        let change = try RecordChange(decided, of: task, isNew: kept == nil, at: now)
        var version: KnownRecords.Version?
        for statement in change.statements(for: transaction.dialect) {
            version = try transaction.row(statement)?.version()
        }
        if decided.calls(forAttentionAfter: kept) { try transaction.announceChange(of: task.topic) }
        return (answer, (change, version))
    }

    /// Keeps others from deciding about a task until the end of the transaction, and then reads the record and the clock.
    private static func lockRow(
        of task: TaskKey,
        in transaction: any SQLTransaction,
        _ known: KnownRecords
    ) throws -> (TaskRecord?, UnixTime)? {
        let dialect = transaction.dialect
        // In one query without the first one, the clock would be read before the row is waited for. PostgreSQL never makes one of
        // them, as the first one locks rows.
        let row = try transaction.row(
            """
            WITH kept AS (
                SELECT record FROM schedule_tasks WHERE \(sql: task.condition) \(sql: dialect.forUpdate)
            )
            SELECT record, \(sql: dialect.clock) AS now FROM kept
            """
        )
        return try row.map { (try known.record($0.get("record"), of: task), try $0.get("now")) }
    }
}

// MARK: - Decisions in one statement

extension SQLLedger {
    /// Makes a decision about the record as this process has just seen it: the ledger keeps it only if the record is still the same,
    /// and its clock shows what was assumed.
    ///
    /// Most decisions follow one of the same worker, or a look at the ledger. A server is then asked once, and not four times.
    ///
    /// - Returns: nil if nothing was decided.
    private func decide<Answer>(
        aboutRecent task: TaskKey,
        _ decision: (inout TaskRecord?, LedgerReading) throws -> Answer
    ) async throws -> Answer? {
        // SQLite has no questions on the way that could be saved.
        guard database.dialect == .postgreSQL, let (kept, version) = known.recent(task), let now = known.time
        else { return nil }
        var decided: TaskRecord? = kept
        let reading = LedgerReading(now: now, isMeasured: false, former: nil)
        guard let answer = try? decision(&decided, reading), let decided, !decided.calls(forAttentionAfter: kept)
        else { return nil }
        let change = try RecordChange(decided, of: task, isNew: false, at: now)
        let asked = ContinuousClock.now
        let rows: [SQLRow]
        do {
            rows = try await update(change, where: isUnchanged(version, now))
        } catch let error as StorageError where [.refused, .conflict].contains(error.code) {
            // Nothing was written, and the transaction tells why.
            return nil
        } catch {
            known.doubts.withLock { _ = $0.insert(task) }
            throw error
        }
        guard let row = rows.first else { return nil }
        known.observe(try row.get("now"), asked: asked)
        known.note(change.record, as: change.text, of: task, try row.version())
        return answer
    }

    private func update(_ change: RecordChange, where condition: SQL) async throws -> [SQLRow] {
        let isAlone: Bool = known.updatesInFlight.add(1, ordering: .relaxed).oldValue == 0
        defer { known.updatesInFlight.subtract(1, ordering: .relaxed) }
        if isAlone { return try await database.run(change.statement(where: condition)) }
        // A locked row must not hold up its group; it falls back to a transaction of its own.
        let isUnlocked: SQL =
            " AND EXISTS (SELECT FROM schedule_tasks WHERE \(sql: change.task.condition) FOR UPDATE SKIP LOCKED)"
        return try await updates.submit(change.statement(where: condition + isUnlocked), keys: [change.task])
    }

    static let isUnchanged: @Sendable (KnownRecords.Version, UnixTime) -> SQL = { version, now in
        """
        xmin = CAST(\(version.identifier) AS xid)
        AND \(sql: SQLDialect.postgreSQL.clock) BETWEEN \(now) AND \(now + .seconds(1))
        """
    }

    /// What tells a row of PostgreSQL from all that have stood in its place: the transaction that wrote it.
    static func version(_ dialect: SQLDialect) -> SQL {
        dialect == .postgreSQL ? "CAST(xmin AS text)" : "NULL"
    }
}

extension SQLRow {
    /// The version of a record that was read, or was written; nil where the database has none.
    fileprivate func version() throws -> KnownRecords.Version? {
        try get("version", as: String?.self).map { KnownRecords.Version(identifier: $0) }
    }
}
