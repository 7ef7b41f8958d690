// SPDX-License-Identifier: Apache-2.0

import NIOCore
import Redlock

/// What a claim asks of a gate, in one line.
///
/// The passage is open for as long as the connection is.
struct PassageRequest: Equatable {
    let token: FencingToken
    /// What the claim takes to be behind the gate.
    let unit: String
    /// At which port the passage was before its connection broke; nil for a new one, or one at a socket.
    var formerPort: Int?

    var line: String { "open \(token) \(unit)\(formerPort.map { " \($0)" } ?? "")" }

    init(_ token: FencingToken, unit: String, formerPort: Int?) {
        (self.token, self.unit, self.formerPort) = (token, unit, formerPort)
    }

    init?(line: String) {
        let words = line.split(separator: " ").map(String.init)
        guard 3...4 ~= words.count, words[0] == "open", let token = FencingToken(words[1]) else { return nil }
        self.init(token, unit: words[2], formerPort: words.count > 3 ? Int(words[3]) : nil)
    }
}

/// What the gate answers, in one line.
enum PassageAnswer: Equatable {
    /// The port at the host of the gate, or the path of the socket, where it lets the holder through.
    case opened(at: String)
    /// A later claim has the device.
    case refused(String)
    /// The gate could not do it, and may be asked again.
    case failed(String)

    /// Whether the gate closes the connection after it.
    var isEnd: Bool { if case .opened = self { false } else { true } }

    var line: String {
        switch self {
        case .opened(let address): "at \(address)"
        case .refused(let reason): "no \(reason.replacing("\n", with: " "))"
        case .failed(let reason): "failed \(reason.replacing("\n", with: " "))"
        }
    }

    init?(line: String) {
        if line.hasPrefix("at ") {
            self = .opened(at: String(line.dropFirst(3)))
        } else if line.hasPrefix("no ") {
            self = .refused(String(line.dropFirst(3)))
        } else if line.hasPrefix("failed ") {
            self = .failed(String(line.dropFirst(7)))
        } else {
            return nil
        }
    }
}

/// Reads the first line that comes on a connection; the rest is left alone.
final class FirstLineReader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private static let longestLine = 4_096
    private var received = ByteBuffer()
    private var take: ((String?) -> Void)?

    /// - Parameter take: is given the line, or nil if the connection ended or brought something else.
    init(_ take: @escaping (String?) -> Void) { self.take = take }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard take != nil else { return }
        var part = unwrapInboundIn(data)
        received.writeBuffer(&part)
        let bytes = received.readableBytesView
        if let end = bytes.firstIndex(of: UInt8(ascii: "\n")) {
            finish(String(decoding: bytes[..<end], as: UTF8.self))
        } else if bytes.count > Self.longestLine {
            finish(nil)
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        finish(nil)
        context.fireChannelInactive()
    }

    private func finish(_ line: String?) {
        let take = self.take
        self.take = nil
        take?(line)
    }
}
