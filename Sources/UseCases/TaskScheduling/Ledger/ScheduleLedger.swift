// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import FoundationSubset
import Hiredis
public import RedisTransport
import Redlock

/// Where it is kept what scheduled tasks ran, and did not: the same for all workers of a scheduler.
///
/// It is also what operators look at, and through which they pause a task or have it run now. A ledger can be shared by many
/// schedulers; what they do does not mix.
public struct ScheduleLedger: Sendable {
    package static let schema = Schema(
        "schedule",
        SQLLedger.migrations + [SQLLedger.outputTable, SQLLedger.stateAndQueue]
    )

    /// Whether a server has a ledger; nothing is written.
    package static func exists(in server: RedisDataServer) async throws -> Bool {
        try await server.hasString(at: redisKey)
    }

    /// A key that a Redis user of the ledger may read.
    package static let redisKey: String = RedisLedgerKeys.layout

    let storage: any LedgerStorage
    /// Workers with this ledger use them as well.
    let timetables: Timetables
    /// False if it ends with the process, so that the lock servers need not know it.
    var isPersistent: Bool = true

    /// - Parameter zones: what is not to be read from the time zone database of this machine, by names.
    package init(_ storage: any LedgerStorage, zones: [String: TimeZoneRules] = [:]) {
        self.storage = storage
        timetables = Timetables(zones: zones)
    }

    /// A ledger in a database: SQLite for workers on one machine, PostgreSQL for several.
    ///
    /// Its tables are made if they are not there; their names begin with `schedule_`.
    ///
    /// - Throws: `StorageError`, with `newerSchema` if a newer version of this package has made the tables.
    public static func sql(_ database: some SQLDatabase) async throws -> ScheduleLedger {
        ScheduleLedger(try await SQLLedger(database))
    }

    /// A ledger in a Redis server that keeps its data: not one of the nodes that grant locks.
    ///
    /// The server must have `appendonly yes`, and must not delete keys to make room. With `appendfsync everysec`, which is the
    /// default, a power cut undoes the last second, so that what began then may run again; with `always`, it undoes nothing.
    ///
    /// - Parameters:
    ///   - url: `redis://host:6379/0`, as for the nodes.
    ///   - credentials: provides credentials that rotate; nil for those of the URL.
    /// - Throws: `StorageError` if it cannot be reached, or may lose what it is told.
    public static func redis(_ url: String, credentials: RedisCredentialsProvider? = nil) async throws -> ScheduleLedger
    {
        ScheduleLedger(try await RedisLedger(url, credentials: credentials))
    }

    /// A ledger that ends with this process, for tests.
    public static func inMemory() -> ScheduleLedger {
        var ledger: ScheduleLedger = ScheduleLedger(MemoryLedger())
        ledger.isPersistent = false
        return ledger
    }
}

// MARK: - Looking

extension ScheduleLedger {
    /// The names of the schedulers that have tasks, sorted.
    ///
    /// - Throws: `StorageError`.
    public func schedulers() async throws -> [String] {
        try await storage.schedulers().sorted()
    }

    /// The tasks of a scheduler, by their names, without retired ones and those that ``problems(of:)`` is about.
    ///
    /// - Throws: `StorageError`.
    public func status(of scheduler: String) async throws -> [TaskStatus] {
        statuses(of: try await tasks(of: scheduler))
    }

    func statuses(of tasks: LedgerTasks) -> [TaskStatus] {
        // Records and statuses are large, so only their indices are sorted.
        let order: [(name: String, id: String, index: Dictionary<String, TaskRecord>.Index)] = tasks.records.indices
            .compactMap { index in
                let (id, record): (String, TaskRecord) = tasks.records[index]
                return record.isRetired && !record.isRunning ? nil : (record.name, id, index)
            }
        return order.sorted { ($0.name, $0.id) < ($1.name, $1.id) }.map {
            status($0.id, tasks.records.values[$0.index], at: tasks.now)
        }
    }

    /// The task that has or had a name, even if it is retired.
    package func status(of task: String, in scheduler: String) async throws -> TaskStatus? {
        try await find(task, in: scheduler).map { status($0.key.task, $0.record, at: $0.now) }
    }

    func status(_ id: String, _ record: TaskRecord, at now: UnixTime) -> TaskStatus {
        TaskStatus(id, record, at: now, by: try? timetables.timetable(of: id, by: record.definition))
    }

    /// Why this version cannot read what the ledger has of some tasks, by their names: a newer one wrote it.
    ///
    /// - Throws: `StorageError`.
    public func problems(of scheduler: String) async throws -> [String: ScheduleError] {
        try await tasks(of: scheduler).problems
    }

