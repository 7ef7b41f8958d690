// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The storage backend of a ledger: an SQL database, a Redis server or memory.
///
/// It contains no scheduling logic. It runs *decisions*, which are closures that update a record, atomically and with
/// the ledger's clock.
package protocol LedgerStorage: Sendable {
    /// Reads a task's record, applies a decision to it, and atomically commits the record and its new history entries.
    ///
    /// Decisions about one task are serialised: each sees the result of the previous one, even if that response was
    /// lost. A decision whose outcome is unknown can therefore be repeated.
    ///
    /// - Parameters:
    ///   - task: The task to update.
    ///   - identifier: An occurrence to look up in the run history.
    ///   - decision: A closure that changes the record, which is nil for an unknown task. It may run more than once. If
    ///     it throws, nothing is changed.
    /// - Returns: The result of the decision.
    /// - Throws: `StorageError`, where `outcomeUnknown` means that the change may have been committed; the decision's
    ///   error; or `CancellationError`, in which case nothing was changed.
    func decide<Answer: Sendable>(
        about task: TaskKey,
        lookingUp identifier: String?,
        _ decision: @escaping @Sendable (inout TaskRecord?, DecisionContext) throws -> Answer
    ) async throws -> Answer

    /// Atomically changes the state of a scheduler and several of its tasks.
    ///
    /// These calls are serialised for each scheduler. The decision may add records with unused IDs, and may run more
    /// than once.
    func decide<Answer: Sendable>(
        in scheduler: String,
        about identifiers: Set<String>,
        _ decision: @escaping @Sendable (inout Deployment) throws -> Answer
    ) async throws -> Answer

    /// Reserves the longest-due tasks, which hides them from other workers until it expires or their records change.
    ///
    /// A reservation is only a hint: starting a run does not depend on it.
    func reserve(_ request: ReservationRequest, in scheduler: String) async throws -> Reservations

    /// Returns the names of the schedulers that have tasks or a state.
    func schedulers() async throws -> Set<String>

    /// Returns a scheduler's state and the selected records, which are at least as recent as that state.
    func tasks(of scheduler: String, _ selection: TaskSelection) async throws -> LedgerTasks

    /// Stores a worker's heartbeat, and its offer if it includes one.
    ///
    /// Storing an offer also deletes the heartbeats that are over a day old.
    ///
    /// - Parameter counter: The ledger's heartbeat counter is incremented only if it is at least this value, and never
    ///   if this is nil.
    /// - Returns: All workers seen in the last hour, including this one, without their offers.
    func storeHeartbeat(_ worker: WorkerHeartbeat, of scheduler: String, counter: Int64?) async throws -> LedgerWorkers

    /// Returns the workers that were seen within the given age, with their offers.
    func workers(of scheduler: String, within age: Duration) async throws -> LedgerWorkers

    /// Returns up to `limit` entries of a task's run history, newest first.
    ///
    /// - Parameters:
    ///   - start: The earliest scheduled time to include, or nil for no bound.
    ///   - end: The latest scheduled time to include, or nil for no bound. A skipped range counts at its last
    ///     occurrence.
    func runHistory(of task: TaskKey, since start: UnixTime?, through end: UnixTime?, limit: Int) async throws
        -> [AccountEntry]

    /// Returns the run histories of several tasks, in the order of the request.
    func runHistories(_ wanted: [(task: TaskKey, start: UnixTime?)], through end: UnixTime?, limit: Int) async throws
        -> [[AccountEntry]]

    /// Deletes the history entries that ended before a time; the record stays, so nothing runs again.
    ///
    /// - Returns: The number of deleted entries.
    func purge(_ task: TaskKey, endedBefore time: UnixTime) async throws -> Int

    /// Returns a stream that yields once at the start, and whenever an operator or a deploy changes a record.
    ///
    /// It may also yield when a run starts or ends.
    func changes(of scheduler: String) -> AsyncStream<Void>
}

