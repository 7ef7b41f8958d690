// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import FoundationSubset
public import Redlock
import Synchronization

/// The reason why a run is cancelled.
@nonexhaustive public enum CancellationReason: String, Hashable, Sendable {
    /// The run exceeded its time limit.
    case timeLimit
    /// A newer occurrence is due, and the task uses ``WhileRunning/cancelOther(grace:)``.
    case newerOccurrence
    /// The worker is shutting down.
    case shutdown
    /// The lock could not be renewed, or was taken away: another worker may run the task soon.
    case lockLost
    /// An operator cancelled it.
    case requested
}

/// Carries the cancellation reason from the scheduler to a run.
final class RunCancellation: Sendable {
    private let explicitReason = Mutex<CancellationReason?>(nil)
    private let isWorkerStopping: @Sendable () -> Bool

    init(isWorkerStopping: @escaping @Sendable () -> Bool) {
        self.isWorkerStopping = isWorkerStopping
    }

    var reason: CancellationReason? {
        if let reason = explicitReason.withLock(\.self) { return reason }
        guard Task.isCancelled else { return nil }
        return isWorkerStopping() ? .shutdown : .lockLost
    }

    func setReason(_ reason: CancellationReason) { explicitReason.withLock { $0 = $0 ?? reason } }
}

/// One attempt to run an occurrence, passed to the body of a task.
///
/// A run is a fenced grant: a store that checks its token rejects writes from a stalled worker after a takeover.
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
    /// The occurrence being run.
    public let occurrence: Occurrence
    /// The number of the attempt, from 1; each has a higher fencing token than those before.
    public let attempt: Int
    /// Whether the previous attempt was lost with its worker, so that its work may be partly or fully done.
    public let isRecovery: Bool
    /// The scheduled time of the last successful run, excluding backfills, or `nil` if there was none.
    public let previousSuccess: Date?
    /// The zero-based concurrency slot of this run, or `nil` if the task runs one occurrence at a time.
    public let slot: Int?

    /// The number of unsuccessful attempts between the last success and this attempt.
    package let earlierFailureCount: Int

    let cancellation: RunCancellation
    let lease: Lease<Fenced>
    /// The lease of the task's ordinary lock, if it has one.
    var ordinaryLease: Lease<Fenced>?
    let completion: RunCompletion

    /// The fencing token of this attempt.
    public var fencingToken: FencingToken { lease.fencingToken }

    /// The lock of the task.
    public var fencedResources: [FencedResource] { lease.fencedResources }

    /// The reason why this run is cancelled, or `nil` if it may continue.
    ///
    /// Read it from the run's own task, once `Task.isCancelled` is true or a cancellation error is thrown.
    public var cancellationReason: CancellationReason? { cancellation.reason }

    /// The instant until which no other worker can run the task; each lock renewal extends it.
    public var endOfValidity: ContinuousClock.Instant? {
        min(lease.validUntil, ordinaryLease?.validUntil ?? lease.validUntil)
    }

    /// The name of the ordinary lock that the run holds.
    package var ordinaryLock: String? { ordinaryLease?.resource }

    /// Checks that the lock remains valid for at least the given duration.
    ///
    /// Require at most 3 s with the default TTL of 5 s, because a healthy lease can have only about 3.3 s left. Only a
    /// store that checks the fencing token protects against a step that takes longer than expected.
    ///
    /// - Throws: `RedlockError` with `leaseEnds`.
    public func requireValid(for duration: Duration = .zero) throws(RedlockError) {
        try lease.requireValid(for: duration)
        try ordinaryLease?.requireValid(for: duration)
    }

    /// Records the run's success in a transaction of the ledger's database, atomically with the run's effects.
    ///
    /// Those effects then happen exactly once. Call this last: no other run of the task can start or end until the
    /// transaction ends.
    ///
    /// - Throws: ``ScheduleError`` with `runIsOver` if another worker has taken over, or `otherDatabase` if the ledger
    ///   is not in this database; `StorageError`. Let the error propagate so that the transaction rolls back.
    public func complete(in transaction: any SQLTransaction) throws {
        try completion.complete(in: transaction)
    }
}
