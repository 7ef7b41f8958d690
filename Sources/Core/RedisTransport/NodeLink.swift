// SPDX-License-Identifier: Apache-2.0

import Hiredis
public import Logging
public import NIOCore
internal import NIOPosix

/// The way to one node: connects, shakes hands, sends, and connects again, with growing delays, as often as it must.
///
/// Lives on one event loop: every call, and every call to its delegate, happens there. A link that was started is there
/// until it is closed.
public final class NodeLink {
    private enum State {
        case idle
        case locating
        case connecting(Attempt)
        case ready(RedisConnection, since: NIODeadline)
        case waiting(Scheduled<Void>)
        case closed
    }

    /// One attempt to connect, until the handshake is through.
    private struct Attempt {
        let number: Int
        let deadlineTimer: Scheduled<Void>
        var connection: RedisConnection?
    }

    /// Why the link cannot be used now; nil when it can.
    @exclusivity(unchecked) public private(set) var failure: NodeFailure?

    /// Whether commands can be sent now.
    public var isUsable: Bool { if case .none = failure { true } else { false } }

    /// The place of the node in the client's list.
    public let node: Int

    /// Where the node is.
    public let endpoint: RedisEndpoint

    /// Who is told the messages of channels that the handshake subscribes to; to be set before the link is started.
    weak var messageReceiver: (any MessageReceiver)?

    let configuration: Configuration
    @exclusivity(unchecked) private var latencyAllowance: TimeAmount = .zero
    let eventLoop: any EventLoop
    private unowned let delegate: any NodeLinkDelegate
    /// The endpoint with the current address and credentials.
    var target: RedisEndpoint
    var location: PrimaryLocation?
    var lookup: PrimaryLookup?
    /// The periodic work of the open connection.
    var upkeep: [RepeatedTask] = []
    private let tlsContext: TLSContext?
    let logger: Logger
    @exclusivity(unchecked) private var state = State.idle {
        didSet {
            if case .ready(let connection, _) = state { ready = connection } else { ready = nil }
            stopUpkeep()
        }
    }
    /// The connection of the state `ready`, for every command: taking it out of the state takes longer than sending.
    @exclusivity(unchecked) private var ready: RedisConnection?
    private var attempts = 0
    private var backoff = Backoff(firstNanoseconds: 50_000_000, longestNanoseconds: 2_000_000_000)

    /// A link that does nothing yet.
    ///
    /// - Throws: `NodeFailure` for an address that no connection can be made to, or TLS settings that cannot be used.
    public convenience init(
        node: Int,
        endpoint: RedisEndpoint,
        configuration: Configuration,
        eventLoop: any EventLoop,
        delegate: any NodeLinkDelegate,
        logger: Logger
    ) throws(NodeFailure) {
        do throws(RedisEndpoint.Problem) {
            try endpoint.checkAddress()
        } catch {
            throw NodeFailure(.unreachable, error.text)
        }
        var logger: Logger = logger
        logger[metadataKey: "redis_node"] = "\(endpoint)"
        self.init(node, endpoint, configuration, eventLoop, delegate, logger, try endpoint.tls.map(TLSContext.init))
    }

    /// Creates a link to another member of the same deployment, without loading the TLS files again.
    func sibling(node: Int, endpoint: RedisEndpoint, configuration: Configuration, delegate: any NodeLinkDelegate)
        -> NodeLink
    {
        NodeLink(node, endpoint, configuration, eventLoop, delegate, logger, tlsContext)
    }

    private init(
        _ node: Int,
        _ endpoint: RedisEndpoint,
        _ configuration: Configuration,
        _ eventLoop: any EventLoop,
        _ delegate: any NodeLinkDelegate,
        _ logger: Logger,
        _ tlsContext: TLSContext?
    ) {
        self.node = node
        self.endpoint = endpoint
        self.target = endpoint
        self.configuration = configuration
        self.eventLoop = eventLoop
        self.delegate = delegate
        self.tlsContext = tlsContext
        self.logger = logger
        self.failure = NodeFailure(.connecting, "not connected yet")
    }

    // MARK: Sending

    /// Appends the bytes of one command; they go out with the next flush.
    ///
    /// - Parameter inheritsDeadline: whether the command stands in for the one whose reply is being handed out, so that
    ///   its own reply is due when that one was.
    public func append(
        _ command: UnsafeRawBufferPointer,
        receiver: any ReplyReceiver,
        inheritsDeadline: Bool = false
    ) {
        guard let connection = ready else {
            receiver.failed(failure ?? NodeFailure(.closed, "not connected"), at: node)
            return
        }
        connection.append(
            command,
            receiver: receiver,
            replyTimeout: configuration.replyTimeout + latencyAllowance,
            inheritsDeadline: inheritsDeadline
        )
    }

