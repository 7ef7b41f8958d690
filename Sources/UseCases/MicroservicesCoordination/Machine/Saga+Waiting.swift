// SPDX-License-Identifier: Apache-2.0

import Redlock

extension Saga {
    /// Returns the end of a step's wait; nil if the step is not waiting, or needs a coordinator immediately.
    func wakeTime(of step: String) -> UnixTime? {
        self[step].wakeTime.flatMap { isCompensating || progress.signals[step] != nil ? nil : $0 }
    }

    /// Whether the current stage is a wait that a coordinator has yet to begin.
    var isAboutToWait: Bool {
        plan.stages[progress.stage].wait != nil && !isCompensating
            && unansweredSteps.contains { self[$0].wakeTime == nil }
            && (activeSteps + markCalls.map(\.step)).contains { setback(of: $0) == nil }
    }

    /// Postpones the deadline by the time for which it was suspended, so that a late coordinator changes no outcome.
    mutating func resumeDeadline(at now: UnixTime) {
        guard let since = progress.deadlineSuspension ?? (progress.stage == 0 && isAboutToWait ? started : nil),
            !isCompensating,
            !unansweredSteps.contains(where: { self[$0].isStuck })
        else { return }
        moveDeadline(by: max(.zero, now - since))
        progress.deadlineSuspension = nil
    }

    /// Begins the wait of the active step if necessary, and ends it if it is over.
    ///
    /// - Returns: false if the step is still waiting.
    mutating func endWait(of step: String, at now: UnixTime, _ waitTime: (String) throws -> Duration) -> Bool {
        progress.deadlineSuspension = nil
        if isCompensating {
            markUndone(step)
            unloggedEvents.append(SagaEvent(.emptyCompensation, step: step))
        } else if let payload = progress.signals[step] {
            resume(step, with: payload, as: .resumed, at: now)
        } else if let wakeTime = self[step].wakeTime {
            guard now >= wakeTime else { return false }
            expire(step, at: now)
        } else {
            do {
                let duration: Duration = try waitTime(step)
                self[step].wakeTime = now + duration
                moveDeadline(by: duration)
                unloggedEvents.append(SagaEvent(.waiting, step: step, detail: "until \(now + duration)"))
            } catch {
                leaveToOperator(step, because: "\(error)".forTimeline)
            }
        }
        return true
    }

    private mutating func expire(_ step: String, at now: UnixTime) {
        guard plan.wait(of: step) == .event else {
            return resume(step, with: .empty, as: plan.wait(of: step) == .timer ? .resumed : .timedOut, at: now)
        }
        self[step] = Step()
        unloggedEvents.append(SagaEvent(.timedOut, step: step))
        let timeout: SagaAbort = SagaAbort(.eventTimedOut, step: step)
        if canAbort { abort(timeout) } else { leaveToOperator(step, because: timeout.description) }
    }

    private mutating func resume(_ step: String, with answer: SagaAnswer, as kind: SagaEvent.Kind, at now: UnixTime) {
        // The deadline already includes the planned length of the wait.
        moveDeadline(by: now - (self[step].wakeTime ?? now))
        self[step] = Step(answer: answer)
        unloggedEvents.append(SagaEvent(kind, step: step))
        advance(at: now)
    }
}
