// SPDX-License-Identifier: Apache-2.0

import NIOCore
import PlatformLibc
import Redlock

/// A non-blocking socket that is reset unless it is closed on purpose, even if the process is killed.
///
/// A NIO channel closes itself once both directions have ended, and leaves its queued bytes to the kernel. A gate must still be
/// able to count those, and to discard them.
struct RelaySocket: Sendable {
    struct Failure: Error, CustomStringConvertible {
        let code: Int32
        let description: String

        init(_ code: Int32 = errno, _ description: String? = nil) {
            (self.code, self.description) = (code, description ?? String(cString: strerror(code)))
        }
    }

    let descriptor: Int32

    private init(_ descriptor: Int32) throws(Failure) {
        guard descriptor >= 0 else { throw Failure() }
        self.descriptor = descriptor
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
        set(SOL_SOCKET, SO_LINGER, 1, 0)
        set(Int32(IPPROTO_TCP), TCP_NODELAY, 1)
        // Keeps the sender from running megabytes ahead of a slow receiver.
        set(Int32(IPPROTO_TCP), TCP_NOTSENT_LOWAT, 128 << 10)
    }

    // MARK: Opening

    /// Blocks while the host is resolved.
    static func listening(at address: GateAddress) throws -> RelaySocket {
        if case .socket(let path) = address.place { unlink(path) }
        return try open(address) { socket, target, length, _ in
            socket.set(SOL_SOCKET, SO_REUSEADDR, 1)
            guard bind(socket.descriptor, target, length) == 0, listen(socket.descriptor, SOMAXCONN) == 0 else {
                throw Failure()
            }
        }
    }

    /// Blocks for up to 30 s.
    static func connected(to address: GateAddress, unless isCancelled: () -> Bool) throws -> RelaySocket {
        try open(address) { socket, target, length, isLast in
            // What was written to a Unix socket cannot be discarded.
            if case .socket = address.place { socket.set(SOL_SOCKET, SO_SNDBUF, 8 << 10) }
            let deadline: ContinuousClock.Instant = .now + .seconds(isLast ? 30 : 4)
            func checkTime() throws { if isCancelled() || .now > deadline { throw Failure(ETIMEDOUT) } }
            while connect(socket.descriptor, target, length) != 0, errno != EINPROGRESS {
                // A Unix socket with a full backlog.
                guard errno == EAGAIN else { throw Failure() }
                try checkTime()
                usleep(5_000)
            }
            while !socket.isReady(POLLOUT, milliseconds: 50) { try checkTime() }
            // The device may have sent data and a reset already; reading finds both.
            if socket.receivedCount == 0, let failure = socket.takeFailure() { throw failure }
        }
    }

    /// Tries the addresses of a host in order.
    private static func open(
        _ address: GateAddress,
        _ setUp: (RelaySocket, UnsafePointer<sockaddr>, socklen_t, _ isLast: Bool) throws -> Void
    ) throws -> RelaySocket {
        #if canImport(Glibc)
            let type: Int32 = Int32(SOCK_STREAM.rawValue)
        #else
            let type: Int32 = SOCK_STREAM
        #endif
        func attempt(_ family: Int32, _ target: UnsafePointer<sockaddr>, _ length: socklen_t, isLast: Bool) throws
            -> RelaySocket
        {
            let new: RelaySocket = try RelaySocket(socket(family, type, 0))
            do { try setUp(new, target, length, isLast) } catch {
                new.end(normally: false)
                throw error
            }
            return new
        }
        switch address.place {
        case .socket(let path):
            return try SocketAddress(unixDomainSocketPath: path).withSockAddr {
                try attempt(AF_UNIX, $0, socklen_t($1), isLast: true)
            }
        case .network(let host, let port):
            var (hints, list): (addrinfo, UnsafeMutablePointer<addrinfo>?) = (addrinfo(), nil)
            hints.ai_socktype = type
            let status: Int32 = getaddrinfo(host, "\(port)", &hints, &list)
            guard status == 0, var entry = list?.pointee else {
                throw Failure(EHOSTUNREACH, String(cString: gai_strerror(status)))
            }
            defer { freeaddrinfo(list) }
            while let next = entry.ai_next {
                if let new = try? attempt(entry.ai_family, entry.ai_addr, entry.ai_addrlen, isLast: false) {
                    return new
                }
                entry = next.pointee
            }
            return try attempt(entry.ai_family, entry.ai_addr, entry.ai_addrlen, isLast: true)
        }
    }

    func nextConnection() -> RelaySocket? { try? RelaySocket(accept(descriptor, nil, nil)) }

    // MARK: Transfer

    /// Returns nil if it would block, and no bytes at the end of the stream.
    func receive() throws(Failure) -> [UInt8]? {
        var (result, code): (Int, Int32) = (0, 0)
        let bytes = [UInt8](unsafeUninitializedCapacity: 64 << 10) { buffer, count in
            (result, code) = (recv(descriptor, buffer.baseAddress, buffer.count, 0), errno)
            count = max(0, result)
        }
        guard result >= 0 || code == EAGAIN else { throw Failure(code) }
        return result < 0 ? nil : bytes
    }

    /// Returns how many bytes the kernel took.
    func transmit(_ bytes: ArraySlice<UInt8>) throws(Failure) -> Int {
        let count: Int = bytes.withUnsafeBytes { send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
        guard count >= 0 || errno == EAGAIN else { throw Failure() }
        return max(0, count)
    }

    func closeOutput() { shutdown(descriptor, Int32(SHUT_WR)) }

    /// Closes it; a reset discards what the peer has not acknowledged.
    func end(normally: Bool) {
        if normally { set(SOL_SOCKET, SO_LINGER, 0, 0) }
        close(descriptor)
    }

    // MARK: State

    func takeFailure() -> Failure? {
        let code: Int32 = option(SO_ERROR)
        return code == 0 ? nil : Failure(code)
    }

    #if canImport(Darwin)
        var receivedCount: Int { Int(option(SO_NREAD)) }
        var unacknowledgedCount: Int { Int(option(SO_NWRITE)) }
        var hasPeerClosed: Bool { isReady(POLLHUP) }
    #else
        /// The bytes that can be read.
        var receivedCount: Int { queueLength(UInt(FIONREAD)) }
        /// Includes the end of the stream.
        var unacknowledgedCount: Int { queueLength(UInt(TIOCOUTQ)) }
        /// `POLLRDHUP`, which needs no read up to the end.
        var hasPeerClosed: Bool { isReady(0x2000) }

        private func queueLength(_ request: UInt) -> Int {
            var count: Int32 = 0
            _ = ioctl(descriptor, request, &count)
            return Int(count)
        }
    #endif

    func isReady(_ events: Int32, milliseconds: Int32 = 0) -> Bool {
        var request = pollfd(fd: descriptor, events: Int16(events), revents: 0)
        return poll(&request, 1, milliseconds) > 0
    }

    private func option(_ name: Int32) -> Int32 {
        var (value, length): (Int32, socklen_t) = (0, 4)
        getsockopt(descriptor, SOL_SOCKET, name, &value, &length)
        return value
    }

    private func set(_ level: Int32, _ name: Int32, _ values: Int32...) {
        setsockopt(descriptor, level, name, values, socklen_t(4 * values.count))
    }
}
