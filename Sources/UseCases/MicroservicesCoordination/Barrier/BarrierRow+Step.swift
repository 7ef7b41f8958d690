// SPDX-License-Identifier: Apache-2.0

import FencedStorage

/// The statements around a step whose effect is in the same transaction.
extension BarrierRow {
    /// Returns the verdict on a repeated or late call; nil if the step must run.
    func begin() throws -> Result<BarrierOutcome, any Error>? {
        guard let found = try enter(writing: BarrierState(phase: .done)) else { return nil }
        if let verdict = found.verdict(on: call) { return verdict }
        // An external attempt has left the row unfinished.
        if call.operation != .compensation { try write(BarrierState(phase: .done)) }
        return nil
    }

    func complete(with answer: SagaAnswer) throws -> BarrierOutcome {
        let state: BarrierState = .left(by: call.operation, answering: answer)
        if state != BarrierState(phase: .done) { try write(state) }
        return BarrierOutcome(.performed, answer)
    }

    /// Stores the refusal of an action that was rolled back, unless another attempt has decided since.
    func refuse(because reason: String) throws -> Result<BarrierOutcome, any Error> {
        try enter(writing: BarrierState(phase: .refused, reply: reason))?.verdict(on: call)
            ?? .failure(SagaFailure.abort(reason: reason))
    }
}

extension SagaFailure {
    /// A constraint is a business rule, so its violation is a refusal; nil for other errors.
    init?(violatedConstraint error: any Error) {
        guard let error = error as? StorageError, error.cause == .constraint else { return nil }
        self = .abort(reason: "constraint violation: \(error)")
    }
}
