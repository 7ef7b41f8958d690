// SPDX-License-Identifier: Apache-2.0

package import LockCore
import PlatformLibc
package import RedisTransport

/// The allowance for clock drift between clients and nodes, which is deducted from each lease's validity.
public struct DriftProfile: Hashable, Sendable {
    /// The fraction of the TTL to deduct, from 0 to 0.4; 0.01 is 1 %.
    public var rate: Double

    /// The fixed time to deduct in addition; 2 ms by default, which is also the minimum.
    public var constant: Duration

    /// Creates a drift allowance with a rate from 0 to 0.4 and a constant of at least 2 ms.
    public init(rate: Double, constant: Duration = .milliseconds(2)) {
        self.rate = rate
        self.constant = constant
    }

    /// The default allowance of 1 % plus 2 ms, enough for clocks that ntpd slews.
    public static let standard = DriftProfile(rate: 0.01)

    /// An allowance of 16 % plus 2 ms, enough for chrony's default slew of up to 8.3 % in either direction.
    public static let strict = DriftProfile(rate: 0.16)

    var clockDrift: ClockDrift {
        ClockDrift(rate: Int64((rate * 1_000_000).rounded(.up)), constantNanoseconds: constant.nanoseconds)
    }
}

/// The settings of a lock client.
///
/// The client's initializer throws ``RedlockError/Code/invalidConfiguration`` for a value outside its range.
public struct RedlockConfiguration: Sendable {
    /// The timeout for each reply from a node, from 1 ms to 60 s; 100 ms by default.
    ///
    /// The value is a minimum. From a round trip of 20 ms, the client adds twice the measured round trip, up to 1 s. It
    /// awaits a reply that the quorum needs for up to 5 s, while the lease can still be useful.
    ///
    /// Raising it tolerates slower nodes and networks, but delays operations that meet a dead node. Every TTL must be
    /// at least ten times this value.
    public var nodeTimeout: Duration = defaultNodeTimeout

    static let defaultNodeTimeout: Duration = .milliseconds(100)

    /// Whether a reply that the quorum needs may exceed the node timeout; only the simulator and tests disable it.
    package var awaitsNeededReplies: Bool = true

    /// The names of the timeout options in error messages, which the CLI replaces with its own.
    package var optionNames: (nodeTimeout: String, connectTimeout: String) = ("nodeTimeout", "connectTimeout")

    /// The timeout for connecting to a node, including DNS and TLS, from 1 ms to 600 s; 2 s by default.
    public var connectTimeout: Duration = .seconds(2)

    /// The longest TTL that a lock may request, from ten node timeouts to one year; 30 s by default.
    ///
    /// A node that may have lost locks is quarantined for slightly longer than this, so raising it delays recovery. Use
    /// one value for all clients: a client above the enrolled value gets no votes.
    public var maximumTTL: Duration = .seconds(30)

    /// The time for which a waiting call tolerates a missing quorum; zero or more.
    ///
    /// By default, a call with ``WaitPolicy/atMost(_:)`` waits for its whole time, and an unlimited call for 5 s. A
    /// value that you set applies to both.
    ///
    /// Every call fails immediately if too many nodes reject the client's password, permissions or TLS, or, before the
    /// client's first quorum, have no vote until an operator acts. Where this tolerance applies, refused connections
    /// and unknown host names before the first quorum also fail immediately.
    public var outageTolerance: Duration = .seconds(5) {
        didSet { hasExplicitOutageTolerance = true }
    }
    private var hasExplicitOutageTolerance: Bool = false
    /// Whether ``outageTolerance`` also covers nodes that this client has never reached.
    package var toleratesOutageAtStart: Bool = false

    /// The time within which a graceful shutdown ends, from zero to a day; 10 s by default.
    ///
    /// Bodies, scheduled runs, saga steps, claims and cleanings are cancelled 2 s before its end, or after two thirds of
    /// it if that is later, so that their results are recorded and their locks released in time. All services of a group
    /// share it. Set it to at most the time after which your platform kills the process.
    public var shutdownGrace: Duration = .seconds(10)

