// SPDX-License-Identifier: Apache-2.0

import FencedStorage
public import FoundationSubset
public import Redlock

/// Where one saga stands.
///
/// Its times are those of the database.
public struct SagaStatus: Hashable, Sendable {
    /// Where one step stands.
    public struct Step: Hashable, Sendable {
        /// The states of a step; more may come.
        @nonexhaustive public enum State: String, Hashable, Sendable {
            /// The saga has not come to it.
            case notReached
            /// It is being called, or waits for its next attempt.
            case running
            /// Its effect is there.
            case done
            /// It is the pivot, and has turned the saga back.
            case refused
            /// Its compensation is being called, or waits for its turn.
            case compensating
            /// Its effect is not there, or not any more.
            case undone
            /// It waits for an operator.
            case stuck
            /// It waits for its timer or its event, until ``SagaStatus/Step/nextAttempt``.
            case waiting
        }

        /// Its name.
        public let name: String
        /// The number of its stage, from 1.
        public let stage: Int
        /// Where it stands.
        public let state: State
        /// Why it is stuck, or why its last call has failed.
        public let problem: String?
        /// When it is called again after that failure.
        public let nextAttempt: Date?
    }

    /// The saga.
    public let id: SagaID
    /// The definition that it runs by.
    public let version: SagaVersion
    /// Where it stands.
    public let state: SagaState
    /// What it has come to; nil while it goes on.
    public let result: SagaResult?
    /// Why it has turned back; nil while it goes forward.
    public let abortReason: String?
    /// Whether it has reached its retriable steps, and only goes forward.
    public let isPastPivot: Bool
    /// All steps, in the order of their stages.
    public let steps: [Step]
    /// When it was started.
    public let started: Date
    /// When it turns back, if it has not reached its pivot.
    public let deadline: Date
    /// When it has ended, and its marks were released.
    public let ended: Date?
    /// How long it has taken, or has been open.
    public let duration: Duration
    /// Whether it is open, and no running coordinator has its version.
    public let isOrphaned: Bool

    init(_ saga: Saga, ended: UnixTime?, now: UnixTime, hasCoordinator: Bool) {
        (id, version, state, result) = (saga.id, saga.plan.version, saga.state, saga.result)
        abortReason = saga.progress.abortReason
        isPastPivot = saga.role == .retriable
        (started, deadline, self.ended) = (saga.started.date, saga.deadline.date, ended?.date)
        duration = max(.zero, (ended ?? now) - saga.started)
        isOrphaned = ended == nil && !hasCoordinator
        steps = saga.plan.stages.enumerated().flatMap { place, stage in
            stage.steps.map { name in
                let setback: Saga.Setback? = saga.setback(of: name)
                let subject: String =
                    saga[name].setback != nil ? "" : saga.areStepsOver ? "releasing its marks: " : "holding its marks: "
                return Step(
                    name: name,
                    stage: place + 1,
                    state: place > saga.progress.stage ? .notReached : saga.state(of: name, stage.role),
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

/// An event of a saga, as the log has it.
public struct SagaTimelineEntry: Hashable, Sendable {
    /// What has happened.
    public let event: SagaEvent
    /// When it was logged.
    public let time: Date
    /// The participant that was called.
    public let participant: String?
    /// The coordinator or the operator.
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
        (participant, author, fencingToken) = try (row.get("participant"), row.get("author"), row.get("token"))
    }
}
