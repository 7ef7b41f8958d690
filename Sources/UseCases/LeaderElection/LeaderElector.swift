// SPDX-License-Identifier: Apache-2.0

public import Logging
public import Redlock
internal import Synchronization

/// A candidate in an election, in which at most one candidate leads at a time.
///
/// ```swift
/// let elector = try LeaderElector(redlock, name: "scheduler", identity: "scheduler-1.example.com")
/// try await elector.run { term in
///     while true {
///         try term.requireValid(for: .seconds(2))
///         try await scheduleNext(under: term)
///     }
/// }
/// ```
///
/// An election is a lock, and the term number is its fencing token. The leader renews it every third of the lease
/// duration. If renewals fail, its work is cancelled by ``ElectionConfiguration/renewDeadline``, even if every
/// connection hangs. The lock is released only after the work returns.
///
/// A paused process, or work that ignores cancellation, can outlive its term and overlap the next leader. Fence its
/// writes by passing the term to a `FencedStorage` guard, or to any store that compares the term number.
public final class LeaderElector: Sendable {
    /// The state of a candidate.
    @nonexhaustive(warn) public enum Status: Sendable {
        /// The candidate is not campaigning, because neither `run` nor `withLeadership` is in progress.
        case idle
        /// The candidate is waiting for its eligibility check to pass.
        case notEligible
        /// The candidate is campaigning, and another candidate or none is the leader.
        case following
        /// The candidate is the leader.
        case leading(Term)
        /// Too few nodes respond to lead or to determine the leader.
        case outOfTouch(reason: String)
    }

    /// The name of the election, which is also the name of its lock.
    public let name: String
    /// The identity and metadata that this candidate publishes.
    public let candidate: Candidate
    /// The candidate's priority; the waiting candidate with the highest leads next.
    public let priority: Int
    /// The timing settings of the election.
    public let configuration: ElectionConfiguration

    let redlock: RedlockClient
    var runtime: Runtime { redlock.runtime }
    let names: ElectionNames
    let isEligible: (@Sendable () async -> Bool)?
    let logger: Logger
    let metrics: ElectionMetrics
    let eventHub = EventHub<ElectionEvent>()
    private let state = Mutex(State())

    private struct State {
        var status = Status.idle
        var isCampaigning = false
        /// The channel for requests to end the current term early; `nil` unless the candidate leads.
        var endRequests: AsyncStream<TermEndReason>.Continuation?
    }

    /// Creates a candidate without starting its campaign.
    ///
    /// - Parameters:
    ///   - redlock: The lock client, whose `maximumTTL` must allow the lease duration. Candidates of one election in
    ///     the same process need a client each, because a handover addresses the client.
    ///   - name: The election's lock name: 1 to 256 bytes, without control characters, `*`, `?`, `[` or `\`. The
    ///     election also uses lock names that start with this name and a slash.
    ///   - identity: A unique name, such as host and process ID: 1 to 128 bytes, with the same character rules.
    ///   - metadata: Non-secret information for observers: at most 220 bytes, without control characters.
    ///   - priority: From -100 to 100, and 0 by default. The waiting candidate with the highest priority leads next, in
    ///     FIFO order among equals. A leader is never preempted.
    ///   - configuration: The timing settings of the election.
    ///   - logger: Receives messages about terms. By default, it is the client's logger.
    ///   - isEligible: Returns whether this candidate may lead; by default it always may. It runs before each campaign,
    ///     after winning, and every retry period. An ineligible leader resigns. No result within a retry period counts
    ///     as `false`; a backlog of other tasks extends that limit for up to 50 suspensions of the closure.
    /// - Throws: ``ElectionError`` with `invalidConfiguration`.
    public init(
        _ redlock: RedlockClient,
        name: String,
        identity: String,
        metadata: String? = nil,
        priority: Int = 0,
        configuration: ElectionConfiguration = ElectionConfiguration(),
        logger: Logger? = nil,
        isEligible: (@Sendable () async -> Bool)? = nil
    ) throws(ElectionError) {
        try configuration.validate()
        try Self.validate(name, "the name of an election", longest: ElectionNames.maximumElectionNameBytes)
        try Self.validateIdentity(identity)
        let metadata = metadata.flatMap { $0.isEmpty ? nil : $0 }
        guard metadata?.utf8.count ?? 0 <= CandidateNote.maximumMetadataBytes,
            metadata?.containsControlCharacters != true
        else {
            throw ElectionError(
                .invalidConfiguration,
                "the metadata of a candidate has at most \(CandidateNote.maximumMetadataBytes) bytes, and no control characters"
            )
        }
        guard (-100...100).contains(priority) else {
            throw ElectionError(.invalidConfiguration, "the priority of a candidate must be between -100 and 100")
        }
        self.redlock = redlock
        self.name = name
        self.candidate = Candidate(identity: identity, metadata: metadata)
        self.priority = priority
        self.configuration = configuration
        self.isEligible = isEligible
        names = ElectionNames(name)
        var logger = logger ?? redlock.logger
        logger[metadataKey: "election"] = "\(name)"
        logger[metadataKey: "candidate"] = "\(identity)"
        self.logger = logger
        metrics = ElectionMetrics(election: name)
    }

