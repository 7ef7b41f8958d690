// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import CLibpq
    import Redlock

    #if canImport(Glibc)
        import Glibc
    #elseif canImport(Musl)
        import Musl
    #else
        import Darwin
    #endif

    extension PostgreSQLSession {
        /// Has the server tell what is announced on a channel from now on.
        func listen(on channel: String) throws(StorageError) {
            notifications = []
            _ = try run("LISTEN \(channel)", [])
        }

        /// What was announced on the channel; waits for it no longer than the time.
        func notifications(within time: Duration) throws(StorageError) -> [String] {
            if Self.wait(for: Int16(POLLIN), on: connection, until: ContinuousClock.now + time) {
                guard PQconsumeInput(connection) == 1 else { throw lost(Self.failure(of: connection)) }
                takeNotifications()
                lastSign = .now
            } else if ContinuousClock.now - lastSign > .seconds(10) {
                // A connection that ended without a word is noticed by this alone.
                _ = try run("SELECT 1", [])
                lastSign = .now
            }
            defer { notifications = [] }
            return notifications ?? []
        }

        /// Takes what has come of others' announcements, with or without a question of this session.
        func takeNotifications() {
            while let notification = PQnotifies(connection) {
                notifications?.append(String(cString: notification.pointee.extra))
                PQfreemem(notification)
            }
        }
    }

#endif
