// SPDX-License-Identifier: Apache-2.0

import RedisTransport
import Redlock

extension Saga {
    /// Signals are stored among the steps, under names that no step can have: older clients preserve those, but drop new fields.
    static let signalPrefix: String = "signal:"

    private subscript(signal event: String) -> SagaAnswer? {
        get { self[Self.signalPrefix + event].answer }
        set { progress.steps[Self.signalPrefix + event] = newValue.map { Step(answer: $0) } }
    }

    /// Until when a step waits; nil if it needs a coordinator now, or is no wait.
    func wakeTime(of step: String) -> UnixTime? {
        self[step].wakeTime.flatMap { isCompensating || self[signal: step] != nil ? nil : $0 }
    }

    /// Begins the wait of the active step if necessary, and ends it if it is over.
    ///
    /// - Returns: false if the step is still waiting.
    mutating func endWait(of step: String, at now: UnixTime, _ waitTime: (String) throws -> Duration) -> Bool {
        if isCompensating {
            markUndone(step)
            unloggedEvents.append(SagaEvent(.emptyCompensation, step: step))
        } else if let payload = self[signal: step] {
            deadline = deadline - max(.zero, (self[step].wakeTime ?? now) - now)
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
        self[step] = Step(answer: answer)
        unloggedEvents.append(SagaEvent(kind, step: step))
        advance(at: now)
    }

    // MARK: Requests from outside

    /// Stores an event for the coordinator to consume; a repeat changes nothing.
    mutating func signal(_ event: String, _ payload: SagaAnswer, at now: UnixTime) throws(SagaError) {
        let events: [String] = plan.stages.filter { $0.wait ?? .timer != .timer }.flatMap(\.steps)
        guard events.contains(event) else {
            throw SagaError(
                .invalidArgument,
                "\(plan.version) has no event \(event.printable()); it has \(events.isEmpty ? "none" : events.joined(separator: ", "))"
            )
        }
        if let first = self[signal: event] {
            guard first != payload else { return }
            throw SagaError(.repeatedWithOtherInput, "\(id) has already received \(event) with another payload")
        }
        // After the pivot, a required event is the only way forward, however late it is.
        let hasTimedOut: Bool =
            self[event].wakeTime.map { $0 <= now } == true && (canTurnBack || plan.wait(of: event) != .event)
        guard !isCompensating, self[event].answer == nil, !hasTimedOut else {
            throw SagaError(
                .notWaiting,
                "\(id) no longer waits for \(event): \(progress.abortReason ?? "the wait has ended")"
            )
        }
        self[signal: event] = payload
        self[event].setback = nil
        unloggedEvents.append(SagaEvent(.signalled, step: event))
    }

    /// Has the saga compensated; a repeat changes nothing.
    mutating func cancel(reason: String?) throws(SagaError) {
        guard !isCompensating else { return }
        guard canTurnBack, state != .completed else {
            throw SagaError(
                .notCancellable,
                "\(id) cannot be cancelled: it has \(state == .completed ? "completed" : "reached its pivot")"
            )
        }
        abort(because: "cancelled" + (reason.map { ": \($0.forTimeline)" } ?? ""))
    }

    /// Whether the results of calls that were planned from an earlier state still apply to this one.
    func awaitsResults(of calls: [PlannedCall], plannedFrom earlier: Saga) -> Bool {
        progress.stage == earlier.progress.stage && isCompensating == earlier.isCompensating
            && calls.allSatisfy { self[$0.step] == earlier[$0.step] }
    }
}