    /// Writes what was appended since the last flush, in one write.
    public func flush() {
        ready?.flush()
    }

    // MARK: Connecting

    /// Begins to connect.
    public func start() {
        guard case .idle = state else { return }
        connect()
    }

    /// Ends the connection and tries no more.
    public func close() {
        let before = state
        let end = NodeFailure(.closed, "the client was shut down")
        state = .closed
        failure = end
        switch before {
        case .connecting(let attempt):
            attempt.deadlineTimer.cancel()
            attempt.connection?.end(end)
        case .ready(let connection, _): connection.end(end)
        case .waiting(let timer): timer.cancel()
        case .idle, .locating, .closed: break
        }
    }

    /// Ends the connection, in which the caller found an error, and goes on as after any other end.
    package func abandonConnection(_ failure: NodeFailure) {
        switch state {
        case .connecting(let attempt): attemptFailed(attempt.number, failure)
        case .ready(let connection, _): connection.end(failure)
        case .idle, .locating, .waiting, .closed: break
        }
    }

    private var handshake: Handshake {
        Handshake(
            endpoint: target,
            connectionName: configuration.connectionName,
            furtherCommands: configuration.handshakeCommands,
            toleratesRefusedCredentials: configuration.toleratesRefusedCredentials
        )
    }

    private func connect() {
        guard endpoint.topology != .direct else { return beginAttempt() }
        state = .locating
        locatePrimary { [self] result in
            switch result {
            case .failure(let failure): reconnectLater(after: failure)
            case .success(let found):
                (location, target.address) = (found, found.address)
                beginAttempt()
            }
        }
    }

    private func beginAttempt() {
        attempts += 1
        let number = attempts
        let timer: Scheduled<Void> = eventLoop.assumeIsolated().scheduleTask(in: configuration.connectTimeout) {
            [self] in attemptTimedOut(number)
        }
        state = .connecting(Attempt(number: number, deadlineTimer: timer))
        refreshCredentials { [self] failure in
            if let failure { return attemptFailed(number, failure) }
            if case .connecting(let attempt) = state, attempt.number == number { open(number) }
        }
    }

