// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
public import Redlock

/// One attempt to run an occurrence of a task, as the ledger has it.
public struct RunRecord: Hashable, Sendable, Codable {
    /// How far an attempt has come.
    @nonexhaustive public enum State: String, Hashable, Sendable, Codable {
        /// It has not begun: it waits for its time, or for the end of another run.
        case waiting
        /// It runs.
        case running
        /// It ended without an error.
        case succeeded
        /// It ended with an error, or took longer than it may.
        case failed
        /// It was cancelled, as its worker was shut down, its lock was lost, or another occurrence was due.
        case cancelled
        /// Its worker was gone before it told the end, so that it is not known whether it did its work.
        case lost
    }

    /// Who runs an attempt, and under which grant.
    struct Holder: Hashable, Sendable, Codable {
        /// A name that no other attempt has.
        var attemptIdentifier: String
        var worker: String
        var token: FencingToken
        /// The slot whose lock the worker has; nil for the lock of the task itself, where one occurrence runs at a time.
        var slot: Int?
    }

    /// What is run.
    public let occurrence: Occurrence
    /// The number of the attempt, from 1.
    public internal(set) var attempt = 1
    /// How far it has come.
    public internal(set) var state = State.waiting
    /// Why it ended, or what its origin says, for people; nil if there is nothing to say.
    public internal(set) var detail: String?

    /// From when on it may begin.
    var due: UnixTime
    var holder: Holder?
    var startTime: UnixTime?
    var endTime: UnixTime?
    /// Whether the attempt before it was lost.
    var isRecovery = false
    /// How many attempts of the occurrence have failed or were lost, this one included.
    var failureCount = 0
    /// The slot of the attempt before, while this one waits for it: only within one slot is the next token higher.
    var formerSlot: Int?
    /// Whether it began under a definition that allows no other attempt.
    var isOnlyAttempt = false
    /// Set when an operator has cancelled it; optional, so that older records decode.
    var isCancelRequested: Bool?

    /// When it began, by the clock of the ledger; nil if it did not.
    public var started: Date? { startTime?.date }
    /// When it ended, by the clock of the ledger; nil if it did not.
    public var ended: Date? { endTime?.date }
    /// The worker that ran it.
    public var worker: String? { holder?.worker }
    /// The token that it ran under.
    public var fencingToken: FencingToken? { holder?.token }
    /// How much later it began than it was due; nil if it did not.
    public var lateness: Duration? { startTime.map { $0 - due } }

    init(_ occurrence: Occurrence, due: UnixTime, detail: String? = nil) {
        self.occurrence = occurrence
        self.due = due
        self.detail = detail
    }
}

extension RunRecord {
    /// Where it runs, or is to run again.
    var slot: Int? { holder?.slot ?? formerSlot }

    package static let shutdownReason: String = "its worker was shut down"
    package static let lockLossReason: String = "its lock was lost"

    /// Whether it failed, was lost, or was interrupted without a request.
    var needsAttention: Bool {
        state == .failed || state == .lost
            || state == .cancelled
                && [Self.shutdownReason, Self.lockLossReason].contains { detail?.hasPrefix($0) == true }
    }

    /// Whether it is a time of the schedule that has not begun, so that it can still be left out.
    var canBeOmitted: Bool { state == .waiting && attempt == 1 && occurrence.origin == .schedule }
}

/// Times at which a task was due by its schedule and did not run.
public struct Omission: Hashable, Sendable, Codable {
    /// Why it did not run.
    @nonexhaustive public enum Reason: String, Hashable, Sendable, Codable {
        /// It still ran, and its rule for that leaves them out.
        case overlap
        /// The worker of a run was gone, and the run was not repeated yet; its rule for what is due while it runs leaves them out.
        case workerLost
        /// No worker could start it in time, and its rule for catching up leaves them out.
        case missed
        /// It was paused.
        case paused
        /// A new definition came before it could start.
        case superseded
        /// The ledger was restored or replaced, so that it is unknown whether it ran.
        case restored
    }

    /// The first time that did not run.
    public let first: Occurrence
    /// The last one, which may be the first.
    public let last: Occurrence
    /// How many there were.
    public let count: Int
    /// Why they did not run.
    public let reason: Reason
}

extension Omission.Reason {
    /// Why an attempt that was to come did not, for people.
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

/// What the ledger tells of the times at which a task was due: each is in one entry, however often it was attempted.
@nonexhaustive public enum AccountEntry: Hashable, Sendable {
    /// An attempt that has ended, or is under way, or waits.
    case run(RunRecord)
    /// Times at which the task did not run.
    case omission(Omission)
}
