// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport
import ServiceLifecycle
import Synchronization

/// The engines of a set that has a cluster: one for each hash tag, with its own connections and node records.
///
/// All run on one event loop. Their number comes from the records, so only the first exists before a call needs it.
final class Partitions: Sendable {
    typealias EngineFactory = @Sendable (LockProfile, _ root: LockEngine?) throws(RedlockError) -> LockEngine

    private struct State {
        var engines: [LockEngine]
        var isCountKnown: Bool = false
        var isClosed: Bool = false
    }

    let root: LockEngine
    private let keyPrefix: String
    private let makeEngine: EngineFactory
    private let state: Mutex<State>

    /// Returns whether a set uses partitions: it has a cluster, and no hash tag in its prefix pins all keys to one
    /// slot.
    static func isApplicable(to endpoints: [RedisEndpoint], keyPrefix: String) -> Bool {
        endpoints.contains { $0.topology == .cluster } && HashSlot.tag(of: keyPrefix) == nil
    }

    init(keyPrefix: String, makeEngine: @escaping EngineFactory) throws(RedlockError) {
        self.keyPrefix = keyPrefix
        self.makeEngine = makeEngine
        root = try makeEngine(PartitionLayout.profile(of: 0, keyPrefix: keyPrefix), nil)
        root.submit { $0.admission.handle(.partitionCountChanged(nil)) }
        state = Mutex(State(engines: [root]))
    }

    private var knownEngines: [LockEngine]? { state.withLock { $0.isCountKnown ? $0.engines : nil } }

    /// Prevents the creation of further engines, and returns all engines except the first.
    func close() -> [LockEngine] {
        state.withLock { state in
            state.isClosed = true
            return Array(state.engines.dropFirst())
        }
    }

    nonisolated(nonsending) func engine(for operation: AcquireOperation) async throws -> LockEngine {
        let engines: [LockEngine] = if let cached = knownEngines { cached } else { try await engines(for: operation) }
        return engines[try PartitionLayout.partition(of: operation.lock, count: engines.count)]
    }

    /// Returns all engines, and retries reading the partition count for as long as the operation may wait.
    private func engines(for operation: AcquireOperation) async throws -> [LockEngine] {
        let wait = operation.wait
        let start = ContinuousClock.now
        let policy: OutagePolicy = root.context.configuration.outagePolicy(for: wait)
        while true {
            do {
                return try await engines(founding: true)
            } catch {
                let elapsed: Duration = .now - start
                if case .atMost(let limit) = wait {
                    guard elapsed < limit else { throw error }
                    operation.limitWait(to: limit - elapsed)
                }
                guard error.code == .quorumUnavailable, operation.waits,
                    policy.tolerates(
                        await root.onLoop(\.admission.quorumOutlook),
                        afterNanoseconds: elapsed.nanoseconds
                    )
                else { throw error }
            }
            try await Task.sleep(for: .milliseconds(100))
            if Task.isShuttingDownGracefully { throw CancellationError() }
        }
    }

    /// Returns the engine of each partition.
    ///
    /// - Parameter founding: whether to adopt the configured partition count if no node record has one.
    func engines(founding: Bool) async throws(RedlockError) -> [LockEngine] {
        if let engines = knownEngines { return engines }
        var readError: RedlockError?
        for range in [0..<1, 1..<2, 2..<NodeRecord.maximumPartitionCount] {
            for engine in try state.withLock({ state throws(RedlockError) in try startEngines(range.upperBound, &state)
            })
            .dropFirst(range.lowerBound).prefix(range.count) {
                do {
                    if let count = try await recordedCount(in: engine) { return try setPartitionCount(count) }
                } catch {
                    readError = readError ?? error
                }
            }
        }
        if let engines = knownEngines { return engines }
        // The only remaining record may be in the partition that could not be read.
        if let readError { throw readError }
        guard founding else { return [root] }
        try await reserveUntaggedRecordKey()
        return try setPartitionCount(root.context.configuration.partitions)
    }

    private func recordedCount(in engine: LockEngine) async throws(RedlockError) -> Int? {
        try await engine.waitUntilConnected()
        return try await engine.onLoop { engine -> Result<Int?, RedlockError> in
            let nodes: [AdmissionNode] = engine.admission.machine.nodes
            if let count = nodes.compactMap({ $0.writtenRecord?.partitionCount }).max() { return .success(count) }
            let read: NodeSet = NodeSet(nodes.indices.filter { nodes[$0].judgement != nil })
            guard !engine.context.quorum.isReached(by: read) else { return .success(nil) }
            return .failure(
                RedlockError(
                    .quorumUnavailable,
                    "no quorum: the node records cannot be read",
                    nodes: engine.context.report(
                        engine.nodes.problems(ofNodesOutside: read),
                        otherwise: "has no record"
                    )
                )
            )
        }.get()
    }

    private func startEngines(_ count: Int, _ state: inout State) throws(RedlockError) -> [LockEngine] {
        guard !state.isClosed else { throw .shutDown }
        while !state.isCountKnown, state.engines.count < count {
            let engine: LockEngine = try makeEngine(
                PartitionLayout.profile(of: state.engines.count, keyPrefix: keyPrefix),
                root
            )
            engine.submit { $0.admission.handle(.partitionCountChanged(nil)) }
            engine.submit { $0.context.environment.connect() }
            state.engines.append(engine)
        }
        return state.engines
    }

    private func setPartitionCount(_ count: Int) throws(RedlockError) -> [LockEngine] {
        try state.withLock { state throws(RedlockError) in
            guard !state.isCountKnown else { return state.engines }
            for unused in try startEngines(count, &state).dropFirst(count) { unused.submit { $0.stopImmediately() } }
            state.engines.removeLast(state.engines.count - count)
            for engine in state.engines {
                engine.submit { $0.admission.handle(.partitionCountChanged(count)) }
            }
            state.isCountKnown = true
            return state.engines
        }
    }

    /// Occupies the untagged record key on the nodes that are not clusters.
    ///
    /// A client that lists them without the cluster would otherwise enrol a second, independent set of locks there.
    func reserveUntaggedRecordKey() async throws(RedlockError) {
        let key: String = LockProfile.standard(prefix: keyPrefix).recordKey
        let marker: String = "this server is in a set with a cluster; its records have a {tag}"
        await root.waitForStragglers()
        for node in root.context.allNodes where root.context.environment.topology(of: node) != .cluster {
            guard
                case .success(let replies) = await root.ask(
                    node,
                    [.plain(["SET", key, marker, "NX"]), .plain(["GET", key])]
                ), replies[1].string ?? marker != marker
            else { continue }
            throw RedlockError(
                .enrolmentRefused,
                "\(root.context.nodeNames[node]) belongs to a set without a cluster, whose keys have no hash tag; use another key prefix"
            )
        }
    }
}

extension LockClientCore {
    func engines(founding: Bool = false) async throws -> [LockEngine] {
        try await partitions?.engines(founding: founding) ?? [engine]
    }

    /// Returns the engine of the lock's partition.
    nonisolated(nonsending) func engine(for lock: LockKind, founding: Bool = false) async throws -> LockEngine {
        guard let engines = try await partitions?.engines(founding: founding) else { return engine }
        return engines[try PartitionLayout.partition(of: lock, count: engines.count)]
    }
}
