// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import Synchronization

    /// The time in which one write has a connection.
    ///
    /// A task that the write has left behind may still wait for the connection when the next write has it.
    final class ConnectionTurn: Sendable {
        private let hasEnded = Mutex(false)

        var isOver: Bool { hasEnded.withLock { $0 } }

        func end() { hasEnded.withLock { $0 = true } }

        /// Runs the body unless the turn is over; it does not end meanwhile.
        func unlessOver(_ body: () -> Void) {
            hasEnded.withLock { if !$0 { body() } }
        }
    }

#endif
