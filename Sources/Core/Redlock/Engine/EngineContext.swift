// SPDX-License-Identifier: Apache-2.0

import LockCore
import Logging
import Synchronization

/// The state that all components of an engine share: configuration, environment, and event reporting.
///
/// It does not refer back to those components. `@unchecked Sendable`: its mutable state and the throttle are used only
/// on the event loop.
final class EngineContext: @unchecked Sendable {
    let profile: LockProfile
    /// The quorum of the latest roster; admission updates it.
    var quorum: Quorum
    /// Whether a quorum of nodes can grant locks; admission updates it, and any thread may read it.
    let canGrant: Atomic<Bool> = Atomic(false)
    /// Whether a quorum of nodes can extend leases; admission updates it, and any thread may read it.
    let canExtend: Atomic<Bool> = Atomic(false)
    /// The reason why each node's replicas did not acknowledge its last vote; a reconnection does not clear it.
    var acknowledgementProblems: [Int: String] = [:]
    /// The message with which each disconnected node has rejected the client's password or permissions.
    let denials: Mutex<[Int: String]> = Mutex([:])
    let allNodes: NodeSet
    let configuration: RedlockConfiguration
    let nodeNames: [String]
    let environment: any EngineEnvironment
    let inbox: LoopInbox
    let throttle: CommandThrottle
    let reporter: EngineReporter
    let crossedLeases: CrossedLeaseMonitor
    /// The identifier by which other clients address this client.
    let identifier: ClientIdentifier
    /// The reply timeout of the most distant node.
    private(set) var nodeTimeoutNanoseconds: Int64
    private var adaptedTimeouts: [Int: Int64] = [:]
    /// The cached suffix of the last owner token.
    private var cachedSuffix: [UInt8] = []
    /// The timestamp in the cached suffix; nil if that suffix has non-default fields, and cannot be reused.
    private var defaultSuffixMilliseconds: Int64?

    /// Whether the shutdown has begun, after which no new work starts.
    var isShuttingDown = false

    init(
        profile: LockProfile,
        configuration: RedlockConfiguration,
        nodeNames: [String],
        environment: any EngineEnvironment,
        logger: Logger,
        root: EngineContext? = nil
    ) {
        self.profile = profile
        self.configuration = configuration
        self.nodeNames = nodeNames
        self.environment = environment
        quorum = configuration.quorum(nodeCount: nodeNames.count)
        allNodes = NodeSet(firstNodes: nodeNames.count)
        throttle = CommandThrottle(nodeCount: nodeNames.count, configuration: configuration, environment: environment)
        inbox = LoopInbox(environment: environment, throttle: throttle)
        reporter = root?.reporter ?? EngineReporter(nodeNames: nodeNames, logger: logger)
        crossedLeases = root?.crossedLeases ?? CrossedLeaseMonitor()
        identifier = root?.identifier ?? ClientIdentifier(bits: environment.randomBits())
        nodeTimeoutNanoseconds = configuration.nodeTimeout.nanoseconds
    }

    var now: Instant { environment.now }

    /// The amount by which the node timeout was raised to allow for network latency.
    var latencyAllowanceNanoseconds: Int64 { nodeTimeoutNanoseconds - configuration.nodeTimeout.nanoseconds }

    /// The fallback timeout for a read whose result is required; nodes normally reply or fail before it.
    var readTimeoutNanoseconds: Int64 {
        nodeTimeoutNanoseconds * 2 + (configuration.awaitsNeededReplies ? PendingRound.maximumWaitNanoseconds : 0)
    }

    func adaptTimeout(of node: Int, nanoseconds: Int64) {
        adaptedTimeouts[node] = nanoseconds
        nodeTimeoutNanoseconds = adaptedTimeouts.values.reduce(nanoseconds, max)
        throttle.resize(nodeTimeoutNanoseconds: nodeTimeoutNanoseconds)
    }

    /// The time that a woken client has to acquire the lock before the next waiter polls.
    var turnNanoseconds: Int64 { nodeTimeoutNanoseconds / 2 }

    /// `turnNanoseconds` in milliseconds, the unit that the scripts use.
    var turnMilliseconds: Int64 { max(1, turnNanoseconds / 1_000_000) }

    /// Runs the work on the event loop after at least the given delay.
    func schedule(inNanoseconds delay: Int64, _ work: @escaping () -> Void) -> any LoopTimer {
        environment.schedule(at: now.advanced(byNanoseconds: delay), work)
    }

    /// Returns a new owner token for an attempt that starts now.
    ///
    /// Tokens created within one millisecond usually differ only in their random bits, so the suffix is cached.
    func ownerToken(for operation: AcquireOperation, wallMilliseconds: Int64) -> OwnerToken {
        let isPlain: Bool = operation.terms.hasDefaultOwnerFields
        if !isPlain || defaultSuffixMilliseconds != wallMilliseconds {
            defaultSuffixMilliseconds = isPlain ? wallMilliseconds : nil
            cachedSuffix = OwnerToken.suffix(
                label: operation.terms.label,
                note: operation.terms.note,
                identity: environment.identity,
                wallMilliseconds: wallMilliseconds,
                keptUntilMilliseconds: operation.terms.minimumHoldNanoseconds.map { wallMilliseconds + $0 / 1_000_000 }
            )
        }
        return OwnerToken(highBits: environment.randomBits(), lowBits: environment.randomBits(), suffix: cachedSuffix)
    }

    /// Returns one report per node, with the node's problem or else the default `outcome`.
    func report(_ problems: [Int: String], otherwise outcome: String = "no response") -> [RedlockError.NodeReport] {
        let denials: [Int: String] = denials.withLock(\.self)
        return nodeNames.indices.map { node in
            RedlockError.NodeReport(
                node: nodeNames[node],
                outcome: (problems[node] ?? outcome).printable(limit: 500),
                isDenial: problems[node].map { $0 == denials[node] || $0.containsACLError } ?? false
            )
        }
    }
}
