// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The state machine of one saga, which turns call results into the next calls and into events for the log.
///
/// It has no clock and does no I/O. Its driver must **log all events, and announce the next call, before it makes that
/// call.** The log therefore shows every action that may have had an effect, whichever coordinator called it.
package struct Saga: Hashable, Sendable {
    /// The mutable state of a saga, which the log stores as JSON.
    struct Progress: Hashable, Sendable, Codable {
        /// The version of the stored format; absent in format 1, which ``LegacyProgress`` decodes.
        private(set) var format: Int = 2
        /// The index of the first stage whose results are not all logged; its steps may have been called.
        var stage = 0
        /// The description of the ``SagaAbort``; once set, it is never cleared.
        var abortReason: String?
        var steps: [String: Step] = [:]
        /// The input converted to the current version, if the saga was migrated.
        var migratedInput: String?
        /// The payloads of the events that have arrived.
        var signals: [String: SagaAnswer] = [:]
        /// The payloads that steps may have used before a correction replaced them, by step and event.
        var earlierPayloads: [String: [String: SagaAnswer]] = [:]
        /// The marks that are not yet released or compensated, by the step that set them.
        var marks: [String: Marks] = [:]
        /// The time at which the deadline was suspended, because a wait has yet to begin or a signal may be corrected.
        var deadlineSuspension: UnixTime?
    }

    struct Step: Hashable, Sendable, Codable {
        /// The result of the action.
        var answer: SagaAnswer?
        var isUndone = false
        /// The number of action calls that have begun and may have had an effect.
        var openAttempts: Int = 0
        /// The latest failure of the current operation, or nil if it has not failed.
        var setback: StepFailure?
        /// The time at which the timer fires or the event times out; nil unless the step is waiting.
        var wakeTime: UnixTime?

        var isStuck: Bool { setback?.isStuck == true }
    }

    struct StepFailure: Hashable, Sendable, Codable {
        let failures: Int
        let reason: String
        /// The time of the next retry, or nil if the step waits for an operator.
        let nextAttempt: UnixTime?
        var cause: CallResult.Cause?

        var isStuck: Bool { nextAttempt == nil }
    }

    package let id: SagaID
    var plan: SagaPlan
    let started: UnixTime
    private(set) var deadline: UnixTime
    var progress = Progress()
    /// The events that are not yet written to the log.
    var unloggedEvents: [SagaEvent] = []

    init(id: SagaID, plan: SagaPlan, started: UnixTime, deadline: UnixTime) {
        self.id = id
        self.plan = plan
        self.started = started
        self.deadline = deadline
    }

    /// Shifts the deadline, because time spent waiting does not count towards it.
    mutating func moveDeadline(by time: Duration) { deadline = deadline + time }

    subscript(step: String) -> Step {
        get { progress.steps[step] ?? Step() }
        set { progress.steps[step] = newValue }
    }

    // MARK: State

    var isCompensating: Bool { progress.abortReason != nil }

    /// The role of the steps in the current stage.
    var role: SagaPlan.Role { plan.stages[progress.stage].role }

    /// Whether the deadline or a cancellation can still abort the saga.
    ///
    /// This is false from the pivot on, because a call of the pivot may be in flight.
    var canAbort: Bool { !isCompensating && role == .compensable && !unansweredSteps.isEmpty }

    /// The steps of the current stage that have no result; empty only after the last stage.
    var unansweredSteps: [String] { plan.stages[progress.stage].steps.filter { self[$0].answer == nil } }

    /// Whether all stages are done.
    ///
    /// A finished saga skips any stages that a migration adds, because its marks may already be released.
    var isFinished: Bool { unansweredSteps.isEmpty }

    /// The reached steps that still need an action or a compensation, grouped by stage in execution order.
    var openStages: [[String]] {
        guard isCompensating else { return [unansweredSteps] }
        let reached = plan.stages.prefix(progress.stage + 1)
        return reached.reversed().filter { $0.role == .compensable }.map { $0.steps.filter(needsCompensation) }
    }

    /// Returns whether a step has yet to be compensated.
    ///
    /// An action with neither a result nor an open attempt was refused or never called, so it had no effect.
    func needsCompensation(_ name: String) -> Bool {
        let step: Step = self[name]
        return !step.isUndone
            && (step.answer != nil || step.openAttempts > 0 || step.isStuck || plan.wait(of: name) != nil)
    }

    /// The steps that a coordinator is currently working on, all from the same stage.
    var activeSteps: [String] {
        guard pendingHold == nil else { return [] }
        for steps in openStages where !steps.isEmpty {
            let active = steps.filter { !self[$0].isStuck }
            if !active.isEmpty || plan.compensationOrder == .strict { return active }
        }
        return []
    }

    var stuckSteps: [String] {
        openStages.joined().filter { self[$0].isStuck }
            + progress.marks.filter { $1.setback?.isStuck == true }.keys.sorted()
    }

    /// Returns the latest failure of a step, or of the call that holds or releases its marks.
    func setback(of step: String) -> StepFailure? { self[step].setback ?? progress.marks[step]?.setback }

    var state: SagaState {
        if !activeSteps.isEmpty || markCalls.contains(where: { progress.marks[$0.step]?.phase != .rejected }) {
            return isCompensating ? .compensating : .running
        }
        if !stuckSteps.isEmpty { return .stuck }
        return isCompensating ? .compensated : .completed
    }

    /// The time at which the saga next needs a coordinator; nil if it is stuck, or has ended and released its marks.
    var dueTime: UnixTime? {
        let first = (activeSteps + markCalls.map(\.step)).map {
            setback(of: $0)?.nextAttempt ?? wakeTime(of: $0) ?? started
        }.min()
        return first.map { canAbort ? min($0, deadline) : $0 }
    }

    var answers: SagaAnswers { SagaAnswers(byStep: progress.steps.compactMapValues(\.answer)) }

    // MARK: Calling

    /// Returns the next calls, which must not be made before the events are logged.
    mutating func nextCalls(at now: UnixTime, waitTime: (_ step: String) throws -> Duration = { _ in .zero })
        -> [PlannedCall]
    {
        resumeDeadline(at: now)
        if canAbort, now >= deadline, isSubjectToDeadline { abortAtDeadline() }
        while let step = activeSteps.first, plan.wait(of: step) != nil {
            guard endWait(of: step, at: now, waitTime) else { return [] }
        }
        // Marks are held or released one step at a time, because the stages may need different locks.
        if let call = markCalls.first(where: { setback(of: $0.step)?.nextAttempt ?? now <= now }) { return [call] }
        let steps = activeSteps.filter { self[$0].setback?.nextAttempt ?? now <= now }
        return steps.compactMap { step in beginOperation(of: step).map { PlannedCall(step: step, operation: $0) } }
    }

    /// Whether the deadline applies to the pending work; waits and the first attempt to hold marks are exempt.
    private var isSubjectToDeadline: Bool {
        markCalls.contains { setback(of: $0.step) != nil } || activeSteps.contains { self[$0].wakeTime == nil }
    }

    private mutating func beginOperation(of step: String) -> SagaCall.Operation? {
        if isCompensating { return .compensation }
        if role == .retriable { return .retriableAction }
        if role.isRepeatable || self[step].openAttempts == 0 {
            self[step].openAttempts += 1
            if !role.isRepeatable { unloggedEvents.append(SagaEvent(.announced, step: step)) }
            return .action
        }
        if role == .askablePivot { return .inquiry }
        leaveToOperator(step, because: "it may have had its effect, and must not be repeated: find out, and resolve it")
        return nil
    }

    // MARK: Transitions

    /// Enters the next stage if this one is done.
    mutating func advance(at now: UnixTime) {
        if !isCompensating, unansweredSteps.isEmpty, progress.stage + 1 < plan.stages.count {
            // If the pivot is next, this is the last opportunity to abort.
            if role == .compensable, now >= deadline { abortAtDeadline() } else { progress.stage += 1 }
        }
        if isAboutToWait { progress.deadlineSuspension = now }
    }

    private mutating func abortAtDeadline() {
        let failing: String? = (activeSteps + markCalls.map(\.step)).first { setback(of: $0) != nil }
        abort(SagaAbort(.deadline, step: failing, reason: failing.flatMap(setback)?.reason))
    }

    mutating func abort(_ cause: SagaAbort) {
        // Compensations count their own failures.
        for step in activeSteps + unansweredSteps.filter({ !self[$0].isStuck || awaitsCorrection($0) }) {
            self[step].setback = nil
        }
        for step in progress.marks.keys { progress.marks[step]?.setback = nil }
        progress.abortReason = cause.description
        unloggedEvents.append(SagaEvent(.aborted, detail: cause.description))
    }

    /// Records a step as compensated, which also removes its marks.
    mutating func markUndone(_ step: String) {
        self[step] = Step(answer: self[step].answer, isUndone: true)
        progress.marks[step] = nil
    }

    mutating func leaveToOperator(_ step: String, because reason: String, cause: CallResult.Cause? = nil) {
        var setback: StepFailure = recordStuck(step, because: reason, failures: self[step].setback?.failures ?? 0)
        setback.cause = cause
        self[step].setback = setback
    }

    /// Records a `stuck` event, and returns a failure that has no next attempt.
    mutating func recordStuck(_ step: String, because reason: String, failures: Int = 0) -> StepFailure {
        unloggedEvents.append(SagaEvent(.stuck, step: step, detail: reason))
        return StepFailure(failures: failures, reason: reason, nextAttempt: nil)
    }
}
