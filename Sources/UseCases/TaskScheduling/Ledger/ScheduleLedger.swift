// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import FoundationSubset
import Hiredis
public import RedisTransport
import Redlock

/// The shared record of the tasks and run history of a scheduler.
///
/// All workers of a scheduler must use the same ledger. Use it also to inspect, pause and trigger tasks. Several
/// schedulers can share a ledger independently.
public struct ScheduleLedger: Sendable {
    package static let schema = Schema(
        "schedule",
        SQLLedger.migrations + [
            SQLLedger.outputTableMigration, SQLLedger.stateAndQueueMigration, SQLLedger.thirdFormatMigration,
        ]
    )

    /// Returns whether a server holds a ledger, without writing to it.
    package static func exists(in server: RedisDataServer) async throws -> Bool {
        try await server.hasString(at: redisKey)
    }

    /// A key that a Redis user of the ledger may read.
    package static let redisKey: String = RedisLedgerKeys.layout

    let storage: any LedgerStorage
    /// The timetable cache, shared with the workers that use this ledger.
    let timetables: TimetableCache
    /// Whether the ledger outlives the process; only then is its identity registered on the lock servers.
    var isPersistent: Bool = true

    /// - Parameter zones: Time zone rules by name, which override this machine's time zone database.
    package init(_ storage: any LedgerStorage, zones: [String: TimeZoneRules] = [:]) {
        self.storage = storage
        timetables = TimetableCache(zones: zones)
    }

    /// Opens a ledger in SQLite, for workers on one machine, or in PostgreSQL.
    ///
    /// Missing tables are created with the prefix `schedule_`. PostgreSQL must not fail over to a lagging standby.
    ///
    /// - Throws: `StorageError`, with `newerSchema` if a newer version of this package created the tables.
    public static func sql(_ database: some SQLDatabase) async throws -> ScheduleLedger {
        ScheduleLedger(try await SQLLedger(database))
    }

    /// Opens a ledger in a dedicated Redis server, which must not be a lock server.
    ///
    /// The server needs `appendonly yes` and no eviction. With Redis's default `appendfsync everysec`, or after a
    /// failover, runs from the last second can repeat. With `always`, a power failure loses nothing.
    ///
    /// - Parameters:
    ///   - url: The address of the server, such as `redis://host:6379/0`.
    ///   - credentials: A provider of rotating credentials, or `nil` to use those in the URL.
    /// - Throws: `StorageError` if the server is unreachable or is configured so that it may lose data.
    public static func redis(_ url: String, credentials: RedisCredentialsProvider? = nil) async throws -> ScheduleLedger
    {
        ScheduleLedger(try await RedisLedger(url, credentials: credentials))
    }

    /// Creates an in-memory ledger for tests.
    public static func inMemory() -> ScheduleLedger {
        var ledger: ScheduleLedger = ScheduleLedger(MemoryLedger())
        ledger.isPersistent = false
        return ledger
    }
}

// MARK: - Queries

extension ScheduleLedger {
    /// The names of the schedulers that have tasks, sorted.
    ///
    /// - Throws: `StorageError`.
    public func schedulers() async throws -> [String] {
        try await storage.schedulers().sorted()
    }

    /// Returns a scheduler's tasks sorted by name, except retired tasks and those in ``problems(of:)``.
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
            let record: TaskRecord = tasks.records.values[$0.index]
            var status: TaskStatus = status($0.id, record, at: tasks.now)
            status.home = record.homeKey.flatMap { tasks.state.homes?[$0] }
            return status
        }
    }

    /// Returns the status of the task with the given current or previous name, even if it is retired.
    package func status(of task: String, in scheduler: String) async throws -> TaskStatus? {
        guard let (key, record, snapshot) = try await find(task, in: scheduler) else { return nil }
        var status: TaskStatus = status(key.task, record, at: snapshot.now)
        status.home = record.homeKey.flatMap { snapshot.state.homes?[$0] }
        return status
    }

    func status(_ id: String, _ record: TaskRecord, at now: UnixTime) -> TaskStatus {
        TaskStatus(id, record, at: now, by: try? timetables.timetable(of: id, record))
    }

    /// Returns the errors of tasks that this version cannot read because a newer version wrote them, by task name.
    ///
    /// - Throws: `StorageError`.
    public func problems(of scheduler: String) async throws -> [String: ScheduleError] {
        try await tasks(of: scheduler).problems
    }

    /// Returns the workers that sent a heartbeat within the last day, sorted by name.
    ///
    /// - Throws: `StorageError`.
    public func workers(of scheduler: String) async throws -> [WorkerStatus] {
        let workers = try await storage.workers(of: scheduler, within: LedgerWorkers.heartbeatRetention)
        return workers.reports.compactMap { WorkerStatus($0, at: workers.now) }.sorted { $0.name < $1.name }
    }

    /// Returns up to `limit` entries of a task's run history, newest first.
    ///
    /// Pass `start` to omit occurrences scheduled before it. See also ``undecided(of:in:)``.
    ///
    /// - Returns: The entries, or an empty array for an unknown task.
    /// - Throws: `StorageError`, with `invalidArgument` for a negative limit.
    public func account(
        of task: String,
        in scheduler: String,
        since start: Date? = nil,
        limit: Int = 100
    ) async throws -> [AccountEntry] {
        try StorageError.requireValid(limit: limit)
        guard let key = try await find(task, in: scheduler)?.key else { return [] }
        return try await storage.runHistory(of: key, since: start.map(UnixTime.init), through: nil, limit: limit)
    }
}