    /// The time for which this client's tasks may pass a lock among themselves; 200 ms by default.
    ///
    /// A hand-over needs no round trip, so raising it speeds up local waiters and delays other processes. Zero disables
    /// hand-overs, and negative values are invalid. The tasks must use the same name, TTL, label and note. A fenced
    /// lock is handed over up to 15 times in a row, or 255 times if no other client waited at its last release.
    public var handOverTime: Duration = .milliseconds(200)

    /// The number of nodes that must agree, from a majority to all nodes; nil, the default, means a majority.
    ///
    /// With N nodes, a quorum of Q tolerates N - Q failed nodes, and undetected data loss on 2Q - N - 1. Clients of one
    /// set of nodes may use different values.
    public var quorum: Int?

    /// Whether the uptime that a restarted server reports counts towards its quarantine; false by default.
    ///
    /// Redis derives its uptime from the wall clock. Enable this only if server clocks are never stepped forward while
    /// Redis runs, and an address never moves to a server that was started from a copy of the data.
    public var trustsServerUptime: Bool = false

    /// Whether a server that shows neither its eviction policy nor its evictions may vote; false by default.
    ///
    /// If such a server does evict keys, two clients can hold one lock.
    public var assumesNoEviction: Bool = false

    /// The longest time that a replaced primary can stay writable after a failover, from zero to one day.
    ///
    /// The default, nil, uses the bound that enrolment recorded for all clients. Without a bound, a vote on a server
    /// with replicas counts only after they acknowledge it. After a failover that is not proved lossless, the node has
    /// no vote for this time plus the quarantine. Too low a bound can give a lock two holders.
    public var failoverBound: Duration?

    /// Whether replicas must acknowledge each vote; by default, they must unless there is a ``failoverBound``.
    ///
    /// By default, a primary whose replicas have left votes alone, which assumes that its URL follows a failover within
    /// 20 s. If true, it never does: the nodes record that for all clients, and this client refuses replicated nodes
    /// that were enrolled without acknowledged votes. False requires a ``failoverBound`` or ``isBestEffort``.
    public var acknowledgesVotes: Bool?

    /// Whether servers vote without a quarantine, although they may have lost locks; false by default.
    ///
    /// An eviction, a restart or a failover can then give a lock two holders, so use it only where that merely wastes
    /// work. Enrolment records it, and the nodes refuse clients that disagree. It cannot be combined with a
    /// ``failoverBound`` or with acknowledged votes.
    public var isBestEffort: Bool = false

    /// The number of Redis Cluster hash slots over which a new set spreads its locks, from 1 to 16; 1 by default.
    ///
    /// It applies only at enrolment; afterwards clients read the number from the nodes. More than 1 requires a
    /// `redis+cluster://` node and a ``keyPrefix`` without a `{tag}`.
    public var partitions: Int = 1

    /// The allowance for clock drift; ``DriftProfile/standard`` by default.
    ///
    /// A larger allowance tolerates less accurate clocks, and shortens the validity of each lease.
    public var drift: DriftProfile = .standard

    /// The prefix of all Redis keys, at most 128 bytes without control characters; `redlock:` by default.
    ///
    /// Each prefix is an independent set of locks. In a cluster, a `{` must begin a `{tag}`.
    /// ``CompatibleRedlockClient`` uses no prefix.
    public var keyPrefix: String = "redlock:"

    /// The holder name that operators see, at most 128 bytes without control characters; `host:pid` by default.
    public var label: String = Self.defaultLabel

    /// The maximum number of acquisitions queued for this client's connections, at least 1; 250,000 by default.
    ///
    /// It bounds the memory that a burst uses: further calls fail immediately with ``RedlockError/Code/overloaded``.
    /// Calls for the same lock count once, and calls that wait for a holder do not count.
    public var maximumQueuedAcquires: Int = 250_000

    /// The time limits of the failover protocol, which tests shorten; all clients of a set must agree on them.
    package var failoverTiming: FailoverTiming = FailoverTiming()

    /// An override for the limit on commands in flight, which otherwise follows from the node timeout; for tests.
    package var commandWindow: Int?

    /// The maximum number of attempts of a call that does not wait, while concurrent clients split the votes.
    package var maximumAttemptsWithoutWaiting = 6

    /// Whether the commands of one event loop tick are combined into one script call.
    package var sendsBatches = true