    /// The workers of a scheduler that have told the ledger within a day that they are there, by their names.
    ///
    /// - Throws: `StorageError`.
    public func workers(of scheduler: String) async throws -> [WorkerStatus] {
        let workers = try await storage.workers(of: scheduler, within: LedgerWorkers.longestAge)
        return workers.reports.compactMap { WorkerStatus($0, at: workers.now) }.sorted { $0.name < $1.name }
    }

    /// What became of the times at which a task was due, the newest first; see also ``undecided(of:in:)``.
    ///
    /// - Parameters:
    ///   - task: its name.
    ///   - scheduler: the name of its scheduler.
    ///   - start: only what was scheduled for that time and later; nil for all.
    ///   - limit: how many entries at most.
    /// - Throws: `StorageError`.
    public func account(
        of task: String,
        in scheduler: String,
        since start: Date? = nil,
        limit: Int = 100
    ) async throws -> [AccountEntry] {
        try StorageError.requireValid(limit: limit)
        guard let key = try await find(task, in: scheduler)?.key else { return [] }
        return try await storage.account(of: key, since: start.map(UnixTime.init), through: nil, limit: limit)
    }
}

extension ScheduleLedger {
    /// What will become of the times at which a task was due and which are not in its account yet, the newest first.
    ///
    /// While a task runs, is paused, or no worker is there, its account does not grow: what is left out meanwhile is written down
    /// with the end of that. This tells it now, as far as nothing changes: ``resume(_:in:isCatchingUp:)`` may catch up what would be
    /// left out.
    ///
    /// - Throws: ``ScheduleError`` with `unknownTask`, or if this host cannot tell the times of the schedule; `StorageError`.
    public func undecided(of task: String, in scheduler: String) async throws -> [AccountEntry] {
        guard let (key, record, now) = try await find(task, in: scheduler) else {
            throw Self.unknownTask(task, scheduler)
        }
        let timetable = try timetables.timetable(of: key.task, by: record.definition)
        return record.undecided(at: now, by: timetable).newest(.max, since: nil)
    }

    /// How far the run has come that was triggered with a key.
    ///
    /// - Returns: its newest attempt; nil if the ledger has none, or no longer.
    /// - Throws: `StorageError`.
    public func triggeredRun(of task: String, in scheduler: String, key: String) async throws -> RunRecord? {
        guard let task = try await find(task, in: scheduler)?.key else { return nil }
        let identifier: String = TaskRecord.triggerIdentifier(key)
        return try await storage.decide(about: task, lookingUp: identifier) { record, reading in
            record?.unfinishedRun(identifier) ?? reading.former
        }
    }
}

// MARK: - Operating

extension ScheduleLedger {
    /// Cancels the running and waiting runs of a task, or those of one occurrence; they are not retried.
    ///
    /// - Returns: the runs as they were; a running one ends when its body returns.
    /// - Throws: ``ScheduleError`` with `unknownTask`; `StorageError`.
    @discardableResult
    public func cancel(_ task: String, in scheduler: String, occurrence: String? = nil) async throws -> [RunRecord] {
        try await change(task, scheduler) { record, reading, _ in record.cancel(occurrence, at: reading.now) }
    }

    /// Triggers a task, unless its last run has the key; unlike the history, that is never purged.
    package func triggerOnce(_ task: String, in scheduler: String, key: String) async throws {
        let identifier: String = TaskRecord.triggerIdentifier(key)
        try await change(task, scheduler, lookingUp: identifier) { record, reading, _ in
            guard record.last?.occurrence.identifier != identifier else { return }
            guard reading.former == nil, record.unfinishedRun(identifier) == nil else { return }
            // Queued even behind an open run, whose worker may have died in a reboot.
            record.open.append(RunRecord(Occurrence(identifier, .trigger, reading.now), due: reading.now))
        }
    }

    /// Has a task run once more, within moments, also while it is paused.
    ///
    /// - Parameters:
    ///   - task: its name.
    ///   - scheduler: the name of its scheduler.
    ///   - key: what tells this wish from others: under the same key, nothing runs twice, as long as the account has the run.
    ///   - note: why, for readers of the account.
    /// - Throws: ``ScheduleError`` with `unknownTask`; `StorageError`.
    @discardableResult
    public func trigger(
        _ task: String,
        in scheduler: String,
        key: String,
        note: String? = nil
    ) async throws -> TriggerAnswer {
        try TaskDefinition.validate(key, "the key of a trigger")
        return try await change(task, scheduler, lookingUp: TaskRecord.triggerIdentifier(key)) { record, reading, _ in
            record.trigger(key: key, note: note, former: reading.former, at: reading.now)
        }
    }

