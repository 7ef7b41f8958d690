// SPDX-License-Identifier: Apache-2.0

extension SagaBarrier {
    /// Runs an action or compensation whose effect is outside the database, such as in a file or another service.
    ///
    /// The intent is committed before the action runs. From then on no compensation is skipped, and a refusal is
    /// reported only after the compensation has run. Both closures may run again after a crash, so both must be
    /// idempotent, and the compensation must tolerate having nothing to undo.
    ///
    /// While one call runs, other calls of the step are postponed; after a crash or an error, until twice the time
    /// limit has passed. An action that returns later still, and finds the step compensated, is undone immediately; if
    /// that fails for a minute, an error is logged. Any other effect that arrives so late remains.
    ///
    /// - Parameters:
    ///   - call: The call from the coordinator; its operation selects the closure.
    ///   - timeLimit: The time after which a closure is cancelled, from 1 ms to an hour; 10 s by default.
    ///   - action: Applies the effect.
    ///   - compensation: Reverses the effect.
    /// - Returns: The outcome to return to the coordinator.
    /// - Throws: ``SagaError``, ``SagaFailure``, or the error of a closure.
    public func runExternal<Answer: Encodable & SendableMetatype>(
        _ call: SagaCall,
        within timeLimit: Duration = .seconds(10),
        action: @escaping @Sendable () async throws -> Answer,
        compensation: @escaping @Sendable () async throws -> Void
    ) async throws -> BarrierOutcome {
        guard (.milliseconds(1) ... .seconds(3_600)).contains(timeLimit) else {
            throw SagaError(.invalidArgument, "the time limit of an external step must be between 1 ms and an hour")
        }
        let external = ExternalCall(
            barrier: self,
            call: call,
            timeLimit: timeLimit,
            action: { try await SagaAnswer(action()) },
            compensation: compensation
        )
        return try await external.run()
    }

    /// Runs an external action that returns no value, or its compensation.
    public func runExternal(
        _ call: SagaCall,
        within timeLimit: Duration = .seconds(10),
        action: @escaping @Sendable () async throws -> Void,
        compensation: @escaping @Sendable () async throws -> Void
    ) async throws -> BarrierOutcome {
        let answering: @Sendable () async throws -> SagaAnswer = {
            try await action()
            return .empty
        }
        return try await runExternal(call, within: timeLimit, action: answering, compensation: compensation)
    }
}
