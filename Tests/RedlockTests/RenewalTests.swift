// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport
import Testing

@testable import Redlock

/// Many leases that are due at the same moment, on a node that needs time for each renewal.
@Suite
struct RenewalTests {
    /// One node with a vote, which answers in the order of the commands; an answer after the node timeout is a failure.
    private final class BusyNode: CommandSending, VotingNodes {
        private let environment: StandingStill
        private var freeAt = Instant(nanoseconds: 0)
        var throttle: CommandThrottle?
        var nanosecondsPerCommand: Int64 = 50_000
        var horizon: (Instant) -> Instant = { _ in .never }
        private(set) var timeoutCount = 0
        private(set) var renewedTokens: Set<OwnerToken> = []

        init(in environment: StandingStill) { self.environment = environment }

        func reportQuarantineWait() {}

        func send(_ command: NodeCommand, to nodes: NodeSet, receiver: any ReplyReceiver, form: ScriptForm) {
            guard case .extend(let extend) = command else { return }
            renewedTokens.insert(extend.ownerToken)
            let deadline = environment.now.advanced(byNanoseconds: RedlockConfiguration().nodeTimeout.nanoseconds)
            let answered = max(freeAt, environment.now).advanced(byNanoseconds: nanosecondsPerCommand)
            freeAt = min(answered, deadline)
            throttle?.sent(cost: 1, to: nodes)
            _ = environment.schedule(at: freeAt) { [self] in
                throttle?.completed(cost: 1, at: 0)
                guard answered > deadline else { return receiver.received(.integer(extend.ttlMilliseconds), from: 0) }
                timeoutCount += 1
                receiver.failed(NodeFailure(.timedOut, "no response"), at: 0)
            }
        }

        var connectedNodes: NodeSet { [0] }
        var votingNodes: NodeSet { [0] }
        var extendingNodes: NodeSet { [0] }
        var untriedNodes: NodeSet { [] }
        var recordIDs: [RecordID] { [] }
        var isQuorumNear: Bool { false }
        var quorumOutlook: WaitStateMachine.QuorumOutlook { .mayRecover }
        var nodeTime: (microseconds: Int64, spreadMicroseconds: Int64)? { nil }
        func batch(for acquire: Acquire, to nodes: NodeSet) -> BatchExchange<Acquire> {
            BatchExchange(template: acquire, nodes: nodes, capacity: 1)
        }
        func batch(for release: Release, to nodes: NodeSet) -> BatchExchange<Release> {
            BatchExchange(template: release, nodes: nodes, capacity: 1)
        }
        func hasOpenAcquire(of name: ResourceName) -> Bool { false }
        func closeBatches() {}
        func readClocks(of nodes: NodeSet) {}
        func countsVote(of node: Int, under record: RecordID) -> Bool { true }
        func inspectOverdueNodes() {}
        var leaseLimitedNodes: NodeSet { [] }
        func leaseEnd(on node: Int, for demand: LeaseRequirement, isGrant: Bool) -> Instant? {
            horizon(environment.now)
        }
        func leaseLimitProblem(of node: Int) -> String { "none" }
        func wasServerReplaced(on node: Int, since instant: Instant) -> Bool { false }
        func countsExtension(of node: Int) -> Bool { true }
        func problem(of node: Int) -> String { "none" }
        func canHaveLocks(_ node: Int) -> Bool { true }
        func inspect(_ node: Int) {}
        func clockDeviated(_ deviation: ClockDeviation, at node: Int) {}
    }

    private let environment = StandingStill()
    private let node: BusyNode
    private let keeper: LeaseKeeper
    private let context: EngineContext

    init() { self.init(configuration: RedlockConfiguration()) }

    private init(configuration: RedlockConfiguration) {
        node = BusyNode(in: environment)
        context = EngineContext.still(configuration: configuration, in: environment)
        node.throttle = context.throttle
        let nodes = NodeAccess(context: context, sender: node, voters: node)
        keeper = LeaseKeeper(nodes: nodes, unfinished: UnfinishedWork(context: context))
    }

    /// Leases that are granted now, and renewed.
    private func keep(_ count: Int, ttl: Duration = .seconds(10)) throws -> [HeldLease] {
        try keep(count, LockOptions(ttl: ttl))
    }

    private func keep(_ count: Int, _ options: LockOptions) throws -> [HeldLease] {
        let terms = try LeaseTerms(options, renewal: .automatic, configuration: RedlockConfiguration())
        let (lock, start) = (LockKind.exclusive(ResourceName("a")), environment.now)
        return (0..<count).map { _ in
            let token = OwnerToken(highBits: 1, lowBits: UInt64(keeper.count), label: "")
            let grant = QuorumGrant(
                placement: KeyPlacement(lock: lock, ownerToken: token, timing: terms.timing, start: start),
                validUntil: terms.timing.validUntil(start: start),
                tokens: nil,
                heldSince: start
            )
            let operation = AcquireOperation(lock, terms: terms, wait: .never, looksUpHolder: false)
            let lease = HeldLease(grant, for: operation, context: context)
            keeper.track(lease, for: operation, at: start)
            return lease
        }
    }

