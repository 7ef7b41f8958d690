// SPDX-License-Identifier: Apache-2.0

import Redlock

extension Inventory {
    /// Waits in a FIFO queue that admits a limited number of buyers at a time, then runs the body.
    ///
    /// Buyers that reach different processes within half a second may be admitted in either order.
    ///
    /// ```swift
    /// let hold = try await stock.withTurn(in: "drop-2026", size: 50, ahead: { show("\($0) buyers are before you") }) {
    ///     try await stock.reserve(lines, for: .seconds(300), key: order.key)
    /// }
    /// ```
    ///
    /// Use it for flash sales, and take payment outside the turn. All processes share the queue through the database. A
    /// turn guarantees no stock, and requests that bypass the queue are still served.
    ///
    /// A turn passes on in about 0.1 s, or 0.5 s if the database is busy. Buyers keep their places during a brief
    /// database outage. The buyers of a dead process are removed after about 20 s.
    ///
    /// - Parameters:
    ///   - room: The name of the queue.
    ///   - size: The number of concurrent turns; at least 1, and the same in all processes.
    ///   - ahead: Called from another task with the number of buyers ahead, initially and on each change.
    ///   - isolation: The caller's actor isolation.
    ///   - body: The work to do during the turn.
    /// - Returns: The result of the body.
    /// - Throws: ``StockError`` with `storeUnavailable` after a 15 s database outage; `CancellationError`, also at a
    ///   graceful shutdown, which gives up the place; any error from the body.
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
        let buyer: Int64 = try await runtime.waitUnlessShutDown(withGraceOf: redlock) {
            try await waitingRooms.enter(room, size: size, ahead)
        }
        defer { waitingRooms.leave(room, buyer) }
        return try await runtime.runBody(withGraceOf: redlock, body)
    }
}
