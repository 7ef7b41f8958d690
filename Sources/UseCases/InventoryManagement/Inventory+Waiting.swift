// SPDX-License-Identifier: Apache-2.0

extension Inventory {
    /// Runs the body when it is the buyer's turn: so many buyers at a time, in the order in which they came.
    ///
    /// Of two that come to different processes within half a second, either may be the first.
    ///
    /// ```swift
    /// let hold = try await stock.withTurn(in: "drop-2026", size: 50, ahead: { show("\($0) buyers are before you") }) {
    ///     try await stock.reserve(lines, for: .seconds(300), key: order.key)
    /// }
    /// ```
    ///
    /// It is for a crowd that comes at once. It only says who may try: the database decides about the units, for these buyers as for
    /// all others. There is one queue for all processes, in the database.
    ///
    /// A turn passes on within about a tenth of a second, or half a second if the database is busy. A buyer keeps the place while the
    /// database is away for some seconds. The buyers of a process that has died are taken out of the queue after about 20 s.
    ///
    /// - Parameters:
    ///   - room: the name of the queue.
    ///   - size: how many buyers have their turn at the same time; the same in all processes.
    ///   - ahead: is told how many buyers wait before this one, first and whenever that has changed. It is called by another task.
    ///   - isolation: the actor that the caller runs on; the body runs where it was written.
    ///   - body: what the buyer does with the turn.
    /// - Returns: what the body returned.
    /// - Throws: ``StockError``, with `storeUnavailable` if the database does not answer for 15 s; `CancellationError`, and then the
    ///   buyer has left the queue; what the body throws.
    @discardableResult
    public func withTurn<Value>(
        in room: String,
        size: Int,
        ahead: (@Sendable (Int) -> Void)? = nil,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) () async throws -> Value
    ) async throws -> Value {
        try Name(room).validate("a waiting room")
        guard size > 0 else {
            throw StockError(.invalidArgument, "the size of a waiting room must be at least 1, not \(size)")
        }
        let buyer = try await waitingRooms.enter(room, size: size, ahead)
        defer { waitingRooms.leave(room, buyer) }
        return try await body()
    }
}
