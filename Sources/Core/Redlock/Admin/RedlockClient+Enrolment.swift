// SPDX-License-Identifier: Apache-2.0

internal import Hiredis
internal import LockCore
public import Logging
public import NIOCore
public import NIOPosix
public import RedisTransport
internal import ServiceLifecycle

extension RedlockClient {
    /// Enrols a new set of nodes, so that they can vote immediately.
    ///
    /// Call it only if no server has granted a lock that may still be held, for example before a restart without its
    /// data; the client cannot verify this. Without this call, the first lock request enrols the nodes, and they are
    /// quarantined for slightly longer than ``RedlockConfiguration/maximumTTL``. Nodes enrolled that way are refused
    /// here, and vote automatically after the quarantine.
    ///
    /// - Throws: ``RedlockError`` with `quorumUnavailable` if a node is unreachable, or `enrolmentRefused` if a node is
    ///   already enrolled, holds locks or cannot be trusted; no node is changed then.
    public static func enrolNewSet(
        endpoints: [RedisEndpoint],
        configuration: RedlockConfiguration = RedlockConfiguration(),
        eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton,
        logger: Logger? = nil
    ) async throws {
        try await enrol(endpoints, configuration, eventLoopGroup, logger) { try await $0.enrolNewSet() }
    }

    /// Enrols a brand-new set of nodes at the given URLs; see the other form.
    public static func enrolNewSet(
        nodes: [String],
        configuration: RedlockConfiguration = RedlockConfiguration(),
        logger: Logger? = nil
    ) async throws {
        let endpoints = try RedisEndpoint.list(nodes)
        try await enrolNewSet(endpoints: endpoints, configuration: configuration, logger: logger)
    }

    /// Enrols the nodes again after a change of members, node names or maximum TTL.
    ///
    /// Clients with the previous list lose their quorum. Clients with the new list have none until all earlier locks
    /// have expired.
    ///
    /// - Returns: the time without grants, slightly longer than the larger of the two maximum TTLs.
    /// - Throws: ``RedlockError`` with `quorumUnavailable` if a node is unreachable, or `enrolmentRefused` if a node
    ///   cannot be trusted or the omitted nodes could still form a quorum. Change at most a minority at a time.
    public static func updateSet(
        endpoints: [RedisEndpoint],
        configuration: RedlockConfiguration = RedlockConfiguration(),
        eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton,
        logger: Logger? = nil
    ) async throws -> Duration {
        try await enrol(endpoints, configuration, eventLoopGroup, logger) { enrolment in
            try await enrolment.updateSet()
        }
    }

    /// Enrols the nodes again after a change of the set, with a confirmation step.
    ///
    /// `confirm` receives the time for which no lock will be granted, and throws to leave the nodes unchanged.
    package static func updateSet(
        endpoints: [RedisEndpoint],
        configuration: RedlockConfiguration,
        confirm: (Duration) throws -> Void
    ) async throws -> Duration {
        try await enrol(endpoints, configuration, MultiThreadedEventLoopGroup.singleton, nil) {
            try await $0.updateSet(confirm: confirm)
        }
    }

    /// Enrols the nodes again through a dedicated, connected core, and then shuts that core down.
    package static func updateSet(_ core: LockClientCore) async throws -> Duration {
        try await enrol(core) { try await $0.updateSet() }
    }

    /// Enrols the nodes that need it, and waits as long as only their quarantine prevents a quorum.
    ///
    /// Call it before an acquire with a short wait that must not fail because a server restarted since the last one.
    /// It returns immediately if there is a quorum, or if waiting cannot produce one.
    ///
    /// - Throws: `CancellationError`; `RedlockError` with `clientShutDown`.
    public func waitForQuarantine() async throws {
        do {
            let engines: [LockEngine] = try await core.engines(founding: true)
            for engine in engines { engine.submit { $0.admission.enableEnrolment() } }
            for engine in engines { try await waitForQuarantine(of: engine) }
        } catch RedlockError.quorumUnavailable {
            // The acquire that follows waits through an outage, or reports it.
        }
    }

    private func waitForQuarantine(of engine: LockEngine) async throws {
        while true {
            try await engine.waitUntilConnected()
            guard await engine.onLoop({ $0.admission.quorumOutlook == .recoveryScheduled }) else { return }
            await engine.onLoop { $0.admission.reportQuarantineWait() }
            try await runtime.sleep(for: .milliseconds(100))
            if Task.isShuttingDownGracefully { throw CancellationError() }
        }
    }