    /// The number of tasks, per node, from which an extra write in the middle of an event loop tick is worth its cost.
    ///
    /// The simulator lowers it for some clients, because they have few tasks.
    package var minimumTasksPerEarlyWrite = 4

    /// Creates the default configuration.
    public init() {}

    /// Creates settings in which each omitted argument keeps its default.
    public init(
        nodeTimeout: Duration? = nil,
        connectTimeout: Duration? = nil,
        maximumTTL: Duration? = nil,
        outageTolerance: Duration? = nil,
        handOverTime: Duration? = nil,
        quorum: Int? = nil,
        trustsServerUptime: Bool? = nil,
        assumesNoEviction: Bool? = nil,
        failoverBound: Duration? = nil,
        partitions: Int? = nil,
        drift: DriftProfile? = nil,
        keyPrefix: String? = nil,
        label: String? = nil,
        maximumQueuedAcquires: Int? = nil,
        isBestEffort: Bool = false
    ) {
        if let nodeTimeout { self.nodeTimeout = nodeTimeout }
        if let connectTimeout { self.connectTimeout = connectTimeout }
        if let maximumTTL { self.maximumTTL = maximumTTL }
        if let outageTolerance { self.outageTolerance = outageTolerance }
        if let handOverTime { self.handOverTime = handOverTime }
        self.quorum = quorum
        if let trustsServerUptime { self.trustsServerUptime = trustsServerUptime }
        if let assumesNoEviction { self.assumesNoEviction = assumesNoEviction }
        self.failoverBound = failoverBound
        if let partitions { self.partitions = partitions }
        if let drift { self.drift = drift }
        if let keyPrefix { self.keyPrefix = keyPrefix }
        if let label { self.label = label }
        if let maximumQueuedAcquires { self.maximumQueuedAcquires = maximumQueuedAcquires }
        self.isBestEffort = isBestEffort
        hasExplicitOutageTolerance = outageTolerance != nil
    }

    static var defaultLabel: String {
        ClientIdentity.hostName.map { "\($0):\(getpid())" } ?? "process \(getpid())"
    }
}

extension RedlockConfiguration {
    /// Throws if a setting is out of range, or conflicts with another setting or with the endpoints.
    package func validate(_ endpoints: [RedisEndpoint]) throws(RedlockError) {
        func require(_ condition: Bool, _ message: String) throws(RedlockError) {
            guard condition else { throw RedlockError(.invalidConfiguration, message) }
        }
        try require(!endpoints.isEmpty, "no Redis node is configured; name at least one, better three or five")
        try require(
            endpoints.count <= NodeSet.capacity,
            "\(endpoints.count) nodes are configured, more than the \(NodeSet.capacity) that are supported"
        )
        var seen: Set<[AnyHashable]> = []
        for endpoint in endpoints {
            try require(
                seen.insert([endpoint.address, endpoint.topology]).inserted,
                "the node \(endpoint) is listed twice; one server has one vote"
            )
        }
        var names: Set<String> = []
        for name in endpoints.nodeNames { try require(names.insert(name).inserted, "two nodes have the name \(name)") }
        try require(
            (.zero ... .seconds(86_400)).contains(failoverBound ?? .zero),
            "the failover bound must be between 0 and a day"
        )
        try require(
            (1...NodeRecord.maximumPartitionCount).contains(partitions),
            "the number of partitions must be 1 to \(NodeRecord.maximumPartitionCount)"
        )
        try require(
            acknowledgesVotes != false || failoverBound != nil || isBestEffort,
            "to do without acknowledged votes, declare a failover bound"
        )
        try require(
            !isBestEffort || acknowledgesVotes != true && failoverBound == nil,
            "best effort excludes acknowledged votes and a failover bound"
        )
        let isPartitioned: Bool = Partitions.isApplicable(to: endpoints, keyPrefix: keyPrefix)
        try require(
            isPartitioned || partitions == 1,
            "partitions need a redis+cluster:// node, and a key prefix without a {tag}"
        )
        try require(
            !isPartitioned || !keyPrefix.utf8.contains(UInt8(ascii: "{")),
            "in a cluster, a { in the key prefix must begin a {tag}"
        )
        try require(nodeTimeout >= .milliseconds(1), "the node timeout must be at least 1 ms")
        try require(nodeTimeout <= .seconds(60), "the node timeout must be at most 60 s")
        try require(connectTimeout >= .milliseconds(1), "the connect timeout must be at least 1 ms")
        try require(connectTimeout <= .seconds(600), "the connect timeout must be at most 600 s")
        try require(maximumQueuedAcquires >= 1, "the maximum of queued acquires must be at least 1")
        try require(handOverTime >= .zero, "the hand-over time must not be negative")
        try require(
            (.zero ... .seconds(86_400)).contains(shutdownGrace),
            "the shutdown grace must be between 0 and a day"
        )
        try require(outageTolerance >= .zero, "the outage tolerance must not be negative")
        try require(
            maximumTTL >= nodeTimeout * 10,
            "the maximum TTL (\(maximumTTL)) must be at least ten times the node timeout (\(nodeTimeout))"
        )
        try require(maximumTTL <= .seconds(86400 * 365), "the maximum TTL must be at most a year")
        if let quorum {
            let majority = endpoints.count / 2 + 1
            try require(
                (majority...endpoints.count).contains(quorum),
                "a quorum of \(quorum) is out of range for \(endpoints.count) nodes; it must be "
                    + "\(majority) to \(endpoints.count)"
            )
        }
        try require((0...0.4).contains(drift.rate), "the drift rate must be between 0 and 0.4")
        try require(
            drift.constant >= .milliseconds(2),
            "the constant drift must be at least 2 ms: that is the precision of expiry in Redis"
        )
        try require(keyPrefix.utf8.count <= 128, "the key prefix is longer than 128 bytes")
        try require(!keyPrefix.containsControlCharacters, "the key prefix has control characters")
        try Self.validate(label: label, .invalidConfiguration)
    }

