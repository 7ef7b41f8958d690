// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import FoundationSubset
public import Redlock
import Synchronization

/// Why a run is to stop.
@nonexhaustive public enum CancellationReason: String, Hashable, Sendable {
    /// It has taken longer than it may.
    case timeLimit
    /// A newer occurrence is due, and the rule of the task has that take its place.
    case newerOccurrence
    /// Its worker is to end.
    case shutdown
    /// The lock could not be renewed, or was taken away: another worker may run the task soon.
    case lockLost
    /// An operator cancelled it.
    case requested
}

/// Tells a run why it is cancelled.
final class RunCancellation: Sendable {
    private let told = Mutex<CancellationReason?>(nil)
    private let isWorkerStopping: @Sendable () -> Bool

    init(isWorkerStopping: @escaping @Sendable () -> Bool) {
        self.isWorkerStopping = isWorkerStopping
    }

    var reason: CancellationReason? {
        if let reason = told.withLock(\.self) { return reason }
        guard Task.isCancelled else { return nil }
        return isWorkerStopping() ? .shutdown : .lockLost
    }

    func tell(_ reason: CancellationReason) { told.withLock { $0 = $0 ?? reason } }
}

/// One attempt to run an occurrence, as the body of its task is given it.
///
/// It is a grant: stores that compare its token refuse what a worker writes that was paused, while another one has taken over.
///
/// ```swift
/// try await database.write(under: run) { transaction in
///     try transaction.run("UPDATE accounts SET interest = interest + 1")
///     try run.complete(in: transaction)
/// }
/// ```
public struct Run: FencedGrant {
    /// The name of the task.
    public let task: String
    /// What is run.
    public let occurrence: Occurrence
    /// The number of the attempt, from 1; each has a higher fencing token than those before.
    public let attempt: Int
    /// Whether the worker of the attempt before was gone before it told the end: its work may be done, in part or as a whole.
    public let isRecovery: Bool
    /// What the last run that succeeded was scheduled for; nil if there was none.
    ///
    /// Backfills do not count.
    public let previousSuccess: Date?
    /// Which of the places it has in which occurrences run at the same time, from 0; nil if the task runs one at a time.
    public let slot: Int?

    let cancellation: RunCancellation
    let lease: Lease<Fenced>
    let completion: RunCompletion

    /// The number of the grant.
    public var fencingToken: FencingToken { lease.fencingToken }

    /// The lock of the task.
    public var fencedResources: [FencedResource] { lease.fencedResources }

    /// Why this run is to stop; nil while it may go on.
    ///
    /// Ask it in the task of the run, once `Task.isCancelled` is true or an error tells of it: to keep half of the work, for example, if
    /// another worker is to go on with it.
    public var cancellationReason: CancellationReason? { cancellation.reason }

    /// Until when no other worker can run the task, as far as is proved now; every renewal of the lock moves it.
    public var endOfValidity: ContinuousClock.Instant? { lease.validUntil }

    /// Throws unless a step of the given length fits into what is proved of the lock.
    ///
    /// It says nothing of a step that takes longer than it was thought to: only a store that compares the token does.
    ///
    /// - Throws: `RedlockError` with `leaseEnds`.
    public func requireValid(for duration: Duration = .zero) throws(RedlockError) {
        try lease.requireValid(for: duration)
    }

    /// Records the success of the run in a transaction of the database that has the ledger, so that the effect and the record
    /// are kept together or not at all.
    ///
    /// Where the ledger is in the database that the work changes, this makes the work happen exactly once. Call it as the last
    /// step: until the end of the transaction, no other run of the task can begin or end.
    ///
    /// - Throws: ``ScheduleError`` with `runIsOver` if another worker has taken over, and with `otherDatabase` if the ledger is not
    ///   in a database with SQL; `StorageError`. The transaction is undone with the error, as long as its body does not catch it.
    public func complete(in transaction: any SQLTransaction) throws {
        try completion.complete(in: transaction)
    }
}
