// SPDX-License-Identifier: Apache-2.0

/// An event on a worker of a ``TaskScheduler``.
@nonexhaustive public enum ScheduleEvent: Hashable, Sendable {
    /// This worker started an attempt.
    case started(task: String, RunRecord)
    /// An attempt ended, or another worker's attempt was found to be lost.
    case ended(task: String, RunRecord)
    /// Occurrences of a task were skipped.
    case omitted(task: String, Omission)
    /// A cancelled attempt is still running after its grace period.
    case overrun(task: String, RunRecord)
    /// The ledger's definition of a task differs from this worker's; the reason says which applies and what to do.
    case definitionDiffers(task: String, DefinitionDifference, reason: String)
    /// This worker cannot start tasks for now; the reason says why and what to do.
    case standingAside(ScheduleObstacle, reason: String)
    /// Tasks start on this worker again.
    case ready
}

/// The reason why the definition in effect differs from a worker's.
@nonexhaustive public enum DefinitionDifference: String, Hashable, Sendable {
    /// The ledger has a higher revision, so that this worker leaves the task to others: a deploy is under way.
    case newerRevision
    /// The ledger has a different definition under the same revision; raise the revision to resolve it.
    case sameRevision
    /// Other workers have another definition, and no revision says which is newer: a deploy is under way.
    case awaitingOthers
    /// This worker cannot use the ledger's definition; upgrade this package or the time zone database.
    case unusable
}

/// A condition that prevents a worker from starting tasks.
@nonexhaustive public enum ScheduleObstacle: String, Hashable, Sendable {
    /// The clock of this host, or that of the ledger, is wrong.
    case clock
    /// The ledger cannot be used.
    case ledger
    /// Too few lock nodes can be used.
    case locks
}

extension ScheduleEvent: CustomStringConvertible {
    /// A one-line description of the event.
    public var description: String {
        switch self {
        case .started(let task, let run): "\(task) \(run.occurrence) runs, attempt \(run.attempt)"
        case .ended(let task, let run):
            "\(task) \(run.occurrence) \(run.state.rawValue)" + (run.detail.map { ": \($0)" } ?? "")
        case .omitted(let task, let omission): "\(task) did not run: \(omission)"
        case .overrun(let task, let run): "\(task) \(run.occurrence) was cancelled and is still running"
        case .definitionDiffers(let task, _, let reason): "\(task): \(reason)"
        case .standingAside(_, let reason): "nothing starts on this worker: \(reason)"
        case .ready: "tasks start on this worker"
        }
    }
}

extension Omission: CustomStringConvertible {
    /// The number and range of the skipped occurrences, with the reason.
    public var description: String {
        let times = count == 1 ? "\(first)" : "\(count) times from \(first) to \(last)"
        return "\(times) (\(reason.rawValue))"
    }
}
