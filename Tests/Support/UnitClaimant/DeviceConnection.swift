// SPDX-License-Identifier: Apache-2.0

import NIOCore
import NIOPosix

/// A claim's connection to a device, which answers each line with one.
struct DeviceConnection: Sendable {
    /// The device, or the gate before it, has ended the connection.
    struct Cut: Error {}

    private let channel: any Channel
    private let answers: AsyncStream<String>

    /// - Parameter address: `host:port`.
    init(_ address: String) async throws {
        let (answers, continuation) = AsyncStream.makeStream(of: String.self)
        self.answers = answers
        let parts = address.split(separator: ":")
        channel = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .connectTimeout(.seconds(5))
            .channelInitializer { channel in
                channel.closeFuture.whenComplete { _ in continuation.finish() }
                return channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(LineReader { continuation.yield($0) })
                }
            }
            .connect(host: String(parts[0]), port: Int(parts[1]) ?? 0).get()
    }

    /// - Throws: `Cut` if there is no answer any more.
    @discardableResult
    func ask(_ line: String) async throws -> String {
        channel.writeAndFlush(ByteBuffer(string: line + "\n"), promise: nil)
        for await answer in answers { return answer }
        throw Cut()
    }

    func close() async { try? await channel.close() }
}

/// Takes what comes on a connection, line by line.
final class LineReader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let take: @Sendable (String) -> Void
    private var unfinished = ""

    init(_ take: @escaping @Sendable (String) -> Void) { self.take = take }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        unfinished += String(buffer: unwrapInboundIn(data))
        while let end = unfinished.firstIndex(of: "\n") {
            take(String(unfinished[..<end]))
            unfinished.removeSubrange(...end)
        }
    }
}
