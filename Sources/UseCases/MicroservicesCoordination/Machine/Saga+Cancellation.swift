// SPDX-License-Identifier: Apache-2.0

extension Saga {
    /// Aborts the saga, so that it is compensated; does nothing if it is already aborted.
    mutating func cancel(reason: String?) throws(SagaError) {
        guard plan.isJob != true else { return try cancelJob(reason: reason) }
        guard !isCompensating else { return }
        guard canAbort else {
            throw SagaError(
                .notCancellable,
                "\(id) cannot be cancelled: it has \(isFinished ? "completed its steps" : "reached its pivot")"
            )
        }
        for step in stuckSteps where self[step].setback?.cause != .effectOutsideBarrier {
            self[step].setback = nil
        }
        abort(SagaAbort(.cancelled, reason: reason?.forTimeline))
    }

    /// Returns whether the results of calls that were planned from an earlier state still apply to this one.
    func awaitsResults(of calls: [PlannedCall], plannedFrom earlier: Saga) -> Bool {
        let isCancelled: Bool = isCompensating && !earlier.isCompensating
        return progress.stage == earlier.progress.stage
            && calls.allSatisfy { call in
                var step: Step = earlier[call.step]
                var marks: Marks? = earlier.progress.marks[call.step]
                if isCancelled { step.setback = nil }
                if isCancelled { marks?.setback = nil }
                return self[call.step] == step && progress.marks[call.step] == marks
            }
    }

    /// Stores the result of an action that was in flight during the cancellation, because its compensation may need it.
    mutating func receiveAfterCancellation(_ result: CallResult, of step: String) {
        switch result {
        case .answered(let outcome):
            self[step].answer = outcome.answer
            if outcome.hasMarks == true { scheduleMarkHold(of: step) }
        case .needsOperator(let reason, cause: .effectOutsideBarrier):
            leaveToOperator(step, because: reason, cause: .effectOutsideBarrier)
        default: break
        }
    }
}