    /// The node answers 2,000 renewals within the node timeout, and there are 15 tries at most before a loss.
    @Test
    func moreLeasesThanANodeRenewsWithinItsTimeoutAreAllKept() throws {
        _ = try keep(40_000)
        environment.pass(.seconds(11))
        #expect(keeper.count == 40_000)
        #expect(node.timeoutCount == 0)
    }

    /// The control: the window is too large to limit anything.
    @Test
    func withoutTheLimitLeasesAreLost() throws {
        var configuration = RedlockConfiguration()
        configuration.commandWindow = 50_000
        let unlimited = Self(configuration: configuration)
        _ = try unlimited.keep(40_000)
        unlimited.environment.pass(.seconds(11))
        #expect(unlimited.keeper.count < 35_000)
    }

    /// Renewing the long leases takes two seconds; the short one lives for one.
    @Test
    func shortLeaseDoesNotWaitBehindLongOnes() throws {
        node.nanosecondsPerCommand = 80_000
        _ = try keep(25_000)
        environment.pass(.milliseconds(3_300))
        let short = try #require(try keep(1, ttl: .seconds(1)).first)
        environment.pass(.seconds(3))
        #expect(short.isTracked)
        #expect(node.timeoutCount == 0)
    }

    /// The short leases ask for more than the node can do, so that some always wait.
    @Test
    func longLeaseDoesNotWaitBehindShortOnesUntilItsEnd() throws {
        node.nanosecondsPerCommand = 90_000
        let long = try #require(try keep(1).first)
        environment.pass(.seconds(2))
        _ = try keep(5_000, ttl: .seconds(1))
        environment.pass(.seconds(2))
        try #require(!node.renewedTokens.contains(long.ownerToken))
        environment.pass(.seconds(3))
        #expect(node.renewedTokens.contains(long.ownerToken))
    }

    /// The route is confirmed every 9.5 s, and each lease ends 29.7 s after the last confirmation.
    @Test
    func aHorizonLeavesTheUsualReserveForOutages() throws {
        node.horizon = { Instant(nanoseconds: $0.nanoseconds / 9_500_000_000 * 9_500_000_000 + 29_700_000_000) }
        let lease = try #require(try keep(1, ttl: .seconds(30)).first)
        let least = (0..<3_000).map { _ in
            environment.pass(.milliseconds(100))
            return lease.remaining
        }.min()
        #expect(try #require(least) > .seconds(19))
    }

    @Test(arguments: [true, false])
    func onlyAFlexibleMarginFitsIntoAShortLease(isFlexible: Bool) throws {
        var options = LockOptions(ttl: .seconds(30), cancellationMargin: .seconds(10))
        options.hasFlexibleMargin = isFlexible
        let lease = try #require(try keep(1, options).first)
        node.horizon = { $0.advanced(byNanoseconds: 7_000_000_000) }
        environment.pass(.seconds(60))
        try #require(lease.isTracked == isFlexible)
        node.horizon = { _ in .never }
        environment.pass(.seconds(5))
        #expect(lease.marginNanoseconds == 10_000_000_000)
    }

    @Test
    func leaseThatEndsWhileItWaitsIsNotRenewed() throws {
        let leases = try keep(3_000)
        while node.renewedTokens.isEmpty { environment.pass(.milliseconds(1)) }
        let waiting = leases.filter { !node.renewedTokens.contains($0.ownerToken) }
        try #require(waiting.count > 1_000)
        for lease in waiting.prefix(500) { keeper.remove(lease) }
        for lease in waiting.suffix(500) { keeper.stopRenewing(lease) }
        environment.pass(.seconds(1))
        #expect(node.renewedTokens.count == 2_000)
    }

    /// Each renewal takes the whole node timeout and fails, so that most leases never have their turn.
    @Test
    func leaseThatWaitsIsLostAtItsDeadline() throws {
        node.nanosecondsPerCommand = 1_000_000_000
        let deadline = try #require(try keep(20_000, ttl: .seconds(1)).first).lossDeadline
        environment.pass(.nanoseconds(deadline.nanoseconds - 1))
        #expect(keeper.count == 20_000)
        #expect(node.renewedTokens.count < 20_000)
        environment.pass(.nanoseconds(1))
        #expect(keeper.count == 0)
    }
}
