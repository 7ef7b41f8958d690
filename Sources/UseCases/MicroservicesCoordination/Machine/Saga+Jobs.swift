// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The names of the two steps of a job.
enum JobStep {
    static let timer: String = "wait"
    static let work: String = "run"
}

extension Saga.Progress {
    /// Creates the progress of a new job, whose timer is already set or over, so that it needs no coordinator until then.
    init(jobDueAt wakeTime: UnixTime?) {
        self.init()
        stage = wakeTime == nil ? 1 : 0
        steps[JobStep.timer] = Saga.Step(answer: wakeTime == nil ? .empty : nil, wakeTime: wakeTime)
    }

    /// Whether a job was cancelled, as opposed to refused by its own code.
    var isCancelledJob: Bool { abortReason.map { SagaAbort(description: $0).cause != .refused } ?? false }
}

extension Saga {
    /// Whether this is a job with an attempt that is running, or was interrupted and may have had its effect.
    var hasOpenJobAttempt: Bool { plan.isJob == true && !isCompensating && self[JobStep.work].openAttempts > 0 }

    /// Counts an attempt that was lost with its coordinator as a failure, so that a job cannot crash processes forever.
    ///
    /// The attempt stays open, because it may have had its effect.
    mutating func recordLostJobAttempt(_ retry: RetryContext) {
        let reason: String = "its process was lost during the attempt, which may have had its effect"
        unloggedEvents.append(SagaEvent(.failed, step: JobStep.work, operation: .action, detail: reason))
        let setback: StepFailure = failureWithRetry(of: JobStep.work, because: reason, after: nil, retry)
        self[JobStep.work].setback = setback
    }

    /// Ends a job without further attempts; unlike another saga, it has nothing to compensate.
    ///
    /// Only a stored outcome closes an attempt. Until then it may succeed, whether or not its process is alive.
    mutating func cancelJob(reason: String?) throws(SagaError) {
        guard !progress.isCancelledJob else { return }
        guard !isFinished, !isCompensating else {
            throw SagaError(.notCancellable, "\(id) cannot be cancelled: it has ended")
        }
        guard !hasOpenJobAttempt else {
            throw SagaError(
                .notCancellable,
                "\(id) cannot be cancelled: an attempt is running, or was interrupted; if it has no effect, resolve the step \(JobStep.work) as undone"
            )
        }
        self[JobStep.work].setback = nil
        abort(SagaAbort(.cancelled, reason: reason?.forTimeline))
        markUndone(JobStep.timer)
    }
}