    static func validateIdentity(_ identity: String) throws(ElectionError) {
        try validate(identity, "the identity of a candidate", longest: ElectionNames.maximumIdentityBytes)
    }

    private static func validate(_ text: String, _ what: String, longest: Int) throws(ElectionError) {
        guard !text.isEmpty, text.utf8.count <= longest, !text.containsControlCharacters,
            !text.utf8.contains(where: { "*?[\\".utf8.contains($0) })
        else {
            throw ElectionError(
                .invalidConfiguration,
                "\(what) has 1 to \(longest) bytes, and neither control characters nor *, ?, [ or \\ among them"
            )
        }
    }

    // MARK: Campaigning

    /// Campaigns, leads, and campaigns again after each term, until cancellation or graceful shutdown.
    ///
    /// It continues after a term is lost, handed over or resigned, and after a transient error of the nodes or the
    /// body; conform your own errors to `RetryableError`. While the body keeps failing, the delay grows to the lease
    /// duration. A graceful shutdown cancels the body immediately, and any error that it then throws is only logged.
    ///
    /// - Parameter body: The leader's work, which must stop when cancelled. If it returns, the term ends, and other
    ///   candidates have one retry period to win the next.
    /// - Throws: Non-transient errors of the body or the client; ``ElectionError`` with `campaignsAlready`;
    ///   `CancellationError`.
    public func run(_ body: @escaping @Sendable (Term) async throws -> Void) async throws {
        try beginCampaigning()
        defer { endCampaigning() }
        // The leader's work runs until it is cancelled, so a grace would only delay the next leader.
        try await redlock.runService(grace: .zero) { try await campaignRepeatedly(body) }
    }

    private func campaignRepeatedly(_ body: @escaping @Sendable (Term) async throws -> Void) async throws {
        let outage: OutageLog = OutageLog(of: "the leader's work", logger)
        var backoff: Duration = .zero
        while true {
            var failure: (any Error)?
            do {
                try await campaign { [runtime, configuration, isFailing = backoff > .zero] term in
                    // Work that lasts for a lease duration has recovered.
                    let recovery: Task<Void, any Error>? =
                        !isFailing
                        ? nil
                        : Task(executorPreference: runtime.executor) {
                            try await runtime.sleep(for: configuration.leaseDuration)
                            outage.succeeded()
                        }
                    defer { recovery?.cancel() }
                    try await body(term)
                }
            } catch let error where isElectionError(error) && mayCampaignAgain(after: error) {
                logger.notice("campaign again", metadata: ["reason": "\(error)"])
            } catch let error where mayCampaignAgain(after: error) {
                failure = error
            }
            if failure == nil { outage.succeeded() }
            if !outage.isOngoing { backoff = .zero }
            if let failure {
                outage.failed(failure)
                try await runtime.sleep(for: backoff)
                backoff = min(
                    backoff * 2 + configuration.retryPeriod,
                    configuration.leaseDuration - configuration.retryPeriod
                )
            }
            repeat { try await sleepBeforeRetry() } while try await isQuorumUnreachable()
        }
    }

