// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL && SQLite

    import NIOCore
    import NIOPosix

    /// A device that answers what it is sent, on a thread of its own.
    struct BenchmarkDevice {
        private final class Echo: ChannelInboundHandler {
            typealias InboundIn = ByteBuffer

            func channelRead(context: ChannelHandlerContext, data: NIOAny) { context.write(data, promise: nil) }
            func channelReadComplete(context: ChannelHandlerContext) { context.flush() }
        }

        private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        private let listener: any Channel

        var address: String { "127.0.0.1:\(listener.localAddress?.port ?? 0)" }

        init() async throws {
            listener = try await ServerBootstrap(group: group)
                .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
                .childChannelInitializer { client in
                    client.eventLoop.makeCompletedFuture { try client.pipeline.syncOperations.addHandler(Echo()) }
                }
                .bind(host: "127.0.0.1", port: 0).get()
        }

        func stop() async {
            try? await listener.close()
            try? await group.shutdownGracefully()
        }

        /// How long the device takes to answer 64 bytes, one question after the other.
        func answerTimes(at address: String, seconds: Double) async throws -> [Int64] {
            try await exchange(at: address, byteCount: 64, seconds: seconds)
        }

        /// How much goes to the device and back, in blocks of 256 KiB.
        func megabytesPerSecond(at address: String, seconds: Double) async throws -> Double {
            let byteCount = 256 * 1_024
            let times = try await exchange(at: address, byteCount: byteCount, seconds: seconds)
            return Double(times.count * byteCount) / 1e6 / (Double(times.reduce(0, +)) / 1e9)
        }

        private func exchange(at address: String, byteCount: Int, seconds: Double) async throws -> [Int64] {
            let parts = address.split(separator: ":")
            let end = NIODeadline.now() + .nanoseconds(Int64(seconds * 1e9))
            let promise = group.next().makePromise(of: [Int64].self)
            let connection = try await ClientBootstrap(group: group)
                .channelOption(.tcpOption(.tcp_nodelay), value: 1)
                .channelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        let questions = Questions(byteCount: byteCount, until: end, promise)
                        try channel.pipeline.syncOperations.addHandler(questions)
                    }
                }
                .connect(host: String(parts[0]), port: Int(parts[1]) ?? 0).get()
            let times = try await promise.futureResult.get()
            try? await connection.close()
            return times
        }
    }

    /// Asks one question after the other, and notes how long each answer takes.
    private final class Questions: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer

        private let question: ByteBuffer
        private let end: NIODeadline
        private let promise: EventLoopPromise<[Int64]>
        private var times: [Int64] = []
        private var asked = NIODeadline.now()
        private var missingCount = 0

        init(byteCount: Int, until end: NIODeadline, _ promise: EventLoopPromise<[Int64]>) {
            question = ByteBuffer(repeating: 7, count: byteCount)
            (self.end, self.promise) = (end, promise)
        }

        func channelActive(context: ChannelHandlerContext) { ask(context) }

        private func ask(_ context: ChannelHandlerContext) {
            asked = .now()
            missingCount = question.readableBytes
            context.writeAndFlush(wrapOutboundOut(question), promise: nil)
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            missingCount -= unwrapInboundIn(data).readableBytes
            guard missingCount <= 0 else { return }
            let now = NIODeadline.now()
            times.append((now - asked).nanoseconds)
            if now < end { ask(context) } else { promise.succeed(times) }
        }

        func channelInactive(context: ChannelHandlerContext) { promise.succeed(times) }
    }

#endif