extension ScheduleLedger {
    /// Returns the expected outcomes of due occurrences that are not yet in the run history, newest first.
    ///
    /// Occurrences skipped while a task is running, paused or without a worker are recorded only afterwards. The
    /// prediction can change: ``resume(_:in:isCatchingUp:)`` may still catch them up.
    ///
    /// - Throws: ``ScheduleError`` with `unknownTask`, or if this host cannot evaluate the schedule; `StorageError`.
    public func undecided(of task: String, in scheduler: String) async throws -> [AccountEntry] {
        guard let (key, record, snapshot) = try await find(task, in: scheduler) else {
            throw Self.unknownTask(task, scheduler)
        }
        let timetable = try timetables.timetable(of: key.task, record)
        return record.undecided(at: snapshot.now, by: timetable).newest(.max, since: nil)
    }

    /// Returns the state of the run that was triggered with a key.
    ///
    /// - Returns: its newest attempt; nil if the ledger has none, or no longer.
    /// - Throws: `StorageError`.
    public func triggeredRun(of task: String, in scheduler: String, key: String) async throws -> RunRecord? {
        guard let task = try await find(task, in: scheduler)?.key else { return nil }
        let identifier: String = TaskRecord.triggerIdentifier(key)
        return try await storage.decide(about: task, lookingUp: identifier) { record, reading in
            record?.unfinishedRun(identifier) ?? reading.previousAttempt
        }
    }
}

// MARK: - Operator commands

extension ScheduleLedger {
    /// Cancels the running and waiting runs of a task, or those of one occurrence; they are not retried.
    ///
    /// - Returns: the runs as they were; a running one ends when its body returns.
    /// - Throws: ``ScheduleError`` with `unknownTask`; `StorageError`.
    @discardableResult
    public func cancel(_ task: String, in scheduler: String, occurrence: String? = nil) async throws -> [RunRecord] {
        try await change(task, scheduler, acceptsRetired: true) { record, reading, _ in
            record.cancel(occurrence, at: reading.now)
        }
    }

    /// Requests an immediate run of a task, even if it is paused, subject to its ``WhileRunning`` policy.
    ///
    /// The `key` is an idempotency key: it starts at most one run while the history has that run. The `note` is stored
    /// in the history.
    ///
    /// - Throws: ``ScheduleError`` with `unknownTask`, or `invalidArgument` for an invalid key; `StorageError`.
    @discardableResult
    public func trigger(
        _ task: String,
        in scheduler: String,
        key: String,
        note: String? = nil
    ) async throws -> TriggerAnswer {
        try TaskDefinition.validate(key, "the key of a trigger")
        return try await change(task, scheduler, lookingUp: TaskRecord.triggerIdentifier(key)) { record, reading, _ in
            record.trigger(key: key, note: note, former: reading.previousAttempt, at: reading.now)
        }
    }

    /// Pauses a task, so that it starts only when triggered; runs in progress continue.
    ///
    /// - Throws: ``ScheduleError`` with `unknownTask`; `StorageError`.
    public func pause(_ task: String, in scheduler: String, note: String? = nil) async throws {
        try await change(task, scheduler) { record, reading, _ in record.pause(note: note, at: reading.now) }
    }

    /// Resumes a paused task; a pause of the whole scheduler still applies.
    ///
    /// Occurrences that were due during the pause are skipped, unless `isCatchingUp` applies the ``CatchUp`` policy.
    ///
    /// - Throws: ``ScheduleError`` with `unknownTask`; `StorageError`.
    public func resume(_ task: String, in scheduler: String, isCatchingUp: Bool = false) async throws {
        // The pause of a removed line keeps its task from being purged.
        try await change(task, scheduler, acceptsRetired: true) { record, reading, timetable in
            guard !record.isRetired || record.ownPause != nil else { throw Self.retiredTask(record.name) }
            record.resume(isCatchingUp: isCatchingUp, at: reading.now, by: try timetable())
        }
    }

    /// Adopts the task definition that all live workers share, even if its revision is lower than the ledger's.
    ///
    /// After a rollback, this ends the two minutes for which workers otherwise leave the task alone. If live workers
    /// disagree, it takes effect once they agree or have a higher revision than the ledger's. A stopped worker counts
    /// as live for 15 s.
    ///
    /// - Throws: ``ScheduleError`` with `unknownTask`; `StorageError`.
    public func adopt(_ task: String, in scheduler: String) async throws {
        guard let (key, record, _) = try await find(task, in: scheduler) else {
            throw Self.unknownTask(task, scheduler)
        }
        guard !record.isRetired else { throw Self.retiredTask(record.name) }
        let id: String = key.task
        try await storage.decide(in: scheduler, about: [id]) { deployment in
            deployment.records[id]?.adoptDefinitionOfWorkers(at: deployment.now)
            deployment.state.version += 1
        }
    }

    /// Reruns the occurrences in a past range, in order, while nothing else of the task is due.
    ///
    /// - Parameters:
    ///   - task: The name of the task.
    ///   - scheduler: The name of its scheduler.
    ///   - key: An idempotency key, which is effective while the history has the runs.
    ///   - start: The inclusive start of the range.
    ///   - end: The inclusive end of the range, which must be in the past.
    ///   - pace: The minimum interval between starts.
    /// - Returns: The number of occurrences to rerun, or `nil` if the key was already used.
    /// - Throws: ``ScheduleError`` with `unknownTask`, or `invalidArgument` for a reversed or future range, a negative
    ///   pace or a fixed-delay task; `StorageError`.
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
            guard !timetable.isFixedDelay else {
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
                former: reading.previousAttempt,
                at: reading.now,
                by: timetable
            )
        }
    }

    /// Stops all backfills of a task; an occurrence that is running or about to start still runs.
    ///
    /// - Returns: The number of occurrences that were left.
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
