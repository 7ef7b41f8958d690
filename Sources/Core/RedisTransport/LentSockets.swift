// SPDX-License-Identifier: Apache-2.0

import NIOCore
import NIOPosix

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// The sockets of links, which a borrower of their ``LendableLoop`` reads and writes while SwiftNIO is parked.
///
/// Errors and end-of-file are left for SwiftNIO to find.
package struct LentSockets {
    private let connections: [RedisConnection]

    /// Fails if SwiftNIO has unwritten bytes, which a direct write would overtake.
    package init?(_ links: [NodeLink]) {
        connections = links.compactMap(\.ready)
        for connection in connections {
            guard let channel = connection.context?.channel,
                (try? channel.syncOptions?.getOption(.bufferedWritableBytes)) == 0,
                let socket = try? channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(
                    of: NIOBSDSocket.Handle.self,
                    { $0 }
                )
            else {
                withdraw()
                return nil
            }
            connection.lentSocket = socket
        }
    }

    /// Returns the sockets to SwiftNIO; call it before the loop runs again.
    package func withdraw() {
        for connection in connections { connection.lentSocket = nil }
    }

    /// Waits up to a millisecond for replies, and delivers them.
    ///
    /// - Returns: false after a timeout or an error.
    package func receive() -> Bool {
        var requests: [pollfd] = connections.map { pollfd(fd: $0.lentSocket ?? -1, events: Int16(POLLIN), revents: 0) }
        guard poll(&requests, nfds_t(requests.count), 1) > 0 else { return false }
        return withUnsafeTemporaryAllocation(byteCount: 1_024, alignment: 1) { buffer in
            for (connection, request) in zip(connections, requests) where request.revents != 0 {
                // An earlier reply may have ended this connection.
                guard let socket = connection.lentSocket else { return false }
                let count: Int = recv(socket, buffer.baseAddress, buffer.count, 0)
                guard count > 0 else { return false }
                connection.receive(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
            }
            return true
        }
    }
}

extension RedisConnection {
    /// - Returns: false if bytes are left, which SwiftNIO must write, as it must all later ones.
    func writeToLentSocket(_ bytes: inout ByteBuffer) -> Bool {
        guard let socket = lentSocket else { return false }
        bytes.readWithUnsafeReadableBytes { max(0, send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))) }
        if bytes.readableBytes > 0 { lentSocket = nil }
        return lentSocket != nil
    }
}
