// SPDX-License-Identifier: Apache-2.0

import Redlock

/// One saga as a value: results of calls go in; the next calls, and events for the log, come out.
///
/// It has no clock and does no I/O. Its driver keeps one rule: **the log has all events before the next call is made.** So a former
/// coordinator can be in no later stage than the log shows, and never compensates what its successor completes.
package struct Saga: Hashable, Sendable {
    /// What the log keeps as JSON.
    struct Progress: Hashable, Sendable, Codable {
        /// The stage after the last one whose answers are logged: its steps may have been called.
        var stage = 0
        /// Why the saga is compensated.
        ///
        /// Once it is set, it stays.
        var abortReason: String?
        var steps: [String: Step] = [:]
        /// The input for the present version, if the saga was started in another.
        var migratedInput: String?
    }

    struct Step: Hashable, Sendable, Codable {
        /// That of the action.
        var answer: SagaAnswer?
        var isUndone = false
        /// Whether a pivot that must not be repeated may have been called.
        var isInDoubt = false
        /// Why the present operation is not done yet; nil until it fails.
        var setback: Setback?
        /// When its timer fires or its event times out; nil unless it is waiting.
        var wakeTime: UnixTime?

        var isStuck: Bool { setback != nil && setback?.nextAttempt == nil }
    }

    struct Setback: Hashable, Sendable, Codable {
        let failures: Int
        let reason: String
        /// Nil if the step waits for an operator.
        let nextAttempt: UnixTime?
    }

    package let id: SagaID
    var plan: SagaPlan
    let started: UnixTime
    /// Waits postpone it by their length.
    var deadline: UnixTime
    var progress = Progress()
    /// Whether its row was read after its end, which an older coordinator logs without releasing marks.
    var hasEnded: Bool = false
    /// What has happened, and is not in the log yet.
    var unloggedEvents: [SagaEvent] = []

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
        // The stage without answers is included. There a compensation is real, or it blocks an action that is on its way.
        let reached = plan.stages.prefix(progress.stage + 1)
        return reached.reversed().filter { $0.role == .compensable }.map { $0.steps.filter { !self[$0].isUndone } }
    }

    /// The steps that a coordinator works on now; all are of one stage.
    var activeSteps: [String] {
        if let step = nextMarkStep { return self[step].isStuck ? [] : [step] }
        for steps in openStages where !steps.isEmpty {
            let active = steps.filter { !self[$0].isStuck }
            if !active.isEmpty || plan.compensationOrder == .strict { return active }
        }
        return []
    }

    var stuckSteps: [String] { (openStages.joined() + [nextMarkStep].compactMap(\.self)).filter { self[$0].isStuck } }

    var state: SagaState {
        if !activeSteps.isEmpty { return isCompensating ? .compensating : .running }
        if !stuckSteps.isEmpty { return .stuck }
        return isCompensating ? .compensated : .completed
    }

    /// From when on a coordinator has something to do; nil if it has ended or is stuck.
    var due: UnixTime? {
        let first = activeSteps.map { self[$0].setback?.nextAttempt ?? wakeTime(of: $0) ?? started }.min()
        return first.map { canTurnBack ? min($0, deadline) : $0 }
    }

    var answers: SagaAnswers {
        SagaAnswers(
            byStep: progress.steps.filter { !$0.key.utf8.contains(UInt8(ascii: ":")) }.compactMapValues(\.answer)
        )
    }

    // MARK: Calling

    /// The calls to make now, once the events are logged.
    mutating func nextCalls(at now: UnixTime, waitTime: (_ step: String) throws -> Duration = { _ in .zero })
        -> [PlannedCall]
    {
        resumeDeadline(at: now)
        if canTurnBack, now >= deadline, activeSteps.contains(where: isSubjectToDeadline) { abortAtDeadline() }
        while let step = activeSteps.first, plan.wait(of: step) != nil {
            guard endWait(of: step, at: now, waitTime) else { return [] }
        }
        let steps = activeSteps.filter { self[$0].setback?.nextAttempt ?? now <= now }
        return steps.compactMap { step in beginOperation(of: step).map { PlannedCall(step: step, operation: $0) } }
    }

    /// A wait is exempt, and so is the first attempt to hold marks.
    private func isSubjectToDeadline(_ step: String) -> Bool {
        MarkStep(step) == nil ? self[step].wakeTime == nil : self[step].setback != nil
    }

    private mutating func beginOperation(of step: String) -> SagaCall.Operation? {
        if MarkStep(step) != nil { return .inquiry }
        if isCompensating { return .compensation }
        if role.isRepeatable { return role == .retriable ? .retriableAction : .action }
        guard self[step].isInDoubt else {
            self[step].isInDoubt = true
            unloggedEvents.append(SagaEvent(.announced, step: step))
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
        func planRetry(of step: String, because reason: String, after wish: Duration?) {
            let failures = (self[step].setback?.failures ?? 0) + 1
            let next = now + policy.pause(afterFailures: failures, atLeast: wish ?? .zero, chance: chance)
            self[step].setback = Setback(failures: failures, reason: reason, nextAttempt: next)
            if failures >= policy.attempts, !canTurnBack {
                leaveToOperator(step, because: "attempt \(failures) was the last: \(reason)")
            }
        }
        let wasFinished: Bool = isFinished
        var refusal: String?
        for (call, result) in results {
            let step = call.step
            unloggedEvents.append(SagaEvent(call, result))
            if let mark = MarkStep(step), receiveMarkResult(result, of: mark) { continue }
            if isCompensating, call.operation != .compensation, MarkStep(step) == nil {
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
            case .refused(let reason) where isCompensating || role == .retriable:
                leaveToOperator(step, because: "refused, though it must succeed: \(reason)")
            case .refused(let reason):
                self[step] = Step()
                refusal = refusal ?? "\(step) was refused: \(reason)"
            case .postponed(let reason, let pause):
                if call.operation == .action { self[step].isInDoubt = false }
                planRetry(of: step, because: reason, after: pause)
            case .unknown(let reason, let pause): planRetry(of: step, because: reason, after: pause)
            case .needsOperator(let reason):
                let isCorrectable: Bool = call.operation != .inquiry && namesPayload(reason)
                leaveToOperator(step, because: reason + (isCorrectable ? Self.correctionAdvice : ""))
                if awaitsCorrection(step) { deadlineSuspension = deadlineSuspension ?? now }
            }
        }
        if let refusal { abort(because: refusal) }
        if !wasFinished { advance(at: now) }
    }

    // MARK: Transitions

    /// Enters the next stage if this one is done.
    mutating func advance(at now: UnixTime) {
        if !isCompensating, unansweredSteps.isEmpty, progress.stage + 1 < plan.stages.count {
            // The last moment to turn back, if the pivot is next.
            if role == .compensable, now >= deadline { abortAtDeadline() } else { progress.stage += 1 }
        }
        if isAboutToWait { deadlineSuspension = now }
    }

    private mutating func abortAtDeadline() {
        let obstacles = activeSteps.compactMap { step in self[step].setback.map { "; \(step): \($0.reason)" } }
        abort(because: "the deadline has passed" + (obstacles.first ?? ""))
    }

    mutating func abort(because reason: String) {
        // Compensations count their own failures.
        for step in activeSteps + unansweredSteps.filter({ !self[$0].isStuck || awaitsCorrection($0) }) {
            self[step].setback = nil
        }
        progress.abortReason = reason
        unloggedEvents.append(SagaEvent(.aborted, detail: reason))
    }

    mutating func markUndone(_ step: String) {
        self[step] = Step(answer: self[step].answer, isUndone: true)
    }

    mutating func leaveToOperator(_ step: String, because reason: String) {
        self[step].setback = Setback(failures: self[step].setback?.failures ?? 0, reason: reason, nextAttempt: nil)
        unloggedEvents.append(SagaEvent(.stuck, step: step, detail: reason))
    }
}
