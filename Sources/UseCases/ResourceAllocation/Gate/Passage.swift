// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Logging
import PlatformLibc
import Redlock
import Synchronization

/// The address of one claim at a gate; a thread of its own relays the connections.
final class Passage: Sendable {
    /// What other threads leave for the loop.
    struct Inbox {
        /// The end of the lease; at first, the time by which the claim must have reported it.
        var validUntil: ContinuousClock.Instant = .now + .seconds(5)
        var drainStart: ContinuousClock.Instant?
        var isFlushed: Bool = false
        var isStopped: Bool = false
        var connection: Result<RelaySocket, any Error>?
    }

    let listener: RelaySocket
    /// Nil at a Unix socket.
    let port: Int?
    let wakeUp: WakeUpPipe
    private let entrance: GateAddress
    private let device: GateAddress
    private let logger: Logger
    private let inbox: Mutex<Inbox> = Mutex(Inbox())
    private let loopQueue: DispatchQueue = DispatchQueue(label: "redlock.gate")
    private let connectQueue: DispatchQueue = DispatchQueue(label: "redlock.gate.connect")

    /// The port, or the path of the socket.
    var address: String { port.map(String.init) ?? entrance.description }

    init(at entrance: GateAddress, to device: GateAddress, logger: Logger) throws {
        wakeUp = try WakeUpPipe()
        listener = try .listening(at: entrance)
        port = if case .network = entrance.place { PortReservation.port(of: listener.descriptor) } else { nil }
        (self.entrance, self.device, self.logger) = (entrance, device, logger)
    }

    func start(notify: @escaping @Sendable (GateNotice) -> Void) {
        loopQueue.async { [self] in
            let isDrained: Bool = PassageLoop(self, notify: notify).run()
            listener.end(normally: true)
            if port == nil { unlink(address) }
            update { $0.isStopped = true }
            try? takeInbox().connection?.get().end(normally: false)
            if isDrained { notify(.drained) }
        }
    }

    func update(_ change: (inout Inbox) -> Void) {
        inbox.withLock { change(&$0) }
        wakeUp.signal()
    }

    /// Resets its connections, and returns when nothing more can reach the device.
    func stop() async {
        update { $0.isStopped = true }
        await withCheckedContinuation { continuation in loopQueue.async { continuation.resume() } }
    }

    func takeInbox() -> Inbox {
        inbox.withLock { inbox in
            defer { inbox.connection = nil }
            return inbox
        }
    }

    /// Connects to the device, and puts the result into the inbox.
    func connect() {
        connectQueue.async { [self] in
            let result = Result { try RelaySocket.connected(to: device) { inbox.withLock(\.isStopped) } }
            if case .failure(let error) = result {
                logger.warning("the device cannot be reached", metadata: ["device": "\(device)", "reason": "\(error)"])
            }
            update { if $0.isStopped { try? result.get().end(normally: false) } else { $0.connection = result } }
        }
    }
}
