// SPDX-License-Identifier: Apache-2.0

import NIOCore

/// One end of a connection through a gate: what comes in here goes out at the other end, no faster than that takes it.
///
/// Both ends are on one event loop.
final class RelayEnd: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private var other: RelayEnd?
    private var context: ChannelHandlerContext?
    private var isReadWanted = false
    private var isOver = false

    /// Two ends of one connection.
    static func pair() -> (RelayEnd, RelayEnd) {
        let (one, other) = (RelayEnd(), RelayEnd())
        (one.other, other.other) = (other, one)
        return (one, other)
    }

    /// Whether it can take more from the other end.
    private var isWritable: Bool { context?.channel.isWritable == true && context?.channel.isActive == true }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        if context.channel.isActive { begin(context) }
    }

    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelActive(context: ChannelHandlerContext) {
        begin(context)
        context.fireChannelActive()
    }

    private func begin(_ context: ChannelHandlerContext) {
        if other?.isOver != false { return context.close(promise: nil) }
        other?.readIfWanted()
    }

    // MARK: Reading

    func read(context: ChannelHandlerContext) {
        if other?.isWritable == true { context.read() } else { isReadWanted = true }
    }

    private func readIfWanted() {
        guard isReadWanted, let context else { return }
        isReadWanted = false
        context.read()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let other, let context = other.context else { return }
        context.write(other.wrapOutboundOut(unwrapInboundIn(data)), promise: nil)
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        other?.context?.flush()
        context.fireChannelReadComplete()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable { other?.readIfWanted() }
        context.fireChannelWritabilityChanged()
    }

    // MARK: The end

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        // The other end may still have something to say.
        if case .some(ChannelEvent.inputClosed) = event as? ChannelEvent { other?.closeOutput() }
        context.fireUserInboundEventTriggered(event)
    }

    private func closeOutput() {
        guard let context else { return }
        let channel = context.channel
        // An empty write completes behind all others, which a close would drop.
        context.writeAndFlush(wrapOutboundOut(ByteBuffer())).whenComplete { _ in
            channel.close(mode: .output, promise: nil)
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        isOver = true
        let other = self.other
        self.other = nil
        other?.context?.close(promise: nil)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}