    private func open(_ number: Int) {
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        let bootstrap = ClientBootstrap(group: eventLoop)
            .connectTimeout(configuration.connectTimeout)
            .channelOption(.socketOption(.so_keepalive), value: 1)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try bound.value.addHandlers(to: channel, attempt: number) }
            }
        bootstrap.connect(to: target).assumeIsolated().whenFailure { error in
            bound.value.attemptFailed(number, NodeFailure(channelError: error))
        }
    }

    /// Called for every address that is tried; the first that opens is the connection of the attempt.
    private func addHandlers(to channel: any Channel, attempt number: Int) throws {
        guard case .connecting(let attempt) = state, attempt.number == number else {
            throw NodeFailure(.closed, "the connection attempt was abandoned")
        }
        let pipeline = channel.pipeline.syncOperations
        if let tlsContext {
            try pipeline.addHandler(tlsContext.makeHandler(serverName: target.tlsServerName))
        }
        try pipeline.addHandler(
            RedisConnection(
                node: node,
                attempt: number,
                link: self,
                messageReceiver: messageReceiver,
                replyLimits: configuration.replyLimits,
                allocator: channel.allocator
            )
        )
    }

    private func attemptTimedOut(_ number: Int) {
        guard case .connecting(let attempt) = state, attempt.number == number else { return }
        let milliseconds = configuration.connectTimeout.nanoseconds / 1_000_000
        let what = attempt.connection == nil ? "no connection" : "connected, but no response"
        let doubt =
            attempt.connection != nil && tlsContext != nil
            ? "; if it does not speak TLS on this port, write redis:// for rediss://" : ""
        attemptFailed(
            number,
            NodeFailure(.timedOut, "\(what) within \(milliseconds) ms\(configuration.connectTimeoutHint)\(doubt)")
        )
    }

    private func attemptFailed(_ number: Int, _ failure: NodeFailure) {
        guard case .connecting(let attempt) = state, attempt.number == number else { return }
        attempt.deadlineTimer.cancel()
        // An unreachable primary is a failover in progress, not a wrong address.
        let ofPrimary: NodeFailure = NodeFailure(
            failure.kind == .unreachable ? .notServing : failure.kind,
            "its primary \(target): \(failure.message)"
        )
        reconnectLater(after: endpoint.topology == .direct ? failure : ofPrimary)
        attempt.connection?.end(failure)
    }

    // MARK: What the connection tells

    func setLatencyAllowance(_ allowance: TimeAmount) {
        guard configuration.adaptsToLatency, allowance != latencyAllowance else { return }
        latencyAllowance = allowance
        delegate.linkAdaptedTimeout(node, nanoseconds: (configuration.replyTimeout + allowance).nanoseconds)
    }

    func connectionOpened(_ connection: RedisConnection) {
        guard case .connecting(var attempt) = state, attempt.number == connection.attempt, attempt.connection == nil
        else {
            connection.end(NodeFailure(.closed, "another connection to the same server was quicker"))
            return
        }
        setLatencyAllowance(.zero)
        attempt.connection = connection
        state = .connecting(attempt)
        var encoder = CommandEncoder()
        let receiver = HandshakeReceiver(replyCount: handshake.commands.count) { [self] replies, failure in
            handshakeEnded(attempt.number, replies, failure)
        }
        for command in handshake.commands {
            encoder.begin()
            for argument in command { encoder.append(argument) }
            do {
                try encoder.withEncoded { bytes in
                    // The attempt to connect has a deadline as a whole.
                    connection.append(UnsafeRawBufferPointer(bytes), receiver: receiver, replyTimeout: nil)
                }
            } catch {
                attemptFailed(
                    attempt.number,
                    NodeFailure(.protocolViolation, "the handshake cannot be encoded: \(error)")
                )
                return
            }
        }
        connection.flush()
    }

    private func handshakeEnded(_ number: Int, _ replies: [RESPValue], _ failure: NodeFailure?) {
        guard case .connecting(let attempt) = state, attempt.number == number else { return }
        do throws(NodeFailure) {
            // A server that refuses a client altogether says so once and closes: its answer tells more than the end.
            let furtherReplies = try handshake.judge(replies)
            if let failure {
                throw replies.isEmpty ? failure.withoutAnyAnswer(overTLS: tlsContext != nil) : failure
            }
            if endpoint.topology == .cluster,
                let error = furtherReplies.first(where: { $0.showsFailover(inCluster: true) })?.error
            {
                throw NodeFailure(.notServing, error.printable())
            }
            guard let connection = attempt.connection else { return }
            attempt.deadlineTimer.cancel()
            state = .ready(connection, since: .now())
            self.failure = nil
            logger.debug("connected")
            startUpkeep()
            delegate.linkBecameReady(node, handshakeReplies: furtherReplies)
        } catch {
            attemptFailed(number, error)
        }
    }

    /// Nothing can be sent any more on the connection, though not all of its receivers know yet that it ended.
    func connectionIsEnding(_ connection: RedisConnection, _ failure: NodeFailure) {
        if case .ready(let current, _) = state, current === connection { self.failure = failure }
    }

    func connectionEnded(_ connection: RedisConnection, _ failure: NodeFailure) {
        switch state {
        case .connecting(let attempt) where attempt.connection === connection:
            attemptFailed(attempt.number, failure)
        case .ready(let current, let since) where current === connection:
            // A server that takes every connection and soon ends it gets growing delays as well.
            if .now() - since > .seconds(2) { backoff.reset() }
            reconnectLater(after: failure)
        default: break
        }
    }

    /// After a failure that only a change of the configuration can mend, the next attempt is half a minute away.
    private func reconnectLater(after failure: NodeFailure) {
        let mayRotate: Bool = failure.kind == .authentication && endpoint.credentialsProvider != nil
        let delay =
            failure.isPermanent && !mayRotate
            ? Int64.random(in: 25_000_000_000...35_000_000_000)
            : backoff.nextNanoseconds(random: .random(in: 0 ... .max))
        self.failure = failure
        let timer: Scheduled<Void> = eventLoop.assumeIsolated().scheduleTask(in: .nanoseconds(delay)) { [self] in
            // A timer that is already on its way cannot be cancelled: the link may have been closed meanwhile.
            guard case .waiting = state else { return }
            connect()
        }
        state = .waiting(timer)
        logger.debug("not connected", metadata: ["reason": "\(failure)"])
        delegate.linkWentDown(node, failure: failure)
    }
}

extension ClientBootstrap {
    /// Addresses are used as they are; only names need the resolver, which tries all addresses of a name.
    fileprivate func connect(to endpoint: RedisEndpoint) -> EventLoopFuture<any Channel> {
        switch endpoint.address {
        case .unixSocket(let path): return connect(unixDomainSocketPath: path)
        case .host(let host, let port):
            return endpoint.numericAddress.map { connect(to: $0) } ?? connect(host: host, port: port)
        }
    }
}

extension RedisEndpoint {
    /// The name to check the certificate against; nil lets an IP address be checked as one.
    fileprivate var tlsServerName: String? {
        if let name = tls?.serverName { return name }
        guard case .host(let host, _) = address else { return nil }
        return numericAddress == nil ? host : nil
    }

    /// The address, if the host is written as one and is no name.
    fileprivate var numericAddress: SocketAddress? {
        guard case .host(let host, let port) = address else { return nil }
        return try? SocketAddress(ipAddress: host, port: port)
    }
}