    /// Has a task start no more, but when it is triggered.
    ///
    /// What runs goes on.
    ///
    /// - Throws: ``ScheduleError`` with `unknownTask`; `StorageError`.
    public func pause(_ task: String, in scheduler: String, note: String? = nil) async throws {
        try await change(task, scheduler) { record, reading, _ in record.pause(note: note, at: reading.now) }
    }

    /// Has a task start again.
    ///
    /// - Parameters:
    ///   - task: its name.
    ///   - scheduler: the name of its scheduler.
    ///   - isCatchingUp: whether the times at which it was due meanwhile are caught up, by its rule for that; otherwise they are
    ///     left out.
    /// - Throws: ``ScheduleError`` with `unknownTask`; `StorageError`.
    public func resume(_ task: String, in scheduler: String, isCatchingUp: Bool = false) async throws {
        try await change(task, scheduler) { record, reading, timetable in
            record.resume(isCatchingUp: isCatchingUp, at: reading.now, by: try timetable())
        }
    }

    /// Has the definition of a task count that all live workers have in their code, also if its revision is lower than that of the
    /// ledger.
    ///
    /// After a deploy was rolled back, workers leave a task alone for two minutes, as long as one with the newer code may come
    /// back. This ends that within moments. If live workers have different definitions, it waits until they have the same one, or
    /// one with a higher revision than the ledger's. A worker that has ended counts as alive for 15 s.
    ///
    /// - Throws: ``ScheduleError`` with `unknownTask`; `StorageError`.
    public func adopt(_ task: String, in scheduler: String) async throws {
        guard let id = try await find(task, in: scheduler)?.key.task else { throw Self.unknownTask(task, scheduler) }
        try await storage.decide(in: scheduler, about: [id]) { deployment in
            deployment.records[id]?.adoptDefinitionOfWorkers(at: deployment.now)
            deployment.state.version += 1
        }
    }

    /// Has the times of a range run again, one after the other, while nothing else of the task is due.
    ///
    /// - Parameters:
    ///   - task: its name.
    ///   - scheduler: the name of its scheduler.
    ///   - key: what tells this wish from others: under the same key, nothing runs twice, as long as the account has the runs.
    ///   - start: the first time that may be among them.
    ///   - end: the last time that may be among them, which must be past.
    ///   - pace: the shortest time from one start to the next.
    /// - Returns: how many times run again; nil if the key was used before.
    /// - Throws: ``ScheduleError`` with `unknownTask`, and with `invalidArgument` for a range that ends before it begins, or in the
    ///   future, or for a task that is due some time after its last run; `StorageError`.
    @discardableResult
    public func backfill(
        _ task: String,
        in scheduler: String,
        key: String,
        from start: Date,
        through end: Date,
        pace: Duration = .zero
    ) async throws -> Int? {
        try TaskDefinition.validate(key, "the key of a backfill")
        let range = (start: UnixTime(start), end: UnixTime(end))
        guard range.start <= range.end, pace >= .zero else {
            throw ScheduleError(.invalidArgument, "a backfill range must not end before it begins")
        }
        let identifier = TaskRecord.backfillIdentifier(key)
        return try await change(task, scheduler, lookingUp: identifier) { record, reading, timetable in
            let timetable = try timetable()
            guard range.end <= reading.now else {
                throw ScheduleError(.invalidArgument, "a backfill range must be in the past: it ends at \(range.end)")
            }
            guard !timetable.countsFromEnd else {
                throw ScheduleError(
                    .invalidArgument,
                    "\"\(task)\" has a fixed delay, so it cannot be backfilled: trigger it instead"
                )
            }
            return record.backfill(
                key: key,
                from: range.start,
                through: range.end,
                pace: pace,
                former: reading.former,
                at: reading.now,
                by: timetable
            )
        }
    }

    /// Ends all backfills of a task; the time that runs, or is about to, still does.
    ///
    /// - Returns: how many times were still to run again.
    /// - Throws: ``ScheduleError`` with `unknownTask`; `StorageError`.
    @discardableResult
    public func endBackfills(of task: String, in scheduler: String) async throws -> Int {
        try await change(task, scheduler) { record, _, timetable in
            let timetable = try timetable()
            defer { record.backfills = [] }
            return record.backfillCount(by: timetable)
        }
    }
}
