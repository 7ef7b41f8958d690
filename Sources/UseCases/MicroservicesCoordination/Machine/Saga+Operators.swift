// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The outcome of a stuck step, as an operator has verified it or produced it manually.
@nonexhaustive public enum StepResolution: Hashable, Sendable {
    /// The step took effect, so the saga continues and later steps receive this result.
    case done(SagaAnswer = .empty)
    /// The step has no effect and never will, so it is not called again and the other steps are compensated.
    case undone
}

extension Saga {
    /// Schedules new attempts for the named stuck step, or for all stuck steps if the name is nil.
    mutating func retry(_ name: String?, note: String?) throws(SagaError) {
        for step in try requireStuck(name) {
            if self[step].openAttempts > 0, role == .unrepeatablePivot {
                guard name != nil else {
                    throw SagaError(
                        .unrepeatable,
                        "\(step) of \(id) may have had its effect, and would have it twice: resolve it, or name the step to retry it"
                    )
                }
                self[step].openAttempts = 0
            }
            self[step].setback = nil
            progress.marks[step]?.setback = nil
            unloggedEvents.append(SagaEvent(.retried, step: step, detail: note?.forTimeline))
        }
    }

    mutating func resolve(
        _ step: String,
        as resolution: StepResolution,
        hasMarks: Bool = false,
        note: String,
        at now: UnixTime
    ) throws(SagaError) {
        // Such a job cannot be cancelled, so an operator need not wait until it has used up its attempts.
        let isOpenJob: Bool = hasOpenJobAttempt && step == JobStep.work
        if !isOpenJob { try requireStuck(step) }
        let isAboutMarks: Bool = !isOpenJob && !self[step].isStuck
        if hasMarks, !isAboutMarks, plan.wait(of: step) != nil || !isCompensating && !role.isRepeatable {
            throw SagaError(
                .invalidArgument,
                "\(step) has no marks that a coordinator can hold or release: omit --has-marks (hasMarks)"
            )
        }
        switch resolution {
        case .undone where isAboutMarks && areAllStepsSettled && !isCompensating:
            throw SagaError(
                .invalidArgument,
                "the release of the marks of \(step) cannot be undone: retry it, or resolve it as done"
            )
        case _ where isAboutMarks && areAllStepsSettled:
            unloggedEvents.append(SagaEvent(.resolvedAsDone, step: step, detail: note.forTimeline))
            progress.marks[step] = nil
        case .done where isAboutMarks:
            unloggedEvents.append(SagaEvent(.resolvedAsDone, step: step, detail: note.forTimeline))
            progress.marks[step] = Marks(phase: .held)
            advance(at: now)
        case .done where isCompensating:
            throw SagaError(
                .invalidArgument,
                "\(id) is being compensated: undo \(step) by hand, and resolve it as undone"
            )
        case .undone where role == .retriable:
            throw SagaError(
                .invalidArgument,
                "\(id) is past its pivot: do \(step) by hand, and resolve it as done"
            )
        case .done(let answer):
            unloggedEvents.append(SagaEvent(.resolvedAsDone, step: step, detail: note.forTimeline))
            let wasFinished: Bool = isFinished
            self[step] = Step(answer: answer)
            if hasMarks { scheduleMarkHold(of: step) }
            if !wasFinished { advance(at: now) }
        case .undone:
            unloggedEvents.append(SagaEvent(.resolvedAsUndone, step: step, detail: note.forTimeline))
            // The compensation will not run, so the marks need an explicit release.
            let needsRelease: Bool = hasMarks || progress.marks[step] != nil
            markUndone(step)
            if needsRelease { progress.marks[step] = Marks(phase: .held) }
            if !isCompensating { abort(SagaAbort(.resolved, step: step)) }
        }
    }

    @discardableResult
    private func requireStuck(_ name: String?) throws(SagaError) -> [String] {
        let stuck = stuckSteps + markCalls.map(\.step).filter { progress.marks[$0]?.phase == .rejected }
        guard !stuck.isEmpty else { throw SagaError(.notStuck, "no step of \(id) is stuck: the saga is \(state)") }
        guard let name else { return stuck }
        guard stuck.contains(name) else {
            throw SagaError(
                .notStuck,
                "\(id) is stuck at \(stuck.joined(separator: " and ")), not at \(name.printable())"
            )
        }
        return [name]
    }
}
