// SPDX-License-Identifier: Apache-2.0

import Redlock

/// One saga as a value: results of calls go in; the next calls, and events for the log, come out.
///
/// It has no clock and does no I/O. Its driver keeps one rule: **the log has all events, and knows of the next call, before that is
/// made.** So the log shows every action that may have had an effect, whichever coordinator called it.
package struct Saga: Hashable, Sendable {
    /// What the log keeps as JSON.
    struct Progress: Hashable, Sendable, Codable {
        /// The first format has no such field; see ``FirstProgress``.
        private(set) var format: Int = 2
        /// The stage after the last one whose answers are logged: its steps may have been called.
        var stage = 0
        /// Why the saga is compensated.
        ///
        /// Once it is set, it stays.
        var abortReason: String?
        var steps: [String: Step] = [:]
        /// The input for the present version, if the saga was started in another.
        var migratedInput: String?
        /// The payloads of the events that have arrived.
        var signals: [String: SagaAnswer] = [:]
        /// The payloads with which steps may have had their effect before a correction, by step and event.
        var earlierPayloads: [String: [String: SagaAnswer]] = [:]
        /// By the step that has set them, until they are released or compensated.
        var marks: [String: Marks] = [:]
        /// Since when the deadline is suspended, because a wait has yet to begin or a signal may be corrected.
        var deadlineSuspension: UnixTime?
    }

    struct Step: Hashable, Sendable, Codable {
        /// That of the action.
        var answer: SagaAnswer?
        var isUndone = false
        /// How many calls of its action have begun, and are not known to have had no effect.
        var openAttempts: Int = 0
        /// Why the present operation is not done yet; nil until it fails.
        var setback: Setback?
        /// When its timer fires or its event times out; nil unless it is waiting.
        var wakeTime: UnixTime?

        var isStuck: Bool { setback?.isStuck == true }
    }

    struct Setback: Hashable, Sendable, Codable {
        let failures: Int
        let reason: String
        /// Nil if the step waits for an operator.
        let nextAttempt: UnixTime?
        var cause: CallResult.Cause?

        var isStuck: Bool { nextAttempt == nil }
    }

    package let id: SagaID
    var plan: SagaPlan
    let started: UnixTime
    private(set) var deadline: UnixTime
    var progress = Progress()
    /// What has happened, and is not in the log yet.
    var unloggedEvents: [SagaEvent] = []

    init(id: SagaID, plan: SagaPlan, started: UnixTime, deadline: UnixTime) {
        (self.id, self.plan, self.started, self.deadline) = (id, plan, started, deadline)
    }

    /// Time that the saga spends waiting does not count towards its deadline.
    mutating func moveDeadline(by time: Duration) { deadline = deadline + time }

    subscript(step: String) -> Step {
        get { progress.steps[step] ?? Step() }
        set { progress.steps[step] = newValue }
    }

    // MARK: Where it stands

    var isCompensating: Bool { progress.abortReason != nil }

    /// The role of the steps in the last stage that it has entered.
    var role: SagaPlan.Role { plan.stages[progress.stage].role }

    /// Whether the deadline can still turn it back.
    ///
    /// From the pivot on it cannot: a call may be on its way.
    var canTurnBack: Bool { !isCompensating && role == .compensable && !unansweredSteps.isEmpty }

    /// The steps of the current stage that have no answer; empty only after the last stage.
    var unansweredSteps: [String] { plan.stages[progress.stage].steps.filter { self[$0].answer == nil } }

    /// Whether all its stages are done; its marks may already be released, so it skips any stages that a migration adds.
    var isFinished: Bool { unansweredSteps.isEmpty }

    /// The steps that have work left and were reached, stage by stage, in the order of that work.
    var openStages: [[String]] {
        guard isCompensating else { return [unansweredSteps] }
        let reached = plan.stages.prefix(progress.stage + 1)
        return reached.reversed().filter { $0.role == .compensable }.map { $0.steps.filter(needsCompensation) }
    }

    /// An action without an open attempt was refused, or never called.
    func needsCompensation(_ name: String) -> Bool {
        let step: Step = self[name]
        return !step.isUndone
            && (step.answer != nil || step.openAttempts > 0 || step.isStuck || plan.wait(of: name) != nil)
    }

    /// The steps that a coordinator works on now; all are of one stage.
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

    /// Why a step, or the call about its marks, is not done yet.
    func setback(of step: String) -> Setback? { self[step].setback ?? progress.marks[step]?.setback }

    var state: SagaState {
        if !activeSteps.isEmpty || markCalls.contains(where: { progress.marks[$0.step]?.phase != .rejected }) {
            return isCompensating ? .compensating : .running
        }
        if !stuckSteps.isEmpty { return .stuck }
        return isCompensating ? .compensated : .completed
    }

    /// From when on a coordinator has something to do; nil if the saga is stuck, or has ended and released its marks.
    var due: UnixTime? {
        let first = (activeSteps + markCalls.map(\.step)).map {
            setback(of: $0)?.nextAttempt ?? wakeTime(of: $0) ?? started
        }.min()
        return first.map { canTurnBack ? min($0, deadline) : $0 }
    }

    var answers: SagaAnswers { SagaAnswers(byStep: progress.steps.compactMapValues(\.answer)) }

    // MARK: Calling

    /// The calls to make now, once the events are logged.
    mutating func nextCalls(at now: UnixTime, waitTime: (_ step: String) throws -> Duration = { _ in .zero })
        -> [PlannedCall]
    {
        resumeDeadline(at: now)
        if canTurnBack, now >= deadline, isSubjectToDeadline { abortAtDeadline() }
        while let step = activeSteps.first, plan.wait(of: step) != nil {
            guard endWait(of: step, at: now, waitTime) else { return [] }
        }
        // One at a time, because their stages may need different locks.
        if let call = markCalls.first(where: { setback(of: $0.step)?.nextAttempt ?? now <= now }) { return [call] }
        let steps = activeSteps.filter { self[$0].setback?.nextAttempt ?? now <= now }
        return steps.compactMap { step in beginOperation(of: step).map { PlannedCall(step: step, operation: $0) } }
    }

    /// A wait is exempt, and so is the first attempt to hold marks.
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

    /// Takes the results of the calls of one round.
    ///
    /// - Parameter chance: from 0 to 1; it spreads the next attempts of sagas that failed together.
    mutating func receive(
        _ results: [(call: PlannedCall, result: CallResult)],
        at now: UnixTime,
        retrying policy: SagaRetryPolicy,
        chance: Double
    ) {
        let retry: RetryPlan = RetryPlan(policy: policy, now: now, chance: chance)
        let wasFinished: Bool = isFinished
        var refusal: String?
        for (call, result) in results {
            let step = call.step
            if call.marks != nil {
                receiveMarkResult(result, of: call, retry)
                continue
            }
            unloggedEvents.append(SagaEvent(call, result))
            if call.operation == .action, closesAttempt(result) { self[step].openAttempts -= 1 }
            if isCompensating, call.operation != .compensation {
                receiveAfterCancellation(result, of: step)
                continue
            }
            switch result {
            case .answered(let outcome) where outcome.kind == .emptyCompensation && self[step].answer != nil:
                leaveToOperator(step, because: "it is done, and the barrier has found nothing to undo: undo it by hand")
            case .answered where isCompensating: markUndone(step)
            case .answered(let outcome):
                self[step] = Step(answer: outcome.answer)
                if outcome.hasMarks == true, role.isRepeatable { noteMarks(of: step) }
            case .refused(let reason, _) where isCompensating || role == .retriable:
                leaveToOperator(step, because: "refused, though it must succeed: \(reason)")
            case .refused(let reason, _):
                self[step].setback = nil
                refusal = refusal ?? "\(step) was refused: \(reason)"
            case .postponed(let reason, let pause, _), .unknown(let reason, let pause):
                let setback: Setback = nextSetback(of: step, because: reason, after: pause, retry)
                self[step].setback = setback
            case .needsOperator(let reason, let cause): noteObstacle(reason, cause, of: call, at: now)
            }
        }
        if let refusal { abort(because: refusal) }
        if !wasFinished { advance(at: now) }
    }

    /// Whether the call of an action leaves nothing to compensate or to ask about.
    private func closesAttempt(_ result: CallResult) -> Bool {
        switch result {
        case .refused(_, let isBehindBarrier), .postponed(_, _, let isBehindBarrier):
            !isBehindBarrier || role != .compensable
        case .answered, .unknown, .needsOperator: false
        }
    }

    /// What decides the time of the next attempt.
    struct RetryPlan {
        let policy: SagaRetryPolicy
        let now: UnixTime
        let chance: Double

        func setback(after failures: Int, because reason: String, atLeast wish: Duration? = nil) -> Setback {
            let pause: Duration = policy.pause(afterFailures: failures, atLeast: wish ?? .zero, chance: chance)
            return Setback(failures: failures, reason: reason, nextAttempt: now + pause)
        }
    }

    /// Plans another attempt, unless this was the last and no deadline can end the saga.
    mutating func nextSetback(of step: String, because reason: String, after wish: Duration?, _ retry: RetryPlan)
        -> Setback
    {
        let failures: Int = (setback(of: step)?.failures ?? 0) + 1
        guard failures >= retry.policy.attempts, !canTurnBack else {
            return retry.setback(after: failures, because: reason, atLeast: wish)
        }
        return stuck(step, because: "attempt \(failures) was the last: \(reason)", failures: failures)
    }

    // MARK: Transitions

    /// Enters the next stage if this one is done.
    mutating func advance(at now: UnixTime) {
        if !isCompensating, unansweredSteps.isEmpty, progress.stage + 1 < plan.stages.count {
            // The last moment to turn back, if the pivot is next.
            if role == .compensable, now >= deadline { abortAtDeadline() } else { progress.stage += 1 }
        }
        if isAboutToWait { progress.deadlineSuspension = now }
    }

    private mutating func abortAtDeadline() {
        let obstacles = (activeSteps + markCalls.map(\.step)).compactMap { step in
            setback(of: step).map { "; \(step): \($0.reason)" }
        }
        abort(because: "the deadline has passed" + (obstacles.first ?? ""))
    }

    mutating func abort(because reason: String) {
        // Compensations count their own failures.
        for step in activeSteps + unansweredSteps.filter({ !self[$0].isStuck || awaitsCorrection($0) }) {
            self[step].setback = nil
        }
        for step in progress.marks.keys { progress.marks[step]?.setback = nil }
        progress.abortReason = reason
        unloggedEvents.append(SagaEvent(.aborted, detail: reason))
    }

    /// A compensation also removes the marks of its step.
    mutating func markUndone(_ step: String) {
        (self[step], progress.marks[step]) = (Step(answer: self[step].answer, isUndone: true), nil)
    }

    mutating func leaveToOperator(_ step: String, because reason: String, cause: CallResult.Cause? = nil) {
        var setback: Setback = stuck(step, because: reason, failures: self[step].setback?.failures ?? 0)
        setback.cause = cause
        self[step].setback = setback
    }

    /// Records the event, and returns the setback of a step that needs an operator.
    mutating func stuck(_ step: String, because reason: String, failures: Int = 0) -> Setback {
        unloggedEvents.append(SagaEvent(.stuck, step: step, detail: reason))
        return Setback(failures: failures, reason: reason, nextAttempt: nil)
    }
}
