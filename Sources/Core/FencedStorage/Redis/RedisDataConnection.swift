// SPDX-License-Identifier: Apache-2.0

package import Hiredis
import LockCore
package import Logging
package import NIOCore
import NIOPosix
package import RedisTransport
import Synchronization

/// The connection to a server that keeps data: sends commands as soon as the server can be reached, and tells at once when it
/// cannot.
///
/// `@unchecked Sendable`: everything is touched on the event loop only.
package final class RedisDataConnection: @unchecked Sendable {
    /// What a connection works with.
    package struct Configuration: Sendable {
        /// The name that the server shows for it.
        package var name: String
        /// In a cluster, a key of the slot to use, if the caller chooses the keys; nil puts all keys under one hash tag.
        package var routingKey: String?
        /// The connect timeout; it exceeds the 5 s after which the system tries its next name server.
        package var connectTimeout = Duration.seconds(7)
        /// How long the server may take to answer.
        package var replyTimeout = Duration.seconds(5)
        /// The longest reply that is read.
        package var maximumReplyBytes = 16 * 1024 * 1024

        /// Whether every command is refused while the server may evict keys without an expiry.
        package var refusesEviction: Bool = false

        /// The defaults.
        package init(name: String) {
            self.name = name
        }
    }

    package static let skippedWritesRemedy: String =
        "\(SkippedWrites.remedy), and restart the server before it rewrites that file"

    package let endpoint: RedisEndpoint
    /// What precedes each key, so that all are in one slot of a cluster; otherwise empty.
    package let keyTag: String
    let hashSlot: Int
    let configuration: Configuration
    let eventLoop: any EventLoop
    let logger: Logger
    private var link: NodeLink?
    private var encoder = CommandEncoder()
    /// Commands that wait for the first attempt to connect; after it, they fail at once while there is no connection.
    private var waiting: [Question] = []
    private var isConnecting = true

    /// How many connections were made so far.
    let connectionCount = Atomic(0)
    /// Whether the server has lost confirmed writes; then every command is refused, because a repair can restore them.
    package var hasSkippedWrites: Bool { isDataIncomplete.load(ordering: .relaxed) }
    private let isDataIncomplete: Atomic<Bool> = Atomic(false)
    private var evictionProblem: (reason: String, remedy: String)?
    private let nextNumber = Atomic<UInt64>(0)

    private struct Question {
        let number: UInt64
        let command: [String]
        let isRead: Bool
        let continuation: CheckedContinuation<RESPValue, any Error>
    }

    /// A connection that is made by itself, and again whenever it ends; to be closed before it is let go.
    ///
    /// - Throws: `NodeFailure` for files of TLS that cannot be used.
    package init(
        _ endpoint: RedisEndpoint,
        configuration: Configuration,
        eventLoopGroup: any EventLoopGroup = .singletonMultiThreadedEventLoopGroup,
        logger: Logger
    ) throws {
        let eventLoop = eventLoopGroup.next()
        self.endpoint = endpoint
        self.configuration = configuration
        self.eventLoop = eventLoop
        self.logger = logger
        let isSharded: Bool = endpoint.topology == .cluster || endpoint.isSharded
        keyTag = isSharded && configuration.routingKey == nil ? "{redlock-store}" : ""
        hashSlot = HashSlot.of(configuration.routingKey ?? keyTag)
        guard !isSharded || HashSlot.tag(of: configuration.routingKey ?? keyTag) != nil else {
            throw StorageError(
                .invalidArgument,
                "in a cluster, the key prefix needs the {tag} of the keys that it guards"
            )
        }
        var linkConfiguration: NodeLink.Configuration = NodeLink.Configuration(
            connectTimeout: TimeAmount(configuration.connectTimeout),
            replyTimeout: TimeAmount(configuration.replyTimeout),
            connectionName: configuration.name,
            // A server that is still loading its data does not answer it, and is waited for.
            handshakeCommands: [["PING"], ["INFO"]],
            replyLimits: ReplyLimits(
                // The reply to INFO must fit.
                maximumReplyBytes: max(configuration.maximumReplyBytes, 65_536),
                maximumArrayElements: configuration.maximumReplyBytes / 16
            )
        )
        linkConfiguration.hashSlot = hashSlot
        // A store has no node record, so another server at the old address would not be detected.
        linkConfiguration.keepsAddressOfRemovedName = false
        link = try NodeLink(
            node: 0,
            endpoint: endpoint,
            configuration: linkConfiguration,
            eventLoop: eventLoop,
            delegate: self,
            logger: logger
        )
        eventLoop.execute { self.link?.start() }
    }

    /// Sends a command and waits for its reply, which may be an error.
    ///
    /// - Parameter isRead: whether the command changes nothing, so that nothing is in doubt when no answer comes.
    /// - Throws: `StorageError`; `CancellationError` if the task was cancelled before the command was sent.
    package func ask(_ command: [String], isRead: Bool = false) async throws -> RESPValue {
        try Task.checkCancellation()
        let number = nextNumber.wrappingAdd(1, ordering: .relaxed).newValue
        let reply: RESPValue = try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                let question = Question(
                    number: number,
                    command: command,
                    isRead: isRead,
                    continuation: continuation
                )
                eventLoop.execute { self.send(question) }
            }
        } onCancel: {
            eventLoop.execute { self.withdraw(number) }
        }
        if reply.showsFailover(inCluster: endpoint.topology == .cluster) { reconnect() }
        return reply
    }

    /// Ends this connection and makes another.
    package func reconnect() {
        eventLoop.execute {
            self.link?.abandonConnection(NodeFailure(.notServing, "the server no longer accepts writes"))
        }
    }

    /// Ends the connection for good.
    package func close() {
        eventLoop.execute {
            self.isConnecting = false
            self.link?.close()
            self.refuseWaiting()
        }
    }

    private func send(_ question: Question) {
        guard let link, link.isUsable else {
            waiting.append(question)
            if !isConnecting { refuseWaiting() }
            return
        }
        guard !hasSkippedWrites else {
            let problem: String = "\(endpoint) has lost data: \(SkippedWrites.reason); \(Self.skippedWritesRemedy)"
            return question.continuation.resume(throwing: StorageError(.refused, problem))
        }
        if let evictionProblem {
            let problem: String =
                "\(endpoint) cannot keep fencing tokens: \(evictionProblem.reason); \(evictionProblem.remedy)"
            question.continuation.resume(throwing: StorageError(.refused, problem))
            // The next connection reads the settings again.
            return reconnect()
        }
        encoder.begin()
        for word in question.command { encoder.append(word) }
        let receiver = Receiver(question.continuation, endpoint: endpoint, isRead: question.isRead)
        do {
            try encoder.withEncoded { link.append(UnsafeRawBufferPointer($0), receiver: receiver) }
        } catch {
            question.continuation.resume(throwing: StorageError(.refused, "\(error)"))
            return
        }
        link.flush()
    }

    /// Takes a command back that was not sent yet.
    private func withdraw(_ number: UInt64) {
        guard let place = waiting.firstIndex(where: { $0.number == number }) else { return }
        waiting.remove(at: place).continuation.resume(throwing: CancellationError())
    }

    private func refuseWaiting() {
        let refused = waiting
        waiting = []
        let reason = link?.failure?.message ?? "not connected"
        for question in refused {
            question.continuation.resume(
                throwing: StorageError(.unreachable, "\(endpoint) cannot be reached: \(reason); nothing was written")
            )
        }
    }

    /// Waits for one reply.
    private final class Receiver: ReplyReceiver {
        private let continuation: CheckedContinuation<RESPValue, any Error>
        private let endpoint: RedisEndpoint
        private let isRead: Bool

        init(_ continuation: CheckedContinuation<RESPValue, any Error>, endpoint: RedisEndpoint, isRead: Bool) {
            self.continuation = continuation
            self.endpoint = endpoint
            self.isRead = isRead
        }

        func received(_ reply: RESPValue, from node: Int) {
            continuation.resume(returning: reply)
        }

        func failed(_ failure: NodeFailure, at node: Int) {
            let error =
                isRead
                ? StorageError(.unreachable, "\(endpoint) did not respond: \(failure.message)")
                : StorageError(
                    .outcomeUnknown,
                    "\(endpoint) did not respond, and the write may have been applied: \(failure.message)"
                )
            continuation.resume(throwing: error)
        }
    }
}

extension RedisDataConnection: NodeLinkDelegate {
    /// Sends what has waited for the connection.
    package func linkBecameReady(_ node: Int, handshakeReplies: [RESPValue]) {
        connectionCount.add(1, ordering: .relaxed)
        let facts: ServerFacts = ServerFacts(info: handshakeReplies.last?.string ?? "")
        if configuration.refusesEviction {
            evictionProblem = facts.evictionProblem(hasKeysThatExpire: false, allowsLoss: endpoint.allowsDataLoss)
        }
        let isIncomplete: Bool = facts.hasAppendOnlyFile == true && facts.hasSkippedWrites
        isDataIncomplete.store(isIncomplete && !endpoint.allowsDataLoss, ordering: .relaxed)
        isConnecting = false
        let ready = waiting
        waiting = []
        for question in ready { send(question) }
    }

    /// Refuses what has waited for the connection.
    package func linkWentDown(_ node: Int, failure: NodeFailure) {
        isConnecting = false
        refuseWaiting()
    }
}
