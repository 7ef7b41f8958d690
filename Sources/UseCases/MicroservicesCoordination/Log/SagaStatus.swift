// SPDX-License-Identifier: Apache-2.0

import FencedStorage
public import FoundationSubset
public import Redlock

/// A snapshot of a saga's progress, with times from the database clock.
public struct SagaStatus: Hashable, Sendable {
    /// A snapshot of one step's progress.
    public struct Step: Hashable, Sendable {
        /// The states of a step.
        @nonexhaustive public enum State: String, Hashable, Sendable {
            /// The saga has not reached the step.
            case notReached
            /// The step is being called, or waits for its next attempt.
            case running
            /// The step took effect.
            case done
            /// The step is the pivot, and the saga was aborted at it.
            case refused
            /// The step's compensation is running, or waits for its turn.
            case compensating
            /// The step had no effect, or was compensated.
            case undone
            /// The step waits for an operator.
            case stuck
            /// The step waits for its timer or event, until ``SagaStatus/Step/nextAttempt``.
            case waiting
        }

        /// The name of the step.
        public let name: String
        /// The number of the step's stage, from 1.
        public let stage: Int
        /// The state of the step.
        public let state: State
        /// The reason that the step is stuck, or that its last call failed.
        public let problem: String?
        /// The time of the next attempt after a failure, or the end of a wait.
        public let nextAttempt: Date?
    }

    /// The ID of the saga.
    public let id: SagaID
    /// The name and version of the saga's definition.
    public let version: SagaVersion
    /// The business key of the saga or the key of the job; nil if it has none.
    public let key: String?
    /// The state of the saga.
    public let state: SagaState
    /// The result, or nil while the saga is running or compensating.
    public let result: SagaResult?
    /// The reason for compensation, or nil if the saga has not been aborted.
    public let abortReason: String?
    /// Whether the saga has reached its retriable steps, and can no longer be compensated.
    public let isPastPivot: Bool
    /// All steps, in the order of their stages.
    public let steps: [Step]
    /// The time at which the saga was started.
    public let started: Date
    /// The time at which the saga is aborted, unless it has reached its pivot.
    public let deadline: Date
    /// The time at which the saga ended and its marks were released, or nil while it is open.
    public let ended: Date?
    /// The time from the start to the end, or to now while the saga is open.
    public let duration: Duration
    /// Whether the saga is open and no running coordinator has its version.
    public let isOrphaned: Bool

    init(_ saga: Saga, storedKey: String?, ended: UnixTime?, now: UnixTime, hasCoordinator: Bool) {
        id = saga.id
        version = saga.plan.version
        key = storedKey.map(saga.plan.key(ofStored:))
        state = saga.state
        result = saga.result
        abortReason = saga.progress.abortReason
        isPastPivot = saga.role == .retriable
        started = saga.started.date
        deadline = saga.deadline.date
        self.ended = ended?.date
        duration = max(.zero, (ended ?? now) - saga.started)
        isOrphaned = ended == nil && !hasCoordinator
        steps = saga.plan.stages.enumerated().flatMap { index, stage in
            stage.steps.map { name in
                let setback: Saga.StepFailure? = saga.setback(of: name)
                let subject: String =
                    saga[name].setback != nil
                    ? "" : saga.areAllStepsSettled ? "releasing its marks: " : "holding its marks: "
                return Step(
                    name: name,
                    stage: index + 1,
                    state: index > saga.progress.stage ? .notReached : saga.state(of: name, stage.role),
                    problem: setback.map { subject + $0.reason },
                    nextAttempt: (setback?.nextAttempt ?? saga.wakeTime(of: name))?.date
                )
            }
        }
    }
}

extension Saga {
    fileprivate func state(of step: String, _ role: SagaPlan.Role) -> SagaStatus.Step.State {
        if setback(of: step)?.isStuck == true { return .stuck }
        if self[step].isUndone { return .undone }
        if isCompensating { return role.isPivot ? .refused : needsCompensation(step) ? .compensating : .undone }
        return self[step].answer != nil ? .done : wakeTime(of: step) == nil ? .running : .waiting
    }
}

/// An event in a saga's timeline, with its time and author.
public struct SagaTimelineEntry: Hashable, Sendable {
    /// The logged event.
    public let event: SagaEvent
    /// The time at which the event was logged.
    public let time: Date
    /// The participant that was called.
    public let participant: String?
    /// The name of the coordinator, operator or sender that caused the event.
    public let author: String
    /// The token of the coordinator; nil for an operator and for a migration.
    public let fencingToken: FencingToken?

    init(_ row: SQLRow) throws {
        let operation = try row.get("operation", as: String?.self).flatMap(SagaCall.Operation.init)
        event = try SagaEvent(
            row.getCase("kind"),
            step: row.get("step"),
            operation: operation,
            detail: row.get("detail")
        )
        time = try row.get("at_ms", as: UnixTime.self).date
        participant = try row.get("participant")
        author = try row.get("author")
        fencingToken = try row.get("token")
    }
}
