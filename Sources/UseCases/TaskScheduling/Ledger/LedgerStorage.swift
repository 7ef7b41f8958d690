// SPDX-License-Identifier: Apache-2.0

import Redlock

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

    /// Changes the state of a scheduler and several tasks in one step, or nothing.
    ///
    /// No two such decisions about a scheduler overlap. The decision may add records whose IDs are free, and may run more than once.
    func decide<Answer: Sendable>(
        in scheduler: String,
        about identifiers: Set<String>,
        _ decision: @escaping @Sendable (inout Deployment) throws -> Answer
    ) async throws -> Answer

    /// Hides the tasks that have been due longest from other requests, until the reservation ends or the record changes.
    ///
    /// A reservation is a hint: the decision that starts a run does not depend on it.
    func reserve(_ request: ReservationRequest, in scheduler: String) async throws -> Reservations

    /// The names of the schedulers that have tasks or a state.
    func schedulers() async throws -> Set<String>

    /// The state of a scheduler, and records that are no older.
    func tasks(of scheduler: String, _ selection: TaskSelection) async throws -> LedgerTasks

    /// Stores a heartbeat, and the offer if it has one; an offer also deletes the heartbeats that are over a day old.
    ///
    /// - Parameter counter: the ledger's counter rises unless it is below this value, or the value is nil.
    /// - Returns: all workers of the last hour, this one included, without their offers.
    func report(_ worker: WorkerReport, of scheduler: String, counter: Int64?) async throws -> LedgerWorkers

    /// The workers that were seen within a time, with their offers.
    func workers(of scheduler: String, within age: Duration) async throws -> LedgerWorkers

    /// The account of a task, the newest entries first.
    ///
    /// - Parameters:
    ///   - start: only entries about occurrences of that time and later; nil for all.
    ///   - end: only entries whose last occurrence is at that time or earlier; nil for all.
    ///   - limit: how many at most.
    func account(of task: TaskKey, since start: UnixTime?, through end: UnixTime?, limit: Int) async throws
        -> [AccountEntry]

    /// The accounts of several tasks, in the order of the request.
    func accounts(_ wanted: [(task: TaskKey, start: UnixTime?)], through end: UnixTime?, limit: Int) async throws
        -> [[AccountEntry]]

    /// Deletes the entries of an account that ended before a time; the record stays, so that nothing runs again.
    ///
    /// - Returns: how many entries there were.
    func purge(_ task: TaskKey, endedBefore time: UnixTime) async throws -> Int

    /// Tells when to read the records again: at the beginning, and when an operator or a deploy has changed one.
    ///
    /// Claims and ends of runs may show or not.
    func changes(of scheduler: String) -> AsyncStream<Void>
}

extension LedgerStorage {
    /// Reads the accounts concurrently.
    package func accounts(_ wanted: [(task: TaskKey, start: UnixTime?)], through end: UnixTime?, limit: Int)
        async throws -> [[AccountEntry]]
    {
        try await withThrowingTaskGroup(of: (Int, [AccountEntry]).self) { group in
            for (index, (task, start)) in wanted.enumerated() {
                group.addTask { (index, try await account(of: task, since: start, through: end, limit: limit)) }
            }
            return try await group.reduce(into: wanted.map { _ in [] }) { $0[$1.0] = $1.1 }
        }
    }
}

/// A task in a ledger, which several schedulers may share.
package struct TaskKey: Hashable, Sendable {
    package let scheduler: String
    /// Its permanent ID.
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
}

/// Which records to read, by their IDs.
package enum TaskSelection: Sendable {
    case all
    case only(Set<String>)
    /// Those that have been waiting for a reservation for some time, and others.
    case overdue(by: Duration, and: Set<String>)
}

package struct ReservationRequest: Sendable {
    let count: Int
    let duration: Duration
    /// The IDs of the tasks that the worker cannot run.
    let excluded: Set<String>
    /// Nothing is reserved if the ledger's counter is lower, because it may have been restored.
    let counter: Int64
    /// Nothing is reserved if the ledger's clock is later, because the reservation would outlast its correction.
    let latestTime: UnixTime
}

package struct Reservations: Sendable {
    package let tasks: LedgerTasks
    /// When the next task that is not excluded can be reserved.
    let next: UnixTime?
}

/// Records as they were at one moment.
package struct LedgerTasks: Sendable {
    let now: UnixTime
    /// By ID; those that the ledger does not know are missing.
    package var records: [String: TaskRecord] = [:]
    /// What is wrong with records that this version cannot read, by ID; they are missing as well.
    var problems: [String: ScheduleError] = [:]
    /// The records in the first format, which need a ``LedgerUpgrade``.
    var firstFormat: [String: String] = [:]
    var state: SchedulerState = SchedulerState()
}

/// What workers said of themselves.
package struct LedgerWorkers: Sendable {
    let now: UnixTime
    let reports: [WorkerReport]
    /// Read only with a heartbeat, as is the counter.
    var state: SchedulerState = SchedulerState()
    var counter: Int64 = 0
}

/// What a worker says of itself, every few seconds.
package struct WorkerReport: Hashable, Sendable, Codable {
    var worker: String
    /// How far the clock of the worker's host is ahead of the ledger's, in milliseconds.
    var clockOffset: Int64
    /// Changes with the offer; nil in the first format.
    var offerID: String?
    /// Whether it only lets its runs come to their end; nil stands for no.
    var isDraining: Bool?
    /// When it said so, by the ledger's clock.
    var seen: UnixTime?
    var offer: Offer?
    /// The definitions in the first format, as JSON.
    var firstFormat: String?

    private enum CodingKeys: CodingKey { case worker, clockOffset, offerID, isDraining }
}
