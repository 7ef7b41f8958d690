// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
import Redlock

/// What the code of a step is given.
public struct SagaContext<Input: Sendable>: Sendable {
    /// What the saga was started with.
    public let input: Input
    /// What the barrier of the participant needs.
    public let call: SagaCall
    /// What the steps of earlier stages have answered.
    public let answers: SagaAnswers
    /// The grant of the locks of this stage; nil without ``SagaStage/locking(_:)``.
    public let grant: (any FencedGrant)?

    /// The saga.
    public var id: SagaID { call.saga }
}

/// One request to one participant: the action of a step, its compensation, or an inquiry.
///
/// It may be made several times, by several coordinators, and at the same moment. A barrier gives it one effect.
public struct SagaAction<Input: Sendable>: Sendable {
    let participant: String
    let perform: @Sendable (SagaContext<Input>) async throws -> BarrierOutcome

    package init(
        participant: String,
        perform: @escaping @Sendable (SagaContext<Input>) async throws -> BarrierOutcome
    ) {
        (self.participant, self.perform) = (participant, perform)
    }

    /// Any code, which answers a value.
    ///
    /// Nothing here stops a repeat. Hand ``SagaContext/call`` to a barrier and return its outcome, or give
    /// ``SagaCall/idempotencyKey`` to a service that knows such keys.
    ///
    /// - Parameters:
    ///   - participant: the name of the service, for statistics and traces.
    ///   - body: throws ``SagaFailure`` to tell a decision.
    public static func call<Answer: Encodable>(
        _ participant: String,
        _ body: @escaping @Sendable (SagaContext<Input>) async throws -> Answer
    ) -> SagaAction where Answer: SendableMetatype {
        SagaAction(participant: participant) { saga in
            let answer = try await body(saga)
            return try answer as? BarrierOutcome ?? BarrierOutcome(.performed, SagaAnswer(answer))
        }
    }

    /// Any code, without an answer.
    public static func call(
        _ participant: String,
        _ body: @escaping @Sendable (SagaContext<Input>) async throws -> Void
    ) -> SagaAction {
        SagaAction(participant: participant) { saga in
            try await body(saga)
            return BarrierOutcome(.performed)
        }
    }

    /// A transaction behind a barrier, in a database that the coordinator reaches itself; it answers a value.
    public static func transaction<Answer: Encodable>(
        in barrier: SagaBarrier,
        _ body: @escaping @Sendable (SagaContext<Input>, any SQLTransaction) throws -> Answer
    ) -> SagaAction where Answer: SendableMetatype {
        SagaAction(participant: barrier.name) { saga in try await barrier.carryOut(saga.call) { try body(saga, $0) } }
    }

    /// A transaction behind a barrier, without an answer.
    public static func transaction(
        in barrier: SagaBarrier,
        _ body: @escaping @Sendable (SagaContext<Input>, any SQLTransaction) throws -> Void
    ) -> SagaAction {
        SagaAction(participant: barrier.name) { saga in try await barrier.carryOut(saga.call) { try body(saga, $0) } }
    }
}
