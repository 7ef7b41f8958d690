// SPDX-License-Identifier: Apache-2.0

import Redlock

/// A request to hold a step's marks until its saga ends, or to release them.
///
/// Marks must be held because a saga can wait or be stuck beyond any deadline. The request is encoded as an inquiry
/// with a reserved deadline, so that any transport can carry it.
enum MarkRequest: CaseIterable, Sendable {
    case hold, release

    /// The reserved deadline that encodes the request; it is in the year 9999, so that no participant sees it as
    /// expired.
    var deadline: UnixTime { UnixTime(milliseconds: self == .hold ? 253_370_764_800_000 : 253_370_851_200_000) }

    init?(_ call: SagaCall) {
        guard call.operation == .inquiry,
            let request = Self.allCases.first(where: { $0.deadline == UnixTime(call.deadline) })
        else { return nil }
        self = request
    }
}

extension Saga {
    /// The marks that one step has set at its participant.
    struct Marks: Hashable, Sendable, Codable {
        enum Phase: String, Sendable, Codable {
            /// The marks are not held yet, and would expire after the deadline.
            case toHold
            /// A hold was requested, so the marks may remain until they are released.
            case held
            /// The participant rejected the release, which is retried after the saga has ended.
            case rejected
        }

        var phase: Phase
        var setback: StepFailure?
    }

    mutating func scheduleMarkHold(of step: String) { progress.marks[step] = Marks(phase: .toHold) }

    var areAllStepsSettled: Bool { openStages.allSatisfy(\.isEmpty) }

    /// The step whose marks must be held before the saga continues.
    var pendingHold: String? {
        progress.marks.filter { $1.phase == .toHold }.keys.min().flatMap { areAllStepsSettled ? nil : $0 }
    }

    /// The pending hold or, once all steps or compensations are done, the releases; stuck calls are omitted.
    var markCalls: [PlannedCall] {
        guard !progress.marks.isEmpty else { return [] }
        let calls: [PlannedCall] =
            if areAllStepsSettled {
                progress.marks.keys.sorted().map {
                    PlannedCall(step: $0, operation: .inquiry, marks: .release)
                }
            } else {
                pendingHold.map { [PlannedCall(step: $0, operation: .inquiry, marks: .hold)] } ?? []
            }
        return calls.filter { progress.marks[$0.step]?.setback?.isStuck != true }
    }

    mutating func receiveMarkResult(_ result: CallResult, of call: PlannedCall, _ retry: RetryContext) {
        guard let marks = progress.marks[call.step] else { return }
        let event: SagaEvent = SagaEvent(call, result)
        // A rejected release is retried indefinitely, so its failures are not logged.
        if marks.phase != .rejected || event.detail == nil { unloggedEvents.append(event) }
        let next: Marks? =
            call.marks == .hold
            ? afterHold(result, of: call.step, retry) : afterRelease(result, of: call.step, marks, retry)
        progress.marks[call.step] = next
    }

    private mutating func afterHold(_ result: CallResult, of step: String, _ retry: RetryContext) -> Marks {
        switch result {
        // During compensation, one attempt protects the marks in case the saga gets stuck; retries would delay it.
        case _ where isCompensating: break
        case .postponed(let reason, let pause, _), .unknown(let reason, let pause):
            return Marks(phase: .toHold, setback: failureWithRetry(of: step, because: reason, after: pause, retry))
        case .needsOperator(let reason, cause: .markLost):
            guard canAbort else { return Marks(phase: .toHold, setback: recordStuck(step, because: reason)) }
            abort(SagaAbort(.failed, step: step, reason: reason))
        // Code in front of the barrier may reject a late call, which must not change the outcome of the saga.
        case .answered, .refused, .failedPermanently, .needsOperator: break
        }
        return Marks(phase: .held)
    }

    private mutating func afterRelease(_ result: CallResult, of step: String, _ marks: Marks, _ retry: RetryContext)
        -> Marks?
    {
        switch result {
        // With `tooOld`, the participant's purge has already deleted the marks.
        case .answered, .needsOperator(_, cause: .tooOld): return nil
        case .postponed(let reason, let pause, _) where marks.phase != .rejected,
            .unknown(let reason, let pause) where marks.phase != .rejected:
            return Marks(phase: .held, setback: failureWithRetry(of: step, because: reason, after: pause, retry))
        case .postponed(let reason, _, _), .unknown(let reason, _), .refused(let reason, _),
            .failedPermanently(let reason), .needsOperator(let reason, _):
            return Marks(
                phase: .rejected,
                setback: retry.setback(after: (marks.setback?.failures ?? 0) + 1, because: reason)
            )
        }
    }
}
