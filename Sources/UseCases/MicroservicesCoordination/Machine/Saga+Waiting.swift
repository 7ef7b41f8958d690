// SPDX-License-Identifier: Apache-2.0

import Redlock

extension Saga {
    /// Until when a step waits; nil if it needs a coordinator now, or is no wait.
    func wakeTime(of step: String) -> UnixTime? {
        self[step].wakeTime.flatMap { isCompensating || self[signal: step] != nil ? nil : $0 }
    }

    /// Since when the deadline is suspended, because a wait has yet to begin or a signal may be corrected.
    ///
    /// It is stored as a signal is, so that older clients preserve it.
    var deadlineSuspension: UnixTime? {
        get { self["deadline:suspended"].wakeTime }
        set { progress.steps["deadline:suspended"] = newValue.map { Step(wakeTime: $0) } }
    }

    /// Whether the current stage is a wait that only needs a coordinator to begin it.
    var isAboutToWait: Bool {
        plan.stages[progress.stage].wait != nil && !isCompensating
            && unansweredSteps.contains { self[$0].wakeTime == nil }
            && activeSteps.contains { self[$0].setback == nil }
    }

    /// Postpones the deadline by the time for which it was suspended, so that a late coordinator changes no outcome.
    mutating func resumeDeadline(at now: UnixTime) {
        guard let since = deadlineSuspension ?? (progress.stage == 0 && isAboutToWait ? started : nil), !isCompensating,
            !unansweredSteps.contains(where: { self[$0].isStuck })
        else { return }
        (deadline, deadlineSuspension) = (deadline + max(.zero, now - since), nil)
    }

    /// Begins the wait of the active step if necessary, and ends it if it is over.
    ///
    /// - Returns: false if the step is still waiting.
    mutating func endWait(of step: String, at now: UnixTime, _ waitTime: (String) throws -> Duration) -> Bool {
        deadlineSuspension = nil
        if isCompensating {
            markUndone(step)
            unloggedEvents.append(SagaEvent(.emptyCompensation, step: step))
        } else if let payload = self[signal: step] {
            resume(step, with: payload, as: .resumed, at: now)
        } else if let wakeTime = self[step].wakeTime {
            guard now >= wakeTime else { return false }
            expire(step, at: now)
        } else {
            do {
                let duration: Duration = try waitTime(step)
                (self[step].wakeTime, deadline) = (now + duration, deadline + duration)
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
        let reason: String = "the event \(step) did not arrive in time"
        if canTurnBack { abort(because: reason) } else { leaveToOperator(step, because: reason) }
    }

    private mutating func resume(_ step: String, with answer: SagaAnswer, as kind: SagaEvent.Kind, at now: UnixTime) {
        // The deadline already includes the planned length of the wait.
        deadline = deadline + (now - (self[step].wakeTime ?? now))
        self[step] = Step(answer: answer)
        unloggedEvents.append(SagaEvent(kind, step: step))
        advance(at: now)
    }
}
