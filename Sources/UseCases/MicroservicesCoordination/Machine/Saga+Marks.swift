// SPDX-License-Identifier: Apache-2.0

import Redlock

/// A call that ties the marks of a step to the life of its saga, which can wait or be stuck beyond any deadline.
///
/// It travels as an inquiry with a reserved deadline, so that any transport carries it.
enum MarkRequest: CaseIterable, Sendable {
    case hold, release

    /// In the year 9999, so that a participant that checks deadlines accepts both.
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
            /// They expire after the deadline, unless they are held before.
            case toHold
            /// They may last until they are released.
            case held
            /// The participant has rejected their release, which is repeated after the end of the saga.
            case rejected
        }

        var phase: Phase
        var setback: Setback?
    }

    mutating func noteMarks(of step: String) { progress.marks[step] = Marks(phase: .toHold) }

    var areStepsOver: Bool { openStages.allSatisfy(\.isEmpty) }

    /// The step whose marks are held before any further step.
    var pendingHold: String? {
        progress.marks.filter { $1.phase == .toHold }.keys.min().flatMap { areStepsOver ? nil : $0 }
    }

    /// The pending hold, or else the releases once all steps or compensations are done; none that is stuck.
    var markCalls: [PlannedCall] {
        guard !progress.marks.isEmpty else { return [] }
        let calls: [PlannedCall] =
            if areStepsOver {
                progress.marks.keys.sorted().map {
                    PlannedCall(step: $0, operation: .inquiry, marks: .release)
                }
            } else {
                pendingHold.map { [PlannedCall(step: $0, operation: .inquiry, marks: .hold)] } ?? []
            }
        return calls.filter { progress.marks[$0.step]?.setback?.isStuck != true }
    }

    mutating func receiveMarkResult(_ result: CallResult, of call: PlannedCall, _ retry: RetryPlan) {
        guard let marks = progress.marks[call.step] else { return }
        let event: SagaEvent = SagaEvent(call, result)
        // A rejected release is repeated without end, so its failures are not stored.
        if marks.phase != .rejected || event.detail == nil { unloggedEvents.append(event) }
        let next: Marks? =
            call.marks == .hold
            ? afterHold(result, of: call.step, retry) : afterRelease(result, of: call.step, marks, retry)
        progress.marks[call.step] = next
    }

    private mutating func afterHold(_ result: CallResult, of step: String, _ retry: RetryPlan) -> Marks {
        switch result {
        // One attempt protects a compensation that becomes stuck; retries would delay it.
        case _ where isCompensating: break
        case .postponed(let reason, let pause, _), .unknown(let reason, let pause):
            return Marks(phase: .toHold, setback: nextSetback(of: step, because: reason, after: pause, retry))
        case .needsOperator(let reason, cause: .markLost):
            guard canTurnBack else { return Marks(phase: .toHold, setback: stuck(step, because: reason)) }
            abort(because: reason)
        // Code in front of the barrier may reject a late call, which must not change the outcome of the saga.
        case .answered, .refused, .needsOperator: break
        }
        return Marks(phase: .held)
    }

    private mutating func afterRelease(_ result: CallResult, of step: String, _ marks: Marks, _ retry: RetryPlan)
        -> Marks?
    {
        switch result {
        // A purge has deleted the marks.
        case .answered, .needsOperator(_, cause: .tooOld): return nil
        case .postponed(let reason, let pause, _) where marks.phase != .rejected,
            .unknown(let reason, let pause) where marks.phase != .rejected:
            return Marks(phase: .held, setback: nextSetback(of: step, because: reason, after: pause, retry))
        case .postponed(let reason, _, _), .unknown(let reason, _), .refused(let reason, _),
            .needsOperator(let reason, _):
            return Marks(
                phase: .rejected,
                setback: retry.setback(after: (marks.setback?.failures ?? 0) + 1, because: reason)
            )
        }
    }
}
