// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import CLibpq
    import Dispatch
    import Redlock

    #if canImport(Glibc)
        import Glibc
    #elseif canImport(Musl)
        import Musl
    #else
        import Darwin
    #endif

    extension PostgreSQLSession {
        /// Subscribes to changes, and reads them on the session's queue between its statements.
        ///
        /// - Returns: the reader, which is cancelled when the connection fails.
        func listen(on queue: DispatchQueue, _ receive: @escaping @Sendable (String) -> Void) throws(StorageError)
            -> NotificationReader
        {
            onNotification = receive
            _ = try runAlone([("LISTEN \(SQLDialect.channelOfChanges)", [])])
            // A duplicate, because libpq closes its descriptor on failure.
            let socket: Int32 = fcntl(PQsocket(connection), F_DUPFD_CLOEXEC, 0)
            guard socket >= 0 else { throw lost(StorageError(.unreachable, "no file descriptor is left")) }
            let source: any DispatchSourceRead = DispatchSource.makeReadSource(fileDescriptor: socket, queue: queue)
            let reader: NotificationReader = NotificationReader(source: source)
            source.setEventHandler { if !self.isAlive { reader.source.cancel() } }
            source.setCancelHandler { close(socket) }
            source.activate()
            return reader
        }

        /// Unchecked, because dispatch sources are thread-safe but not `Sendable` on Linux.
        struct NotificationReader: @unchecked Sendable {
            let source: any DispatchSourceRead
        }

        /// Takes what has come of others' announcements, with or without a question of this session.
        func takeNotifications() {
            while let notification = PQnotifies(connection) {
                onNotification?(String(cString: notification.pointee.extra))
                PQfreemem(notification)
            }
        }
    }

#endif
