// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL
    import Dispatch

    #if canImport(Glibc)
        import Glibc
    #elseif canImport(Musl)
        import Musl
    #else
        import Darwin
    #endif

    /// Sends cancel requests in the background: each opens a connection, and blocks for as long as its server hangs.
    enum CancelRequests {
        private static let queue: DispatchQueue = DispatchQueue(
            label: "redlock.postgresql.cancel",
            attributes: .concurrent
        )

        private static let pending: DispatchGroup = {
            // A command often exits right after its timeout.
            atexit { _ = CancelRequests.pending.wait(timeout: .now() + .seconds(1)) }
            return DispatchGroup()
        }()

        static func send(for session: PostgreSQLSession) { queue.async(group: pending) { session.cancel() } }
    }
#endif
