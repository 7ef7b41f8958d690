// SPDX-License-Identifier: Apache-2.0

internal import LockCore
public import Logging
public import NIOCore
public import NIOPosix
public import RedisTransport
public import ServiceLifecycle
internal import Synchronization

/// A client that acquires locks from a quorum of independent Redis servers.
///
/// ``RedlockClient`` and ``CompatibleRedlockClient`` conform. A client connects and reconnects automatically, so
/// running it as a `Service` is optional. Any number of tasks may share it. Its connections use one event loop.
public protocol LockClient: Service {
    /// Whether the leases of this client have fencing tokens.
    associatedtype Fencing: LeaseFencing

    /// The client's internal state, which has no public API.
    var core: LockClientCore { get }

    /// Creates a client for the given servers.
    ///
    /// - Parameters:
    ///   - endpoints: the nodes, each a separate server; one, or three or five for fault tolerance.
    ///   - configuration: the client's settings.
    ///   - eventLoopGroup: the group that provides the event loop for all connections.
    ///   - logger: the logger for operational messages; nil disables logging.
    /// - Throws: ``RedlockError`` with `invalidConfiguration` for an invalid value.
    init(
        endpoints: [RedisEndpoint],
        configuration: RedlockConfiguration,
        eventLoopGroup: any EventLoopGroup,
        logger: Logger?
    ) throws(RedlockError)
}

extension LockClient {
    /// Creates a client from server URLs, in the format that `RedisEndpoint` describes.
    ///
    /// - Throws: `RedlockError` with `invalidConfiguration` for a URL or a value that cannot be used.
    public init(
        nodes: [String],
        configuration: RedlockConfiguration = RedlockConfiguration(),
        eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton,
        logger: Logger? = nil
    ) throws(RedlockError) {
        try self.init(
            endpoints: RedisEndpoint.list(nodes),
            configuration: configuration,
            eventLoopGroup: eventLoopGroup,
            logger: logger
        )
    }

    /// Creates a client from a comma-separated list of server URLs, as `REDLOCK_REDIS` has it.
    ///
    /// - Throws: `RedlockError` with `invalidConfiguration` for a URL or a value that cannot be used.
    public init(
        nodes: String,
        configuration: RedlockConfiguration = RedlockConfiguration(),
        eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton,
        logger: Logger? = nil
    ) throws(RedlockError) {
        try self.init(
            endpoints: RedisEndpoint.list(nodes),
            configuration: configuration,
            eventLoopGroup: eventLoopGroup,
            logger: logger
        )
    }

    /// Warnings about valid but probably unintended settings, such as an even number of nodes.
    public var configurationWarnings: [String] { core.configurationWarnings }

    /// The client's lock and node events, from the start of each iteration.
    public var events: EventSequence<RedlockEvent> { EventSequence(engine.context.reporter.events) }

    /// The real or simulated runtime services, such as the clock, for the use-case modules that run on this client.
    package var runtime: Runtime { core.runtime }

    /// The client's logger, which a module uses unless it has its own.
    package var logger: Logger { engine.context.reporter.logger }

    /// The default holder label in this client's owner tokens.
    package var label: String { engine.context.configuration.label }

    var engine: LockEngine { core.engine }

    /// Throws `invalidArgument` unless a lock can have this name.
    package static func validate(name: String) throws(RedlockError) { try ResourceName.validate(name) }
}

extension RedisEndpoint {
    static func list(_ text: String) throws(RedlockError) -> [RedisEndpoint] {
        try parse(ServerList.urls(in: text), wereSplit: true)
    }

    static func list(_ entries: [String]) throws(RedlockError) -> [RedisEndpoint] {
        let urls: [String] = ServerList.urls(inEach: entries)
        return try parse(urls, wereSplit: urls.count > entries.count)
    }

    private static func parse(_ urls: [String], wereSplit: Bool) throws(RedlockError) -> [RedisEndpoint] {
        if wereSplit, !urls.isEmpty {
            do throws(UsageError) {
                try ServerList.check(urls, origin: "the list of nodes")
            } catch {
                throw RedlockError(.invalidConfiguration, error.description)
            }
        }
        var endpoints: [RedisEndpoint] = []
        for url in urls {
            do throws(RedisEndpointError) {
                endpoints.append(try RedisEndpoint(url: url))
            } catch {
                throw RedlockError(.invalidConfiguration, error.description)
            }
        }
        return endpoints
    }
}

/// The connections and engine behind a ``LockClient``; it has no public members.
public final class LockClientCore: Sendable {
    /// The purpose for which a client is created.
    package enum Purpose {
        /// Acquiring and inspecting locks.
        case locking
        /// An operator's enrolment of all nodes, which uses a longer node timeout.
        case enrolment
    }

