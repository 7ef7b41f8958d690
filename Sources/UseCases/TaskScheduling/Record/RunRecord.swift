// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
public import Redlock

/// The ledger's record of one attempt to run an occurrence.
public struct RunRecord: Hashable, Sendable, Codable {
    /// The state of an attempt.
    @nonexhaustive public enum State: String, Hashable, Sendable, Codable {
        /// The attempt is waiting for its due time or for another run to end.
        case waiting
        /// The attempt is in progress.
        case running
        /// The body returned normally.
        case succeeded
        /// The body threw an error or exceeded its time limit.
        case failed
        /// The attempt was cancelled by a shutdown, a lock loss, a newer occurrence or an operator.
        case cancelled
        /// The worker disappeared before recording a result, so the outcome is unknown.
        case lost
    }

    /// The worker that runs an attempt, and the lock grant that it holds.
    struct Holder: Hashable, Sendable, Codable {
        /// A unique identifier of the attempt.
        var attemptIdentifier: String
        var worker: String
        var token: FencingToken
        /// The concurrency slot whose lock the worker holds, or nil if the task runs one occurrence at a time.
        var slot: Int?
    }

    /// The occurrence that the attempt belongs to.
    public let occurrence: Occurrence
    /// The number of the attempt, from 1.
    public internal(set) var attempt = 1
    /// The state of the attempt.
    public internal(set) var state = State.waiting
    /// A human-readable reason for the outcome, or the note of a trigger.
    public internal(set) var detail: String?

    /// The earliest time at which the attempt may start.
    var due: UnixTime
    var holder: Holder?
    var startTime: UnixTime?
    var endTime: UnixTime?
    /// Whether the previous attempt was lost with its worker.
    var isRecovery = false
    /// The number of failed or lost attempts of the occurrence, including this one.
    var failureCount = 0
    /// The previous attempt's slot, which a waiting retry must reuse because tokens increase only within a slot.
    var formerSlot: Int?
    /// Whether the attempt must not be retried, such as when it started under an at-most-once definition.
    var isOnlyAttempt = false
    /// Whether an operator has cancelled the attempt; optional so that older records decode.
    var isCancelRequested: Bool?
    /// Whether the attempt is due whatever the delivery policy, because it is no retry of work that has run.
    var isUnconditional: Bool?

    /// The start time by the ledger's clock, or `nil` if the attempt has not started.
    public var started: Date? { startTime?.date }
    /// The end time by the ledger's clock, or `nil` if the attempt has not ended.
    public var ended: Date? { endTime?.date }
    /// The worker that ran it.
    public var worker: String? { holder?.worker }
    /// The token that it ran under.
    public var fencingToken: FencingToken? { holder?.token }
    /// The delay between the due time and the start, or `nil` if the attempt has not started.
    public var lateness: Duration? { startTime.map { $0 - due } }

    init(_ occurrence: Occurrence, due: UnixTime, detail: String? = nil) {
        self.occurrence = occurrence
        self.due = due
        self.detail = detail
    }
}

extension RunRecord {
    /// The slot in which the attempt runs, or in which it will be retried.
    var slot: Int? { holder?.slot ?? formerSlot }

    package static let shutdownReason: String = "its worker was shut down"
    package static let lockLossReason: String = "its lock was lost"

    /// Whether the attempt failed, was lost, or was interrupted by a shutdown or a lock loss.
    var needsAttention: Bool {
        state == .failed || state == .lost
            || state == .cancelled
                && [Self.shutdownReason, Self.lockLossReason].contains { detail?.hasPrefix($0) == true }
    }

    /// Whether the attempt ended, or never began, only because its worker left.
    var wasStoppedWithWorker: Bool {
        state == .lost
            || state == .cancelled && [Self.shutdownReason, Omission.Reason.superseded.detail].contains(detail)
    }

    /// Whether this is a scheduled occurrence that has never started, and so can still be skipped.
    var canBeOmitted: Bool { state == .waiting && attempt == 1 && occurrence.origin == .schedule }
}

/// A range of scheduled occurrences that were skipped.
public struct Omission: Hashable, Sendable, Codable {
    /// The reason why occurrences were skipped.
    @nonexhaustive public enum Reason: String, Hashable, Sendable, Codable {
        /// The task was still running, and its ``WhileRunning`` policy skipped them.
        case overlap
        /// A run whose worker was lost had not been retried yet, and the ``WhileRunning`` policy skipped them.
        case workerLost
        /// No worker could start them within the limits of the ``CatchUp`` policy.
        case missed
        /// The task was paused.
        case paused
        /// A new definition took effect before they could start.
        case superseded
        /// The ledger was restored or replaced, so that it is unknown whether it ran.
        case restored
    }

    /// The first skipped occurrence.
    public let first: Occurrence
    /// The last skipped occurrence, which may equal the first.
    public let last: Occurrence
    /// The number of skipped occurrences.
    public let count: Int
    /// The reason why they were skipped.
    public let reason: Reason
}

extension Omission.Reason {
    /// A readable explanation of why a waiting attempt did not start.
    var detail: String {
        switch self {
        case .overlap: "a newer occurrence was due"
        case .workerLost: "the worker of the previous run was lost"
        case .missed: "no worker could start it in time"
        case .paused: "the task was paused"
        case .superseded: "a new definition of the task leaves it out"
        case .restored: "the ledger was restored, and the outcome is unknown"
        }
    }
}

/// An entry in a task's run history; each occurrence is in one entry, however often it was attempted.
@nonexhaustive public enum AccountEntry: Hashable, Sendable {
    /// A waiting, running or finished attempt.
    case run(RunRecord)
    /// A range of skipped occurrences.
    case omission(Omission)
}
