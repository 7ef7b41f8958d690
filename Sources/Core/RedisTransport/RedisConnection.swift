// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import Hiredis
internal import NIOCore

/// Receives the messages that a connection carries, on its event loop.
protocol MessageReceiver: AnyObject {
    /// A message was published to a channel that the connection is subscribed to.
    func received(_ message: PublishedMessage)
}

/// One connection: commands out, replies in, in the same order, each with a deadline of its own.
///
/// A connection with a receiver of messages may be subscribed to channels: the messages come between the replies, when
/// it pleases the server, and are told apart by their form.
///
/// Any doubt about the order ends the connection for good: a reply that is late, that belongs to no command, or that is
/// not the protocol. A connection that is kept after that would give one command the answer to another.
final class RedisConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// Replies that one receiver waits for, and that are due together as the commands leave together.
    private struct Awaited {
        let receiver: any ReplyReceiver
        let timeout: TimeAmount
        var deadline: NIODeadline
        var replyCount = 1

        /// Counts one more reply, if it is one of these.
        mutating func add(_ receiver: any ReplyReceiver, _ deadline: NIODeadline) -> Bool {
            guard self.deadline == deadline, self.receiver === receiver else { return false }
            replyCount += 1
            return true
        }
    }

    /// The deadline of a reply until its command is written: time in the buffer is not the server's.
    private static let unwritten: NIODeadline = .distantFuture - .nanoseconds(1)
    /// How long the loop must have been free to read an overdue reply before the timeout counts.
    private static let pollTime: TimeAmount = .milliseconds(1)
    private static let maximumPollCount: Int = 20

    private enum State {
        case open
        /// The end is decided; what is sent now still goes out, but its replies are not waited for.
        case ending
        case ended
    }

    /// The attempt to connect that this connection belongs to; there may be several, one for each address of a name.
    let attempt: Int
    private let node: Int
    /// Not weak, as that makes every use of the link slower; given up at the end.
    private var link: NodeLink?
    private weak var messageReceiver: (any MessageReceiver)?
    private let carriesMessages: Bool
    private let reader: ReplyReader
    private var replies: [RESPValue] = []
    private var awaited = Deque<Awaited>()
    /// How many replies that is.
    private var awaitedCount = 0
    private var outgoing: ByteBuffer
    private var context: ChannelHandlerContext?
    private var deadlineTimer: Scheduled<Void>?
    private var wasPostponed: Bool = false
    /// How many of the last entries of `awaited` have not been written yet, at most.
    private var unwrittenCount: Int = 0
    /// When the reply that is being handed out was due.
    private var deadlineAtHand: NIODeadline?
    private var state = State.open
    private var latency: LatencyEstimate = LatencyEstimate()

    /// A connection of the link; without a receiver of messages, a message counts as a reply.
    init(
        node: Int,
        attempt: Int,
        link: NodeLink,
        messageReceiver: (any MessageReceiver)?,
        replyLimits: ReplyLimits,
        allocator: ByteBufferAllocator
    ) {
        self.attempt = attempt
        self.node = node
        self.link = link
        self.messageReceiver = messageReceiver
        self.carriesMessages = messageReceiver != nil
        self.reader = ReplyReader(limits: replyLimits)
        self.outgoing = allocator.buffer(capacity: 4096)
    }

    // MARK: Sending

    /// Puts the bytes of one command into the buffer; `flush` writes all of them at once.
    ///
    /// - Parameters:
    ///   - replyTimeout: how long the reply may take; nil if the caller has a deadline of its own.
    ///   - inheritsDeadline: whether the reply is due at the same time as the reply that is being handed out.
    func append(
        _ command: UnsafeRawBufferPointer,
        receiver: any ReplyReceiver,
        replyTimeout: TimeAmount?,
        inheritsDeadline: Bool = false
    ) {
        guard state != .ended, context != nil else {
            receiver.failed(NodeFailure(.closed, "the connection is closed"), at: node)
            return
        }
        outgoing.writeBytes(command)
        awaitedCount += 1
        guard let replyTimeout else { return expect(from: receiver, timeout: .zero, deadline: .distantFuture) }
        let inherited = inheritsDeadline ? deadlineAtHand : nil
        expect(from: receiver, timeout: replyTimeout, deadline: inherited ?? Self.unwritten)
        // It may be due before what stands in front of it.
        if inherited != nil { deadlineTimer.take()?.cancel() }
    }

    private func expect(from receiver: any ReplyReceiver, timeout: TimeAmount, deadline: NIODeadline) {
        if !awaited.isEmpty, awaited[awaited.count - 1].add(receiver, deadline) { return }
        awaited.append(Awaited(receiver: receiver, timeout: timeout, deadline: deadline))
        unwrittenCount += 1
    }

    /// Writes what was appended, in one write.
    func flush() {
        guard let context, outgoing.readableBytes > 0 else { return }
        let now: NIODeadline = .now()
        if awaited.count == unwrittenCount { latency.wroteWhileIdle(at: now) }
        for index in awaited.indices.suffix(exchange(&unwrittenCount, with: 0))
        where awaited[index].deadline == Self.unwritten {
            awaited[index].deadline = now + awaited[index].timeout
        }
        if deadlineTimer == nil { scheduleDeadlineTimer() }
        context.writeAndFlush(wrapOutboundOut(outgoing), promise: nil)
        outgoing.clear()
    }

    // MARK: Deadlines

    var replyDelay: TimeAmount {
        guard let oldest = awaited.first, oldest.deadline < Self.unwritten else { return .zero }
        return .now() - oldest.deadline + oldest.timeout
    }

    private func scheduleDeadlineTimer() {
        guard state == .open, let context, let next = awaited.lazy.map(\.deadline).min(), next < Self.unwritten else {
            deadlineTimer = nil
            return
        }
        deadlineTimer = context.eventLoop.assumeIsolated().scheduleTask(deadline: next) { [self] in
            deadlineTimerFired()
        }
    }

    /// The timer is set for what is due first when it is set, and then runs out, so that a busy connection does not set
    /// one for each command.
    private func deadlineTimerFired() {
        let now = NIODeadline.now()
        guard awaited.contains(where: { $0.deadline <= now }) else { return scheduleDeadlineTimer() }
        confirmTimeout(ofRepliesDue: now, pollsLeft: Self.maximumPollCount)
    }

    /// An overdue reply may be in the socket already, unread because this loop was busy.
    ///
    /// A punctual timer shows that it no longer is.
    private func confirmTimeout(ofRepliesDue due: NIODeadline, pollsLeft: Int) {
        let pollEnd: NIODeadline = .now() + Self.pollTime
        deadlineTimer = context?.eventLoop.assumeIsolated().scheduleTask(deadline: pollEnd) { [self] in
            guard let late = awaited.first(where: { $0.deadline <= due }) else { return scheduleDeadlineTimer() }
            if pollsLeft > 1, .now() - pollEnd > Self.pollTime {
                return confirmTimeout(ofRepliesDue: due, pollsLeft: pollsLeft - 1)
            }
            replyIsOverdue(late)
        }
    }

    private func replyIsOverdue(_ late: Awaited) {
        guard link?.replyIsOverdue() == true else {
            // Setting the timeout would not prolong a postponed one.
            let (waited, hint) =
                wasPostponed
                ? (max(replyDelay, late.timeout), nil) : (late.timeout, link?.configuration.replyTimeoutHint)
            return end(NodeFailure(.timedOut, "no response within \(waited.nanoseconds / 1_000_000) ms\(hint ?? "")"))
        }
        wasPostponed = true
        deadlineTimer = context?.eventLoop.assumeIsolated().scheduleTask(in: .nanoseconds(late.timeout.nanoseconds / 2))
        { [self] in deadlineTimerFired() }
    }

    // MARK: Ending

    /// Ends the connection; every command without a reply fails.
    ///
    /// Who is told of the failure may still send a last word: it travels behind the commands that are in doubt, on the
    /// same connection, and undoes them if they are ever carried out.
    func end(_ failure: NodeFailure) {
        guard state == .open else { return }
        state = .ending
        deadlineTimer?.cancel()
        failAwaited(failure)
        flush()
        state = .ended
        // Told before the last commands fail: their receivers must not take the link for usable.
        link?.connectionIsEnding(self, failure)
        let context = self.context
        self.context = nil
        context?.close(promise: nil)
        // The last words.
        failAwaited(failure)
        link?.connectionEnded(self, failure)
        link = nil
    }

    private func failAwaited(_ failure: NodeFailure) {
        let inDoubt = awaited
        awaited.removeAll()
        awaitedCount = 0
        for replies in inDoubt {
            for _ in 0..<replies.replyCount { replies.receiver.failed(failure, at: node) }
        }
    }

    // MARK: ChannelInboundHandler

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
    }

    func channelActive(context: ChannelHandlerContext) {
        link?.connectionOpened(self)
        context.fireChannelActive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        unwrapInboundIn(data).withUnsafeReadableBytes(receive)
    }

    private func receive(_ bytes: UnsafeRawBufferPointer) {
        guard state == .open else { return }
        if latency.read(at: .now()) { link?.setLatencyAllowance(latency.allowance) }
        guard !Self.isTLSAlert(bytes) else {
            return end(NodeFailure(.tls, "the server speaks TLS on this port; write rediss:// for redis://"))
        }
        do {
            try reader.read(bytes, into: &replies)
        } catch {
            return end(NodeFailure(.protocolViolation, "not a Redis server, or a broken one: \(error)"))
        }
        deliver()
    }

    /// Whether a server that wanted TLS says that it got something else: two bytes that begin no reply of Redis.
    private static func isTLSAlert(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.count >= 2 && bytes[0] == 0x15 && bytes[1] == 0x03
    }

    /// Hands out the replies of one read, or none of them if there are more than were asked for: then it is unknown
    /// which reply belongs to which command.
    ///
    /// Messages answer no command and do not count.
    private func deliver() {
        let messageReceiver = carriesMessages ? self.messageReceiver : nil
        let messageCount = messageReceiver == nil ? 0 : replies.count { PublishedMessage($0) != nil }
        guard replies.count - messageCount <= awaitedCount else {
            replies.removeAll()
            end(NodeFailure(.protocolViolation, "the server sent more replies than were asked for"))
            return
        }
        for reply in replies {
            // The receiver of the reply or message before may have ended the connection.
            guard state == .open else { break }
            if let messageReceiver, let message = PublishedMessage(reply) {
                messageReceiver.received(message)
                continue
            }
            receiverOfNextReply()?.received(reply, from: node)
        }
        deadlineAtHand = nil
        while replies.popLast() != nil {}
    }

    private func receiverOfNextReply() -> (any ReplyReceiver)? {
        guard let first = awaited.first else { return nil }
        deadlineAtHand = first.deadline
        awaitedCount -= 1
        if first.replyCount > 1 { awaited[0].replyCount -= 1 } else { awaited.removeFirst() }
        return first.receiver
    }

    func channelInactive(context: ChannelHandlerContext) {
        end(NodeFailure(.closed, "the server closed the connection"))
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        end(NodeFailure(channelError: error, in: context.pipeline))
    }
}
