// SPDX-License-Identifier: Apache-2.0

package import Redlock

/// Where a ledger keeps its records: a database, a Redis server, or this process.
///
/// It decides nothing. It runs decisions so that the record, the account and the clock belong together.
package protocol LedgerStorage: Sendable {
    /// Reads the record of a task, has the decision change it, and keeps the change with its news: all in one step, or nothing.
    ///
    /// Two decisions about a task never overlap: the later one sees what the earlier one left, also if the answer of that one was
    /// lost. So a decision whose outcome is unknown is made again, and finds itself done.
    ///
    /// - Parameters:
    ///   - task: which task.
    ///   - identifier: of an occurrence, which the account is searched for.
    ///   - decision: changes the record; nil stands for a task that the ledger does not know. It may run more than once. What it
    ///     throws undoes the change.
    /// - Returns: what the decision returned.
    /// - Throws: `StorageError`, of which `outcomeUnknown` says that the change may have been kept; what the decision throws;
    ///   `CancellationError`, and then nothing was changed.
    func decide<Answer: Sendable>(
        about task: TaskKey,
        lookingUp identifier: String?,
        _ decision: @escaping @Sendable (inout TaskRecord?, LedgerReading) throws -> Answer
    ) async throws -> Answer

    /// The names of the schedulers that have tasks.
    func schedulers() async throws -> Set<String>

    /// The records of a scheduler's tasks.
    ///
    /// - Parameter names: of the tasks that are asked for; nil for all.
    func tasks(of scheduler: String, named names: Set<String>?) async throws -> LedgerTasks

    /// Writes down what a worker says of itself, and tells what the others said last.
    ///
    /// - Returns: all workers of the scheduler that have said something for the last hour, this one included.
    func report(_ worker: WorkerReport, of scheduler: String) async throws -> LedgerWorkers

    /// What the workers of a scheduler have said of themselves for the last day.
    func workers(of scheduler: String) async throws -> LedgerWorkers

    /// When a task of the scheduler was last forgotten.
    func lastForget(of scheduler: String) async throws -> UnixTime?

    /// The account of a task, the newest entries first.
    ///
    /// - Parameters:
    ///   - start: only entries about occurrences of that time and later; nil for all.
    ///   - end: only entries whose last occurrence is at that time or earlier; nil for all.
    ///   - limit: how many at most.
    func account(of task: TaskKey, since start: UnixTime?, through end: UnixTime?, limit: Int) async throws
        -> [AccountEntry]

    /// Deletes the record of a task and its account. A worker that still has the task adds it again, as a new one.
    ///
    /// The same step stores the time, as ``LedgerWorkers/lastForget``.
    ///
    /// - Returns: whether there was one.
    func forget(_ task: TaskKey) async throws -> Bool

    /// Deletes entries of the account that ended before a time, and what workers said more than a day ago; records stay, so that
    /// nothing runs again.
    ///
    /// - Returns: how many entries there were.
    func purge(_ scheduler: String, endedBefore time: UnixTime) async throws -> Int

    /// Tells when to read the records again: at the beginning, and when an operator or a deploy has changed one.
    ///
    /// Claims and ends of runs may show or not.
    func changes(of scheduler: String) -> AsyncStream<Void>
}

/// A task in a ledger, which several schedulers may share.
package struct TaskKey: Hashable, Sendable {
    package let scheduler: String
    package let task: String
}

/// What a decision is given besides the record.
package struct LedgerReading: Sendable {
    /// The clock of the ledger, when the record was locked.
    let now: UnixTime
    /// Whether the clock was read, and not only assumed to show that time.
    var isMeasured = true
    /// The newest attempt that the account has of the occurrence that was looked up; nil if there is none.
    let former: RunRecord?
    /// When a task of the scheduler was last forgotten; read only if the task has no record.
    var lastForget: UnixTime?
}

/// Records as they were at one moment.
package struct LedgerTasks: Sendable {
    let now: UnixTime
    /// By the names of the tasks; those that the ledger does not know are missing.
    let records: [String: TaskRecord]
    /// What is wrong with records that this version cannot read, by the names of the tasks; they are missing as well.
    var problems: [String: ScheduleError] = [:]
}

/// What workers said of themselves.
package struct LedgerWorkers: Sendable {
    let now: UnixTime
    let reports: [WorkerReport]
    /// When a task of the scheduler was last forgotten, which deleted the evidence of its runs until then.
    var lastForget: UnixTime?
}

/// What a worker says of itself, every few seconds.
package struct WorkerReport: Hashable, Sendable, Codable {
    /// What limits the catch-up from a worker's load times.
    struct LoadContext: Hashable, Sendable, Codable {
        /// The stored time of the last `forget` that the worker has seen, which may be from a wrong clock.
        var lastForget: UnixTime?
        /// Earlier occurrences may have run under a forgotten task, or may precede the load.
        var skipsThrough: UnixTime?
        /// The sum of the steps of the ledger's clock while schedules were pending, in milliseconds.
        var clockStep: Int64 = 0

        mutating func skip(through time: UnixTime) { skipsThrough = max(skipsThrough ?? time, time) }
    }

    /// A definition in the code of a worker.
    struct Definition: Hashable, Sendable, Codable {
        var digest: String
        var revision: Int?
        /// Since when the worker has had a schedule that is not yet in effect.
        var pendingSince: UnixTime?
        /// Accompanies `pendingSince`.
        var loadContext: LoadContext?

        func matches(_ other: Definition?) -> Bool { digest == other?.digest && revision == other?.revision }
    }

    var worker: String
    /// How far the clock of the worker's host is ahead of the ledger's, in milliseconds.
    var clockOffset: Int64
    /// What its code has, by the names of the tasks.
    var definitions: [String: Definition]
    /// When it said so, by the ledger's clock.
    ///
    /// The ledger stores the earlier of this and its own time, so that a delayed write does not make old contents look current.
    var seen: UnixTime?
    /// Whether it only lets its runs come to their end; nil stands for no.
    var isDraining: Bool?
}