    static func enrol<Value>(
        _ endpoints: [RedisEndpoint],
        _ configuration: RedlockConfiguration,
        _ eventLoopGroup: any EventLoopGroup,
        _ logger: Logger?,
        _ body: ([SetEnrolment]) async throws -> Value
    ) async throws -> Value {
        let core = try LockClientCore(
            profile: .standard(prefix: configuration.keyPrefix),
            endpoints: endpoints,
            configuration: configuration,
            eventLoopGroup: eventLoopGroup,
            logger: logger,
            purpose: .enrolment
        )
        return try await enrol(core, body)
    }

    /// Enrols a new set of nodes through a dedicated, connected core, and then shuts that core down.
    package static func enrolNewSet(_ core: LockClientCore) async throws {
        try await enrol(core) { try await $0.enrolNewSet() }
    }

    static func enrol<Value>(
        _ core: LockClientCore,
        _ body: ([SetEnrolment]) async throws -> Value
    ) async throws -> Value {
        let outcome: Result<Value, any Error>
        do {
            let engines: [LockEngine] = try await core.engines(founding: true)
            try await core.partitions?.reserveUntaggedRecordKey()
            outcome = .success(try await body(engines.map(SetEnrolment.init)))
        } catch {
            outcome = .failure(error)
        }
        await core.shutdown(graceTime: .zero)
        return try outcome.get()
    }

    /// Raises a resource's fencing counter, so that every later token is higher than the given one.
    ///
    /// For a store that has seen higher tokens than the nodes remember, for example after all of them were replaced.
    /// Names share their counters, so about one in 4,096 other names gets the higher tokens too.
    ///
    /// - Returns: the highest token that the nodes have granted or must not grant any more.
    /// - Throws: `RedlockError` with `quorumUnavailable` unless every node has stored the fence, because it must
    ///   outlast the loss of any of them. It is in effect as soon as a quorum has.
    public func raiseFence(of resource: String, toAtLeast token: FencingToken) async throws -> FencingToken {
        try await raiseFence(of: .exclusive(named: resource), toAtLeast: token)
    }

    func raiseFence(of lock: LockKind, toAtLeast token: FencingToken) async throws -> FencingToken {
        guard (1...TokenBuckets.highestFence).contains(token.rawValue) else {
            throw RedlockError(.invalidArgument, "a fencing token must be between 1 and \(TokenBuckets.highestFence)")
        }
        return try await raiseBucket(of: lock, to: token, onEveryNode: true)
    }

    func raiseBucket(of lock: LockKind, to token: FencingToken, onEveryNode: Bool = false) async throws -> FencingToken
    {
        let engine: LockEngine = try await core.engine(for: lock, founding: true)
        engine.submit { $0.admission.enableEnrolment() }
        try await engine.waitUntilConnected()
        if onEveryNode { await engine.waitForStragglers() }
        let (voting, others): (NodeSet, NodeSet) = await engine.onLoop { engine in
            engine.locks.discardReservedTokens(of: lock)
            let voting: NodeSet = engine.admission.votingNodes
            return (voting, engine.context.quorum.members.subtracting(voting))
        }
        let command = NodeCommand.raiseBuckets(
            RaiseBuckets(
                key: engine.context.profile.tokensKey,
                fields: [("\(lock.bucket)", token.rawValue), (TokenBuckets.floorField, 0)]
            )
        )
        var problems = await engine.onLoop { $0.nodes.problems(ofNodesOutside: voting) }
        var counters: [Int64] = []
        for node in voting {
            switch await engine.sendWithAcknowledgement(node, command) {
            case .success(let replies):
                if let counter = replies[0].integer {
                    counters.append(counter)
                } else {
                    problems[node] = replies[0].problem
                }
            case .failure(let failure): problems[node] = failure.message
            }
        }
        guard await !engine.quorum.isBlocked(by: NodeSet(problems.keys)), let highest = counters.max() else {
            let report = engine.context.report(problems, otherwise: "raised")
            let message =
                "\(engine.context.allNodes.count == 1 ? "the server did not raise" : "too few nodes raised") the fence of \"\(lock.resource)\""
            throw RedlockError(.quorumUnavailable, resource: lock.resource, message, nodes: report)
        }
        var lacking: NodeSet = voting.intersection(NodeSet(problems.keys))
        for node in others where onEveryNode {
            if (try? await engine.ask(node, [command]).get())?.first?.integer == nil {
                lacking.insert(node)
            } else {
                problems[node] = nil
            }
        }
        // Discard again, because the nodes may have granted an attempt in flight before they were raised.
        await engine.onLoop { $0.locks.discardReservedTokens(of: lock) }
        guard !onEveryNode || lacking.isEmpty else {
            throw RedlockError(
                .quorumUnavailable,
                resource: lock.resource,
                "the fence of \"\(lock.resource)\" is raised, but the loss of one more node could undo that: raise it again when every node responds",
                nodes: engine.context.report(problems, otherwise: "raised")
            )
        }
        return FencingToken(rawValue: highest)
    }
}