    func outagePolicy(for wait: WaitPolicy) -> OutagePolicy {
        if case .atMost = wait, !hasExplicitOutageTolerance { return .untilDeadline }
        return OutagePolicy(toleranceNanoseconds: outageTolerance.nanoseconds, coversStart: toleratesOutageAtStart)
    }

    func quorum(nodeCount: Int) -> Quorum {
        quorum.map { Quorum(nodeCount: nodeCount, votesNeeded: $0) } ?? Quorum(majorityOf: nodeCount)
    }

    /// Returns warnings about a configuration that is valid but probably unintended.
    static func warnings(nodeCount: Int) -> [String] {
        guard nodeCount % 2 == 0 else { return [] }
        return [
            "\(nodeCount) nodes tolerate no more failures than \(nodeCount - 1) do; an odd number is better"
        ]
    }

    static func validate(label: String, _ code: RedlockError.Code) throws(RedlockError) {
        guard label.utf8.count <= maximumLabelBytes else {
            throw RedlockError(
                code,
                "the label is \(label.utf8.count) bytes long, and at most \(maximumLabelBytes) are allowed"
            )
        }
        guard !label.containsControlCharacters else { throw RedlockError(code, "the label has control characters") }
    }

    /// Converts a text into a valid label, by replacing control characters and truncating it.
    package static func label(fitting text: String) -> String {
        var label = text.printable(limit: maximumLabelBytes)
        while label.utf8.count > maximumLabelBytes { label.unicodeScalars.removeLast() }
        return label
    }

    private static let maximumLabelBytes = 128
}

extension RedisEndpoint {
    /// The node's name in its set: the explicit name, or else its address or service, plus any database other than 0.
    var nodeName: String {
        let location: String =
            switch topology {
            case .direct: description
            case .sentinel(let service): service
            case .cluster: "cluster"
            }
        return name ?? location + (database == 0 ? "" : "/\(database)")
    }
}

extension [RedisEndpoint] {
    /// The names of the nodes.
    ///
    /// Sentinel groups and clusters include a seed address only if they would be ambiguous, because seeds vary between
    /// clients.
    var nodeNames: [String] {
        map { endpoint in
            let isAmbiguous: Bool =
                endpoint.topology != .direct && endpoint.name == nil && count { $0.nodeName == endpoint.nodeName } > 1
            return endpoint.nodeName + (isAmbiguous ? "@\(endpoint.seeds.map(\.text).min() ?? "")" : "")
        }
    }
}
