// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset

/// The progress or the outcome of a job.
@nonexhaustive public enum JobState<Output: Sendable>: Sendable {
    /// The job's date has not come.
    case waiting(until: Date)
    /// The job is running, or is due and waits for a coordinator.
    case running
    /// An attempt has failed, and another follows.
    case retrying(at: Date, reason: String)
    /// The job has returned this result.
    case succeeded(Output)
    /// The job has succeeded, but an operator has resolved it without a result, or the result's type has changed.
    case succeededWithoutResult(reason: String)
    /// The job has used up its attempts, or thrown a permanent error; it stays until it is retried or cancelled.
    case failed(reason: String)
    /// The job has thrown ``SagaFailure/abort(reason:)``, and does not run again.
    case refused(reason: String)
    /// The job was cancelled; its key can be enqueued again.
    case cancelled(reason: String)
}

extension JobState: Equatable where Output: Equatable {}

extension DelayedJob {
    private func state(afterSuccessWith answer: SagaAnswer) -> JobState<Output> {
        do { return .succeeded(try decodeOutput(answer)) } catch { return .succeededWithoutResult(reason: "\(error)") }
    }

    func state(after result: SagaResult) -> JobState<Output> {
        switch result {
        case .completed(let answers): state(afterSuccessWith: answers[JobStep.work] ?? .empty)
        case .compensated(let reason) where result.abort?.cause == .refused:
            .refused(reason: result.abort?.reason ?? reason)
        case .compensated(let reason): .cancelled(reason: result.abort?.reason ?? reason)
        case .stuck(_, let reason): .failed(reason: reason)
        }
    }

    func state(of status: SagaStatus) -> JobState<Output> {
        if let result = status.result { return state(after: result) }
        if let reason = status.abortReason { return state(after: .compensated(reason: reason)) }
        let now: Date = status.started + status.duration / .seconds(1)
        guard let step = status.steps.first(where: { $0.nextAttempt != nil }), let next = step.nextAttempt, next > now
        else { return .running }
        return step.problem.map { .retrying(at: next, reason: $0) } ?? .waiting(until: next)
    }
}
