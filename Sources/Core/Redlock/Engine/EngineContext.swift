// SPDX-License-Identifier: Apache-2.0

import LockCore
import Logging

/// What all parts of an engine share: the settings of the client, its surroundings, and the way to its operators.
///
/// It has no part of the engine in it. `@unchecked Sendable`: its variables and the throttle are used on the loop only.
final class EngineContext: @unchecked Sendable {
    let profile: LockProfile
    /// The quorum of the latest roster; admission updates it.
    var quorum: Quorum
    /// Why the last vote of a node was not acknowledged; a reconnection does not clear it.
    var acknowledgementProblems: [Int: String] = [:]
    let allNodes: NodeSet
    let configuration: RedlockConfiguration
    let nodeNames: [String]
    let surroundings: any Surroundings
    let inbox: LoopInbox
    let throttle: CommandThrottle
    let reporter: EngineReporter
    /// What other clients know this client by.
    let identifier: ClientIdentifier
    /// The reply timeout of the most distant node.
    private(set) var nodeTimeoutNanoseconds: Int64
    private var adaptedTimeouts: [Int: Int64] = [:]
    /// The end of the last owner token, and its time if it had only the client's defaults.
    private var suffix: [UInt8] = []
    private var plainSuffixTime: Int64?

    /// Once it is set, nothing new is begun.
    var isShuttingDown = false

    init(
        profile: LockProfile,
        configuration: RedlockConfiguration,
        nodeNames: [String],
        surroundings: any Surroundings,
        logger: Logger,
        root: EngineContext? = nil
    ) {
        self.profile = profile
        self.configuration = configuration
        self.nodeNames = nodeNames
        self.surroundings = surroundings
        quorum = configuration.quorum(nodeCount: nodeNames.count)
        allNodes = NodeSet(firstNodes: nodeNames.count)
        throttle = CommandThrottle(nodeCount: nodeNames.count, configuration: configuration, surroundings: surroundings)
        inbox = LoopInbox(surroundings: surroundings, throttle: throttle)
        reporter = root?.reporter ?? EngineReporter(nodeNames: nodeNames, logger: logger)
        identifier = root?.identifier ?? ClientIdentifier(bits: surroundings.randomBits())
        nodeTimeoutNanoseconds = configuration.nodeTimeout.nanoseconds
    }

    var now: Instant { surroundings.now }

    /// The part of the node timeout that is due to distance.
    var latencyAllowanceNanoseconds: Int64 { nodeTimeoutNanoseconds - configuration.nodeTimeout.nanoseconds }

    /// The backstop for a read whose result is needed; each node normally replies or fails by its own deadline.
    var readTimeoutNanoseconds: Int64 {
        nodeTimeoutNanoseconds * 2 + (configuration.awaitsNeededReplies ? PendingRound.longestWaitNanoseconds : 0)
    }

    func adaptTimeout(of node: Int, nanoseconds: Int64) {
        adaptedTimeouts[node] = nanoseconds
        nodeTimeoutNanoseconds = adaptedTimeouts.values.reduce(nanoseconds, max)
        throttle.resize(nodeTimeoutNanoseconds: nodeTimeoutNanoseconds)
    }

    /// How long a woken client has to take the lock, before the next one looks.
    var turnNanoseconds: Int64 { nodeTimeoutNanoseconds / 2 }

    /// The same as the nodes count it.
    var turnMilliseconds: Int64 { max(1, turnNanoseconds / 1_000_000) }

    /// Runs the work on the loop after a while, or somewhat later.
    func schedule(inNanoseconds delay: Int64, _ work: @escaping () -> Void) -> any LoopTimer {
        surroundings.schedule(at: now.advanced(byNanoseconds: delay), work)
    }

    /// A fresh owner token for an attempt that begins now.
    ///
    /// Attempts within a millisecond usually differ only in their random bits, so the rest is kept.
    func ownerToken(for operation: AcquireOperation, wallMilliseconds: Int64) -> OwnerToken {
        let isPlain: Bool = operation.terms.hasPlainOwnerToken
        if !isPlain || plainSuffixTime != wallMilliseconds {
            plainSuffixTime = isPlain ? wallMilliseconds : nil
            suffix = OwnerToken.suffix(
                label: operation.terms.label,
                note: operation.terms.note,
                identity: surroundings.identity,
                wallMilliseconds: wallMilliseconds,
                keptUntilMilliseconds: operation.terms.minimumHoldNanoseconds.map { wallMilliseconds + $0 / 1_000_000 }
            )
        }
        return OwnerToken(highBits: surroundings.randomBits(), lowBits: surroundings.randomBits(), suffix: suffix)
    }

    /// Every node with its problem, or with what is said of the nodes without one.
    func report(_ problems: [Int: String], otherwise outcome: String = "no response") -> [RedlockError.NodeReport] {
        nodeNames.indices.map { node in
            RedlockError.NodeReport(node: nodeNames[node], outcome: (problems[node] ?? outcome).printable(limit: 500))
        }
    }
}
