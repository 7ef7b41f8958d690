// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// The statements around a step whose effect is in the same transaction.
extension BarrierRow {
    /// Returns the verdict on a repeated or late call; nil if the step must run.
    func begin() throws -> Result<BarrierOutcome, any Error>? {
        guard let found = try enter(writing: BarrierState(phase: .done)) else { return nil }
        // A step without an effect has no marks.
        if MarkRequest(call) != nil, [.refused, .blocked, .undone].contains(found.phase) {
            return .success(BarrierOutcome(.emptyCompensation))
        }
        if let verdict = found.verdict(on: call) {
            guard found.phase == .done, case .success(let repeated) = verdict else { return verdict }
            return .success(BarrierOutcome(repeated.kind, repeated.answer, hasMarks: try updateMarks()))
        }
        // An external attempt has left the row unfinished.
        if call.operation != .compensation { try write(BarrierState(phase: .done)) }
        return nil
    }

    /// Holds or releases the marks of the step if the call requests it, and returns whether it has any.
    private func updateMarks() throws -> Bool {
        let deadline: UnixTime = UnixTime(call.deadline)
        switch MarkRequest(call) {
        case .hold:
            try transaction.run("UPDATE saga_marks SET until_ms = \(deadline) WHERE \(sql: key) AND until_ms > 0")
            if try transaction.row("SELECT step FROM saga_marks WHERE \(sql: key) AND until_ms = 0") != nil {
                throw SagaError(.markLost, "a mark has expired, and another saga has marked its resource since")
            }
        case .release: try transaction.run("DELETE FROM saga_marks WHERE \(sql: key)")
        case nil: break
        }
        return try transaction.row("SELECT step FROM saga_marks WHERE \(sql: key) LIMIT 1") != nil
    }

    func complete(with answer: SagaAnswer, hasMarks: Bool) throws -> BarrierOutcome {
        let state: BarrierState = .left(by: call.operation, answering: answer)
        if state != BarrierState(phase: .done) { try write(state) }
        return BarrierOutcome(.performed, answer, hasMarks: hasMarks)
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