    /// Campaigns until this candidate wins, and leads for one term.
    ///
    /// An elector runs one campaign at a time, so do not call this while it or ``run(_:)`` is in progress.
    ///
    /// - Parameters:
    ///   - isolation: The caller's actor, on which the body runs.
    ///   - body: The leader's work. It is cancelled when the term ends, and must then stop: this call waits for it
    ///     indefinitely.
    /// - Returns: The result of the body.
    /// - Throws: The body's error; ``ElectionError`` with `resigned`, `handedOver`, `notEligible` or
    ///   `campaignsAlready`; `RedlockError` with `lost` if the term was lost, even if the body returned, or
    ///   `quorumUnavailable` if too few nodes respond; `CancellationError`.
    @discardableResult
    public func withLeadership<Result>(
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Term) async throws -> Result
    ) async throws -> Result {
        try beginCampaigning()
        defer { endCampaigning() }
        var result: Result?
        try await BorrowedBody<Term>.lend { term in
            // The capture isolates this closure, which a child task calls, to the caller's actor.
            _ = isolation
            result = try await body(term)
        } to: { borrowed in
            try await campaign { try await borrowed($0) }
        }
        guard let result else { preconditionFailure("a body that did not throw has returned a result") }
        return result
    }

    /// Ends the current term, if any, without waiting for the leader's work to stop.
    ///
    /// The work is cancelled, and the lease is renewed until it returns. In ``run(_:)``, other candidates then have one
    /// retry period to win the next term.
    public func resign() {
        end(.resigned)
    }

    /// Ends the current term, if any.
    ///
    /// - Returns: Whether there was a term to end.
    @discardableResult
    func end(_ ending: TermEndReason) -> Bool {
        guard let endings = state.withLock({ $0.endRequests }) else { return false }
        endings.yield(ending)
        return true
    }

    /// Returns whether ``run(_:)`` campaigns again after an error, as it does for any transient `RetryableError`.
    public func mayCampaignAgain(after error: any Error) -> Bool { (error as? any RetryableError)?.isTransient == true }

    private func isElectionError(_ error: any Error) -> Bool {
        error is ElectionError || (error as? RedlockError)?.resource == name
    }

    /// Sleeps for the jittered delay between two campaigns.
    func sleepBeforeRetry() async throws {
        try await runtime.sleep(for: configuration.retryDelay(runtime.randomFraction()))
    }

    /// Returns whether a quorum is still unreachable; queries the nodes only if the status is `outOfTouch`.
    private func isQuorumUnreachable() async throws -> Bool {
        guard case .outOfTouch = status else { return false }
        do {
            guard try await redlock.inspect(name).isQuorumReachable else { return true }
        } catch let error as RedlockError where error.code.isOutage {
            return true
        }
        set(.following)
        return false
    }

    // MARK: Status

    /// The current state of this candidate.
    public var status: Status { state.withLock { $0.status } }

    /// Whether the candidate is campaigning or leading, and can reach a quorum of nodes.
    ///
    /// Use it for readiness, not liveness, because a restart does not fix an outage. A leader whose term has expired is
    /// unhealthy; an ineligible candidate is healthy.
    public var isHealthy: Bool {
        switch status {
        case .leading(let term): term.isValid && redlock.canExtend
        case .following, .notEligible: redlock.canGrant
        case .idle, .outOfTouch: false
        }
    }

    /// The events of this candidate, buffered separately for each iteration from the moment that it begins.
    public var events: EventSequence<ElectionEvent> { EventSequence(eventHub) }

    func set(_ status: Status) {
        state.withLock { $0.status = status }
        if case .outOfTouch(let reason) = status { eventHub.emit(.outOfTouch(reason: reason)) }
    }

    /// Claims the elector for one campaign at a time.
    private func beginCampaigning() throws(ElectionError) {
        let wasFree = state.withLock { state in
            defer { state.isCampaigning = true }
            return !state.isCampaigning
        }
        guard wasFree else {
            throw ElectionError(
                .campaignsAlready,
                "the candidate \"\(candidate.identity)\" campaigns for \"\(name)\" already"
            )
        }
    }

    private func endCampaigning() {
        state.withLock { state in
            state.isCampaigning = false
            state.status = .idle
        }
    }

    /// Records the start of a term, and the channel through which it can be ended early.
    func begin(_ term: Term, endings: AsyncStream<TermEndReason>.Continuation) {
        state.withLock { state in
            state.status = .leading(term)
            state.endRequests = endings
        }
    }

    /// Records the end of the term, after which this candidate is a follower.
    func endTerm() {
        state.withLock { state in
            state.endRequests = nil
            state.status = .following
        }
    }
}
