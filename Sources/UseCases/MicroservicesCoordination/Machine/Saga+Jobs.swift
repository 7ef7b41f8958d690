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
}

extension Saga {
    /// Ends a job without further attempts; unlike another saga, it has nothing to compensate.
    mutating func cancelJob(reason: String?, isRunning: Bool) throws(SagaError) {
        guard !isCompensating else { return }
        guard !isFinished, !isRunning else {
            throw SagaError(
                .notCancellable,
                "\(id) cannot be cancelled: it \(isFinished ? "has succeeded" : "is running")"
            )
        }
        self[JobStep.work].setback = nil
        abort(SagaAbort(.cancelled, reason: reason?.forTimeline))
        markUndone(JobStep.timer)
    }
}
