// SPDX-License-Identifier: Apache-2.0

extension SagaLog {
    /// Delivers an event to a saga, which need not have reached it yet.
    ///
    /// A repeat with the same JSON changes nothing, so retry after `outcomeUnknown`. A different payload replaces the
    /// first only while a step or compensation is stuck because it cannot read it; that step is then retried. Other
    /// steps already reached keep the earlier payload: if one becomes stuck on it, repeat the correction. A pivot with
    /// `whenUnanswered` is called again only if it reported the event as unreadable, as ``SagaAnswers/value(of:as:)``
    /// does, so read payloads before any effect.
    ///
    /// - Parameters:
    ///   - id: The ID of a started saga.
    ///   - event: The name given to ``SagaStage/event(_:timeout:onTimeout:)``.
    ///   - payload: The value that later steps read as the result of that step; `true` by default.
    ///   - author: The sender, for the timeline.
    /// - Returns: The updated status.
    /// - Throws: ``SagaError``, with `notWaiting` after the timeout or an abort, `repeatedWithOtherInput` for a
    ///   different payload, or `invalidArgument` for an unknown event.
    @discardableResult
    public func signal(_ id: SagaID, event: String, payload: some Encodable = true, by author: String = "application")
        async throws -> SagaStatus
    {
        let answer: SagaAnswer = try SagaAnswer(payload)
        return try await intervene(in: id, by: author) { saga, now in try saga.signal(event, answer, at: now) }
    }

    /// Cancels a saga, which is compensated once any call in flight has ended.
    ///
    /// A repeat changes nothing. Stuck steps are compensated too, except after `barrierMissing` or `partialEffect`.
    ///
    /// - Throws: ``SagaError``, with `notCancellable` if the saga has reached its pivot or has completed; for a
    ///   ``DelayedJob``, if it has ended, or an attempt has no stored outcome.
    @discardableResult
    public func cancel(_ id: SagaID, reason: String? = nil, by author: String = "application") async throws
        -> SagaStatus
    {
        try await intervene(in: id, by: author) { saga, _ in try saga.cancel(reason: reason) }
    }
}