    let engine: LockEngine
    /// The partitions of a set with a cluster, or else nil; ``engine`` serves the first partition.
    let partitions: Partitions?
    let configurationWarnings: [String]
    let waitGraph: Mutex<WaitGraph> = Mutex(WaitGraph())
    let shutdownNotice: ShutdownNotice = ShutdownNotice()
    /// The executor that runs tasks on the engine's event loop.
    let taskExecutor: any TaskExecutor
    /// The real or simulated runtime services, such as the clock, for the use-case modules.
    let runtime: Runtime

    /// Creates a core that uses real network connections, and starts to connect.
    convenience init(
        profile: LockProfile,
        endpoints: [RedisEndpoint],
        configuration: RedlockConfiguration,
        eventLoopGroup: any EventLoopGroup,
        logger: Logger?,
        purpose: Purpose = .locking
    ) throws(RedlockError) {
        try configuration.validate(endpoints)
        var configuration = configuration
        if purpose == .enrolment { configuration.nodeTimeout = max(configuration.nodeTimeout, .seconds(2)) }
        let logger = logger ?? .silent

        let hasCluster: Bool = endpoints.contains { $0.topology == .cluster }
        let eventLoop: any EventLoop = eventLoopGroup.next()
        // The keys of a batch would be in different hash slots.
        if hasCluster, !profile.isStandard { configuration.sendsBatches = false }
        let makeEngine: Partitions.EngineFactory = { [configuration] profile, root throws(RedlockError) in
            let environment: NIOEnvironment = NIOEnvironment(
                endpoints: endpoints,
                profile: profile,
                configuration: configuration,
                eventLoop: eventLoop,
                logger: logger
            )
            let engine: LockEngine = LockEngine(
                context: EngineContext(
                    profile: profile,
                    configuration: configuration,
                    nodeNames: endpoints.nodeNames,
                    environment: environment,
                    logger: logger,
                    root: root?.context
                )
            )
            engine.admission.root = root?.admission
            do throws(RedlockError) {
                try environment.makeLinks(delegate: engine, listener: engine.wakeUps)
            } catch {
                engine.submit { $0.stopImmediately() }
                throw error
            }
            return engine
        }
        var partitions: Partitions?
        if profile.isStandard, Partitions.isApplicable(to: endpoints, keyPrefix: profile.keyPrefix) {
            partitions = try Partitions(keyPrefix: profile.keyPrefix, makeEngine: makeEngine)
        }
        let engine: LockEngine = if let partitions { partitions.root } else { try makeEngine(profile, nil) }
        self.init(engine, partitions, EventLoopTaskExecutor.shared(on: eventLoop), .system, logger)
        connect()
    }

    /// Creates a core in a custom environment, such as the simulator; it connects only when `connect()` is called.
    package convenience init(
        profile: LockProfile,
        nodeNames: [String],
        configuration: RedlockConfiguration,
        environment: any EngineEnvironment,
        taskExecutor: any TaskExecutor = globalConcurrentExecutor,
        runtime: Runtime = .system,
        logger: Logger
    ) {
        let context: EngineContext = EngineContext(
            profile: profile,
            configuration: configuration,
            nodeNames: nodeNames,
            environment: environment,
            logger: logger
        )
        self.init(LockEngine(context: context), nil, taskExecutor, runtime, logger)
    }

    private init(
        _ engine: LockEngine,
        _ partitions: Partitions?,
        _ taskExecutor: any TaskExecutor,
        _ runtime: Runtime,
        _ logger: Logger
    ) {
        self.engine = engine
        self.partitions = partitions
        self.taskExecutor = taskExecutor
        self.runtime = runtime
        configurationWarnings = RedlockConfiguration.warnings(nodeCount: engine.context.nodeNames.count)
        for warning in configurationWarnings { logger.warning("\(warning)") }
    }

    /// The delegate to which a custom environment reports connection events.
    package var linkDelegate: any NodeLinkDelegate { engine }

    /// The delegate to which a custom environment delivers Pub/Sub messages.
    package var listener: any SubscriptionLinkDelegate { engine.wakeUps }

    /// Begins to connect to the nodes.
    package func connect() {
        engine.submit { $0.context.environment.connect() }
    }

    /// Renews the leases of a name immediately, so that their holders detect a loss.
    package func verifyLeases(of resource: String) async {
        let leases: [HeldLease] = await engine.onLoop { $0.keeper.all }
        for lease in leases where lease.lock.names.contains(ResourceName(resource)) {
            await withCheckedContinuation { continuation in
                engine.submit {
                    $0.keeper.requestExtension(of: lease, timing: lease.terms.timing) { _, _ in continuation.resume() }
                }
            }
        }
    }

