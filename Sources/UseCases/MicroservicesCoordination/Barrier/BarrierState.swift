// SPDX-License-Identifier: Apache-2.0

/// What a participant knows of one step of one saga, and what that means for the next call.
struct BarrierState: Hashable, Sendable {
    enum Phase: String, Sendable {
        /// An external action has begun: its effect may be there.
        case begun
        case done
        /// The action was refused, and has left nothing.
        case refused
        /// An external action was refused, and what it may have left is not undone yet.
        case refusing
        /// The compensation came first.
        case blocked
        /// An external compensation has begun.
        case undoing
        case undone
    }

    let phase: Phase
    /// The answer as JSON, or the reason of the refusal.
    var reply = SagaAnswer.empty.json

    /// What a call gets that finds this state; nil if its code has to run.
    func verdict(on call: SagaCall) -> Result<BarrierOutcome, any Error>? {
        let duplicate = BarrierOutcome(.duplicate, SagaAnswer(stored: reply))
        if call.operation == .compensation {
            switch phase {
            case .begun, .done, .refusing, .undoing: return nil
            case .refused, .blocked: return .success(BarrierOutcome(.emptyCompensation))
            case .undone: return .success(duplicate)
            }
        }
        switch phase {
        case .begun where call.operation == .inquiry:
            return .failure(SagaError(.unanswered, "\(call.step) of \(call.saga) has begun, and its end is not known"))
        case .begun, .refusing: return nil
        case .done: return .success(duplicate)
        case .refused: return .failure(SagaFailure.abort(reason: reply))
        case .blocked, .undoing, .undone: return .failure(SagaError.blockedByCompensation(call))
        }
    }

    /// What a call leaves that comes before the action, and shuts it out; nil for the action itself.
    static func leftBeforeAction(by operation: SagaCall.Operation) -> BarrierState? {
        switch operation {
        case .action, .retriableAction: nil
        case .compensation: BarrierState(phase: .blocked)
        case .inquiry: BarrierState(phase: .refused, reply: SagaFailure.notArrivedReason)
        }
    }

    /// What follows this intent, now that its external code has ended; nil if it is not known what the code has done.
    func ending(of call: SagaCall, with result: Result<SagaAnswer, any Error>) -> BarrierState? {
        switch result {
        case .success where phase == .refusing: BarrierState(phase: .refused, reply: reply)
        case .success(let answer): .left(by: call.operation, answering: answer)
        case .failure(SagaFailure.abort(let reason)) where phase == .begun && call.operation == .action:
            BarrierState(phase: .refusing, reply: reason.forTimeline)
        case .failure(is SagaFailure): self
        case .failure: nil
        }
    }

    /// What a call leaves whose code has run.
    static func left(by operation: SagaCall.Operation, answering answer: SagaAnswer) -> BarrierState {
        BarrierState(phase: operation == .compensation ? .undone : .done, reply: answer.json)
    }
}
