// SPDX-License-Identifier: Apache-2.0

extension SagaLog {
    /// Delivers an event to a saga, which need not have reached it yet.
    ///
    /// A repeat with the same payload changes nothing, so retry after `outcomeUnknown`. Another payload replaces the first only
    /// while a step is stuck on it; that step is then retried.
    ///
    /// - Parameters:
    ///   - id: a saga that has been started.
    ///   - event: the name given to ``SagaStage/event(_:timeout:onTimeout:)``.
    ///   - payload: what later steps read as the answer of that step; `true` by default.
    ///   - author: the sender, for the timeline.
    /// - Returns: the status of the saga.
    /// - Throws: ``SagaError``, with `notWaiting` after the timeout or an abort, and `repeatedWithOtherInput` for another payload.
    @discardableResult
    public func signal(_ id: SagaID, event: String, payload: some Encodable = true, by author: String = "application")
        async throws -> SagaStatus
    {
        let answer: SagaAnswer = try SagaAnswer(payload)
        return try await intervene(in: id, by: author) { saga, now in try saga.signal(event, answer, at: now) }
    }

    /// Has a saga compensated, after any call in flight has ended; a repeat changes nothing.
    ///
    /// - Throws: ``SagaError``, with `notCancellable` if the saga has reached its pivot or has completed.
    @discardableResult
    public func cancel(_ id: SagaID, reason: String? = nil, by author: String = "application") async throws
        -> SagaStatus
    {
        try await intervene(in: id, by: author) { saga, _ in try saga.cancel(reason: reason) }
    }
}
