// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import FoundationSubset
import Logging
import NIOCore
import NIOPosix
import Redlock

/// Opens passages through a gate, and closes those of former holders.
actor GateKeeper {
    private struct Holder {
        let control: any Channel
        let passage: Passage
    }

    /// What the token of a claim is kept for: a gate has one unit.
    private static let resource = FencedResource("gate")

    private let eventLoop: any EventLoop
    private let unit: String
    private let device: GateAddress
    private let address: GateAddress
    private let tokenFile: String
    private let tokens: FileGuard
    private let logger: Logger
    private var highestToken: FencingToken?
    private var listener: (any Channel)?
    private let ports: ClosedRange<Int>?
    private var rotation: PortRotation
    private var holder: Holder?
    /// Counts the requests; only the latest may open a passage.
    private var generation: Int = 0

    nonisolated var unownedExecutor: UnownedSerialExecutor { eventLoop.executor.asUnownedSerialExecutor() }

    init(
        of unit: String,
        before device: GateAddress,
        at address: GateAddress,
        ports: ClosedRange<Int>?,
        tokenFile: String,
        logger: Logger
    )
        async throws
    {
        eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        (self.unit, self.device, self.address) = (unit, device, address)
        (self.tokenFile, self.logger) = (tokenFile, logger)
        self.ports = ports
        rotation = PortRotation(text: (try? String(contentsOfFile: tokenFile + ".ports", encoding: .utf8)) ?? "")
        tokens = FileGuard(path: tokenFile)
        highestToken = try await tokens.highestToken(of: Self.resource)
    }

    // MARK: Requests

    /// Begins to take requests.
    ///
    /// - Returns: where.
    func listen() async throws -> GateAddress {
        let listener = try await ServerBootstrap(group: eventLoop)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.socketOption(.so_keepalive), value: 1)
            .childChannelInitializer { request in
                request.eventLoop.makeCompletedFuture {
                    let reader = ControlReader { event in self.assumeIsolated { $0.handle(event, from: request) } }
                    try request.pipeline.syncOperations.addHandler(reader)
                }
            }
            .bind(to: address).get()
        self.listener = listener
        guard case .network(let host, _) = address.place, let port = listener.localAddress?.port else { return address }
        return GateAddress(.network(host: host, port: port))
    }

    private func handle(_ event: ControlReader.Event, from channel: any Channel) {
        let passage: Passage? = holder?.control === channel ? holder?.passage : nil
        switch event {
        case .opening(let line):
            guard let request = PassageRequest(line: line) else { return channel.close(promise: nil) }
            Task { await answer(request, on: channel) }
        case .notice(let line):
            switch ClaimNotice(line: line) {
            case .valid(let milliseconds):
                passage?.update { $0.validUntil = .now + .milliseconds(milliseconds) }
                channel.send(lines: GateNotice.alive.line)
            case .drain where passage != nil:
                passage?.update { $0.drainStart = $0.drainStart ?? .now }
                rotation.releaseLast()
            case .flushed: passage?.update { $0.isFlushed = true }
            case .drain, nil: break
            }
        case .ended:
            passage?.update { $0.isStopped = true }
        }
    }

    private func answer(_ request: PassageRequest, on channel: any Channel) async {
        do {
            try await open(request, for: channel)
        } catch {
            logger.warning("a claim was rejected", metadata: ["device": "\(device)", "reason": "\(error)"])
            let isOutdated = error is StaleGrantError || (error as? PoolError)?.code == .outdatedHolder
            let answer: PassageAnswer = isOutdated ? .refused("\(error)") : .failed("\(error)")
            channel.send(lines: answer.line).whenComplete { _ in channel.close(promise: nil) }
        }
    }

    private func open(_ request: PassageRequest, for channel: any Channel) async throws {
        guard request.unit == unit else {
            throw PoolError(.gateUnavailable, "it is the gate of \(unit), and not of \(request.unit)")
        }
        let grant = ReceivedGrant(Self.resource, request.token)
        try grant.validate()
        try requireHighest(request.token)
        // First of all, whatever comes of this request: the unit is not that of former holders any more.
        highestToken = request.token
        generation += 1
        let own: Int = generation
        await evictHolder()
        try await tokens.admit(grant)
        try requireHighest(request.token)
        guard own == generation, channel.isActive, listener != nil else {
            throw PoolError(.gateUnavailable, "the request was interrupted")
        }
        let passage: Passage = try makePassage(for: request)
        holder = Holder(control: channel, passage: passage)
        channel.send(lines: PassageAnswer.opened(at: passage.address).line, GateNotice.alive.line)
        passage.start { [logger] notice in
            if case .lost(let reason) = notice {
                logger.warning("a transfer was cut short", metadata: ["reason": "\(reason)"])
            }
            channel.send(lines: notice.line)
        }
    }

    private func requireHighest(_ token: FencingToken) throws(PoolError) {
        guard let highestToken, token < highestToken else { return }
        throw PoolError(
            .outdatedHolder,
            "a claim with the token \(highestToken) has the device, and this one has \(token)"
        )
    }

    /// Listens on a port for a device in the network, and on a socket for a device that is a socket.
    private func makePassage(for request: PassageRequest) throws -> Passage {
        func listen(_ place: GateAddress.Place) throws -> Passage {
            try Passage(at: GateAddress(place), to: device, logger: logger)
        }
        if case .socket = device.place { return try listen(.socket(path: "\(tokenFile).\(request.token)")) }
        let host: String = listener?.localAddress?.ipAddress ?? "127.0.0.1"
        guard let ports, request.formerPort == nil else {
            return try listen(.network(host: host, port: request.formerPort ?? 0))
        }
        for port in rotation.candidates(in: ports) {
            guard let passage = try? listen(.network(host: host, port: port)) else { continue }
            rotation.use(port)
            do { try rotation.text.write(toFile: tokenFile + ".ports", atomically: true, encoding: .utf8) } catch {
                passage.listener.end(normally: true)
                throw error
            }
            return passage
        }
        throw PoolError(
            .gateUnavailable,
            "no port from \(ports.lowerBound) to \(ports.upperBound) is free, other than that of the last claim"
        )
    }

    /// Returns when the queued bytes of the holder are discarded.
    private func evictHolder() async {
        guard let former = holder else { return }
        await former.passage.stop()
        former.control.close(promise: nil)
    }

    /// Closes the gate; returns when nothing gets through any more.
    func close() async {
        try? await listener.take()?.close()
        await evictHolder()
    }
}