extension LedgerStorage {
    /// Reads the run histories concurrently.
    package func runHistories(_ wanted: [(task: TaskKey, start: UnixTime?)], through end: UnixTime?, limit: Int)
        async throws -> [[AccountEntry]]
    {
        try await withThrowingTaskGroup(of: (Int, [AccountEntry]).self) { group in
            for (index, (task, start)) in wanted.enumerated() {
                group.addTask { (index, try await runHistory(of: task, since: start, through: end, limit: limit)) }
            }
            return try await group.reduce(into: wanted.map { _ in [] }) { $0[$1.0] = $1.1 }
        }
    }
}

/// The key of a task in a ledger, which several schedulers may share.
package struct TaskKey: Hashable, Sendable {
    package let scheduler: String
    /// The permanent ID of the task.
    package let task: String
}

/// The inputs that a decision receives in addition to the record.
package struct DecisionContext: Sendable {
    /// The ledger's time when the record was locked.
    let now: UnixTime
    /// Whether `now` was read from the ledger rather than estimated.
    var isClockMeasured = true
    /// The newest attempt of the looked-up occurrence in the run history, or nil if there is none.
    let previousAttempt: RunRecord?
}

/// A selection of task records to read.
package enum TaskSelection: Sendable {
    case all
    case only(Set<String>)
    /// The tasks that have been due without a reservation for the given duration, plus those with the given IDs.
    case overdue(by: Duration, and: Set<String>)
}

package struct ReservationRequest: Sendable {
    let count: Int
    let duration: Duration
    /// The IDs of the tasks that the worker cannot run.
    let excluded: Set<String>
    /// The minimum heartbeat counter; a ledger with a lower one may have been restored, and reserves nothing.
    let counter: Int64
    /// The latest ledger time at which to reserve; a reservation by a fast clock would outlast the clock's correction.
    let latestTime: UnixTime
}

package struct Reservations: Sendable {
    package let tasks: LedgerTasks
    /// The time at which the next task that is not excluded can be reserved.
    let next: UnixTime?
}

/// A snapshot of task records.
package struct LedgerTasks: Sendable {
    let now: UnixTime
    /// The records by task ID; unknown and unreadable tasks are absent.
    package var records: [String: TaskRecord] = [:]
    /// The errors of the records that this version cannot read, by task ID.
    var problems: [String: ScheduleError] = [:]
    /// The JSON of the records in an earlier format, which need a ``LedgerUpgrade``.
    var outdatedRecords: [String: String] = [:]
    var state: SchedulerState = SchedulerState()

    /// Returns an unused task ID: the name, with a numeric suffix if another task has that ID.
    func freeIdentifier(for name: String, unless isTaken: (String) -> Bool) -> String {
        var id: String = name
        var number: Int = 1
        while records[id] != nil || problems[id] != nil || isTaken(id) {
            number += 1
            id = "\(name)#\(number)"
        }
        return id
    }
}

/// A snapshot of the workers' heartbeats.
package struct LedgerWorkers: Sendable {
    let now: UnixTime
    let reports: [WorkerHeartbeat]
    /// The scheduler's state, which like `counter` is filled in only in the response to a heartbeat.
    var state: SchedulerState = SchedulerState()
    var counter: Int64 = 0
}

/// The heartbeat that a worker sends to the ledger every few seconds.
package struct WorkerHeartbeat: Hashable, Sendable, Codable {
    var worker: String
    /// The amount by which the worker's clock is ahead of the ledger's, in milliseconds.
    var clockOffset: Int64
    /// An identifier that changes with the worker's offer; nil for a worker that uses format version 1.
    var offerID: String?
    /// Whether the worker is finishing its runs and starts no new ones; nil means false.
    var isDraining: Bool?
    /// The time of the heartbeat, by the ledger's clock.
    var seen: UnixTime?
    var offer: Offer?
    /// The JSON of the task definitions, if the worker uses format version 1.
    var firstFormat: String?

    private enum CodingKeys: CodingKey { case worker, clockOffset, offerID, isDraining }
}
