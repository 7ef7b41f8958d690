// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import NIOPosix
import PlatformLibc

extension NodeFailure {
    /// Why a connection, or a place to listen at, cannot be had, for people.
    package static func text(ofConnectionError error: any Error) -> String { NodeFailure(channelError: error).message }

    /// What an error of the channel means: TLS, the network, or the name.
    ///
    /// - Parameter pipeline: that of the connection, if there was one.
    init(channelError error: any Error, in pipeline: ChannelPipeline? = nil) {
        switch error {
        case let failure as NodeFailure:
            self = failure
        case let error as NIOConnectionError:
            self = Self.connectFailure(error)
        case let error as IOError:
            // A connection that was made and broke shows that a server listens.
            let isBroken = [ECONNRESET, EPIPE].contains(error.errnoCode)
            self = NodeFailure(isBroken ? .closed : .unreachable, Self.text(ofErrorNumber: error.errnoCode))
        case let error as ChannelError:
            if case .connectTimeout = error {
                self = NodeFailure(.timedOut, "the connection attempt timed out")
            } else {
                self = NodeFailure(.closed, "the connection ended (\(error))")
            }
        default:
            self = NodeFailure(tlsError: error, in: pipeline) ?? NodeFailure(.closed, "the connection ended (\(error))")
        }
    }

    /// The end of a connection on which not one answer came: often only one of both sides speaks TLS.
    func withoutAnyAnswer(overTLS: Bool) -> NodeFailure {
        guard kind == .closed else { return self }
        let advice =
            overTLS
            ? "if it does not speak TLS on this port, write redis:// for rediss://"
            : "if it speaks TLS on this port, write rediss:// for redis://"
        return NodeFailure(.closed, "\(message), without any response; \(advice)")
    }

    /// A name may stand for several addresses; the reason of the last one tried is as good as any.
    private static func connectFailure(_ error: NIOConnectionError) -> NodeFailure {
        guard let last = error.connectionErrors.last else {
            return NodeFailure(.unreachable, "the host name \(error.host) cannot be resolved")
        }
        return NodeFailure(channelError: last.error)
    }

    private static func text(ofErrorNumber number: CInt) -> String {
        guard let text = strerror(number) else { return "error \(number)" }
        return String(cString: text).lowercased()
    }
}
