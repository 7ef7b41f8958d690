// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
import Hiredis
public import RedisTransport
import Redlock

#if canImport(FoundationEssentials)
    public import FoundationEssentials
#else
    public import Foundation
#endif

/// Where it is kept what scheduled tasks ran, and did not: the same for all workers of a scheduler.
///
/// It is also what operators look at, and through which they pause a task or have it run now. A ledger can be shared by many
/// schedulers; what they do does not mix.
public struct ScheduleLedger: Sendable {
    package static let schema = Schema("schedule", SQLLedger.migrations + [SQLLedger.outputTable])

    /// Whether a server has a ledger; nothing is written.
    package static func exists(in server: RedisDataServer) async throws -> Bool {
        try await server.hasString(at: redisKey)
    }

    /// A key that a Redis user of the ledger may read.
    package static let redisKey: String = RedisLedgerKeys.layout

    let storage: any LedgerStorage
    /// Workers with this ledger use them as well.
    let timetables: Timetables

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
    /// - Parameter url: `redis://host:6379/0`, as for the nodes.
    /// - Throws: `StorageError` if it cannot be reached, or may lose what it is told.
    public static func redis(_ url: String) async throws -> ScheduleLedger {
        ScheduleLedger(try await RedisLedger(url))
    }

    /// The same as ``redis(_:)``, with credentials that rotate.
    public static func redis(_ url: String, credentials: RedisCredentialsProvider) async throws -> ScheduleLedger {
        ScheduleLedger(try await RedisLedger(url, credentials: credentials))
    }

    /// A ledger that ends with this process, for tests.
    public static func inMemory() -> ScheduleLedger { ScheduleLedger(MemoryLedger()) }
}

// MARK: - Looking

extension ScheduleLedger {
    /// The names of the schedulers that have tasks, sorted.
    ///
    /// - Throws: `StorageError`.
    public func schedulers() async throws -> [String] {
        try await storage.schedulers().sorted()
    }

    /// The tasks of a scheduler, by their names, without those that ``problems(of:)`` is about.
    ///
    /// - Throws: `StorageError`.
    public func status(of scheduler: String) async throws -> [TaskStatus] {
        let tasks = try await storage.tasks(of: scheduler, named: nil)
        let renames = TaskRenames(tasks.records)
        return tasks.records.keys.sorted().compactMap { status(of: $0, among: tasks, renames) }
    }

    /// The task that continues a line after its edits.
    package func status(of task: String, in scheduler: String) async throws -> TaskStatus? {
        let tasks = try await tasks(following: task, in: scheduler)
        let renames = TaskRenames(tasks.records)
        return status(of: renames.currentName(of: task), among: tasks, renames)
    }

    private func status(of name: String, among tasks: LedgerTasks, _ renames: TaskRenames) -> TaskStatus? {
        guard name != WorkerProblem.recordName, let record = tasks.records[name] else { return nil }
        let timetable: Timetable? = try? timetables.timetable(of: name, by: record.definition)
        return TaskStatus(name, record, at: tasks.now, by: timetable, successor: renames.successor(of: name))
    }

    /// Why this version cannot read what the ledger has of some tasks, by their names: a newer one wrote it.
    ///
    /// - Throws: `StorageError`.
    public func problems(of scheduler: String) async throws -> [String: ScheduleError] {
        try await storage.tasks(of: scheduler, named: nil).problems
    }

    /// The workers of a scheduler that have told the ledger within a day that they are there, by their names.
    ///
    /// - Throws: `StorageError`.
    public func workers(of scheduler: String) async throws -> [WorkerStatus] {
        let workers = try await storage.workers(of: scheduler)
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
        let key = TaskKey(scheduler: scheduler, task: task)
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
        let tasks = try await storage.tasks(of: scheduler, named: [task])
        if let problem = tasks.problems[task] { throw problem }
        guard let record = tasks.records[task] else { throw Self.unknownTask(task, scheduler) }
        let timetable = try timetables.timetable(of: task, by: record.definition)
        return record.undecided(at: tasks.now, by: timetable).newest(.max, since: nil)
    }

    private static func unknownTask(_ task: String, _ scheduler: String) -> ScheduleError {
        ScheduleError(.unknownTask, "the scheduler \"\(scheduler)\" has no task \"\(task)\" in this ledger")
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
        try await decide(task, scheduler, lookingUp: identifier) { record, reading, _ in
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
        try await change(task, scheduler) { record, reading, _ in record.adoptDefinitionOfWorkers(at: reading.now) }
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

    /// Deletes a task with its account.
    ///
    /// Workers whose code has it add it again as a new one, of whose past nothing is due.
    ///
    /// - Returns: whether there was such a task.
    /// - Throws: `StorageError`.
    @discardableResult
    public func forget(_ task: String, in scheduler: String) async throws -> Bool {
        try await deleteOutput(of: TaskKey(scheduler: scheduler, task: task))
        return try await storage.forget(TaskKey(scheduler: scheduler, task: task))
    }

    /// Deletes what ended long ago from the account; nothing runs again for that.
    ///
    /// Workers do so by themselves, see ``SchedulerConfiguration/accountLife``.
    ///
    /// - Returns: how many entries there were.
    /// - Throws: `StorageError`, with `invalidArgument` unless the age is above 0.
    @discardableResult
    public func purge(_ scheduler: String, olderThan age: Duration) async throws -> Int {
        guard age > .zero else { throw StorageError(.invalidArgument, "a purge needs an age above 0") }
        let now = try await storage.tasks(of: scheduler, named: []).now
        return try await storage.purge(scheduler, endedBefore: now - age)
    }

    /// - Parameter decision: is given the record, and what makes its timetable, which this host may be unable to.
    @discardableResult
    func decide<Answer: Sendable>(
        _ task: String,
        _ scheduler: String,
        lookingUp identifier: String? = nil,
        _ decision:
            @escaping @Sendable (inout TaskRecord, LedgerReading, () throws -> Timetable) throws -> Answer
    ) async throws -> Answer {
        let timetables = self.timetables
        let key = TaskKey(scheduler: scheduler, task: task)
        return try await storage.decide(about: key, lookingUp: identifier) { record, reading in
            guard var known = record else { throw Self.unknownTask(task, scheduler) }
            let definition = known.definition
            let answer = try decision(&known, reading) { try timetables.timetable(of: task, by: definition) }
            record = known
            return answer
        }
    }
}