    deinit {
        for other in partitions?.close() ?? [] where !other.isDisconnected.load(ordering: .acquiring) {
            other.submit { $0.stopImmediately() }
        }
        guard !engine.isDisconnected.load(ordering: .acquiring) else { return engine.context.inbox.discardWork() }
        engine.submit { $0.stopImmediately() }
    }
}

// MARK: Acquiring

extension LockClient {
    /// Acquires the lock, waiting for it as the options say.
    ///
    /// - Parameters:
    ///   - resource: the name of the lock, 1 to 512 bytes without control characters.
    ///   - options: the TTL, wait policy and other options.
    ///   - renewal: by default, the client renews the lease until its release; with `.manual`, you extend it.
    /// - Returns: the lease; release it when the work is done.
    /// - Throws: `RedlockError` with `timedOut` if others held the lock all the time, `quorumUnavailable` if too few
    ///   nodes answered, `notALock` if the key contains foreign data, `heldByTask` if the task runs under the
    ///   lock already, in a `withLock`, `deadlock` if the holder waits for a lock of this task; `CancellationError` if
    ///   the task is cancelled or its service shuts down, and then nothing stays locked.
    public func acquire(
        _ resource: String,
        options: LockOptions = LockOptions(),
        renewal: Renewal = .automatic
    ) async throws -> Lease<Fencing> {
        try await core.acquire(core.operation(.exclusive(named: resource), options, renewal))
    }

    /// Acquires the lock if it is free, without waiting for a holder; see ``WaitPolicy/never``.
    ///
    /// - Returns: the lease, or nil if the lock is held; ``CompatibleRedlockClient`` also returns nil for foreign data.
    /// - Throws: as `acquire`, except for `timedOut`.
    public func tryAcquire(
        _ resource: String,
        options: LockOptions = LockOptions(),
        renewal: Renewal = .automatic
    ) async throws -> Lease<Fencing>? {
        try await core.tryAcquire(core.operation(.exclusive(named: resource), options, renewal, waits: false))
    }
}

extension LockClientCore {
    /// Validates the arguments of an acquire call, and creates its operation.
    ///
    /// All large values, including the lock kind, are computed here rather than in the async caller, whose frame would
    /// keep their space for as long as it waits.
    ///
    /// - Parameter waits: whether to apply the wait policy of the options, and to report the holder after a timeout.
    @inline(never)
    func operation(
        _ lock: @autoclosure () throws -> LockKind,
        _ options: LockOptions,
        _ renewal: Renewal,
        waits: Bool = true,
        canceller: BodyCanceller? = nil
    ) throws -> AcquireOperation {
        let lock = try lock()
        let wait = waits ? options.wait : .never
        let nesting: AcquireOperation.Nesting? = wait == .never ? nil : try nesting(of: lock)
        try lock.validate(options, in: engine.context.profile)
        let terms = try LeaseTerms(options, renewal: renewal, configuration: engine.context.configuration)
        return AcquireOperation(
            lock,
            terms: terms,
            wait: wait,
            looksUpHolder: waits,
            canceller: canceller,
            nesting: nesting
        )
    }

    /// Waits for the operation's lease.
    ///
    /// It is inlined, because every async function keeps its own frame allocated while it waits.
    @inline(__always)
    nonisolated(nonsending) func acquire<Result: LeaseProtocol>(
        _ operation: AcquireOperation,
        as type: Result.Type = Result.self
    ) async throws -> Result {
        guard let nesting = operation.nesting else { return try await grant(of: operation) }
        return try await acquireNested(operation, nesting)
    }

    @inline(__always)
    nonisolated(nonsending) func grant<Result: LeaseProtocol>(of operation: AcquireOperation) async throws -> Result {
        let engine: LockEngine = if let partitions { try await partitions.engine(for: operation) } else { engine }
        operation.assign(to: engine)
        // The closures capture little, because their frames stay allocated for as long as the task waits.
        await withTaskCancellationHandler {
            await withGracefulShutdownHandler {
                await SuspendedCaller.suspend(on: engine.context.inbox) { operation.start(resuming: $0) }
            } onGracefulShutdown: {
                operation.endWaitForShutdown(after: self.remainingWait())
            }
        } onCancel: {
            operation.cancel()
        }
        return Result(try operation.takeResult(), on: engine, of: self)
    }

    func tryAcquire<Kind>(_ operation: AcquireOperation) async throws -> Lease<Kind>? {
        do {
            return try await acquire(operation, as: Lease<Kind>.self)
        } catch let error as RedlockError where error.code == .timedOut {
            return nil
        }
    }
}
