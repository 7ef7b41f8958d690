// SPDX-License-Identifier: Apache-2.0

import LockCore
import Synchronization

/// The reason why a lease ended before it was released.
enum LossReason: Sendable {
    /// The lease expired, because renewal failed or was disabled.
    case expired
    /// The lease expired after the stall monitor had stopped its renewal.
    case stalled
    /// Too many nodes have lost the key for a quorum to hold it.
    case takenAway
    /// The lease reached its maximum hold time.
    case maximumHold
    /// The client was shut down.
    case shutDown
    /// This client's clock stalled or jumped.
    case ownClock
}

/// Optional parameters for the release of a lease.
///
/// This is a class to keep the lease's state small, because few leases have a plan.
final class ReleasePlan: Sendable {
    /// The client that should get the lock next, if it is waiting.
    let preferredWaiter: ClientIdentifier?
    /// A human-readable reason for the release.
    let reason: String?

    init(preferredWaiter: ClientIdentifier? = nil, reason: String?) {
        self.preferredWaiter = preferredWaiter
        self.reason = reason
    }
}

/// The engine's state for one lease.
///
/// `@unchecked Sendable`: a mutex guards the state that callers read. Once the keeper has the lease, the remaining
/// properties are accessed only on the event loop.
final class HeldLease: @unchecked Sendable {
    typealias EndWatcher = AsyncStream<Never>.Continuation

    struct State: Sendable {
        var validUntil: Instant
        var loss: LossReason?
        var isReleased = false
        var handOver = HandOver.possible
        var releasePlan: ReleasePlan?
        /// The instant until which the lock stays held even after a release; nil without a minimum hold.
        var minimumHoldEnd: Instant?
        /// The outcome of the release; nil until it is known.
        var releaseOutcome: ReleaseOutcome?
        var wasIntactAfterLoss: Bool = false
        /// Whether the holder can stop its work; if not, it keeps renewing despite a request to stop.
        var canStop: Bool = true
        /// The request for a forced release, if an extension has found one.
        var stopRequest: StopRequest?
        /// The nodes' results in the last failed extension.
        var problems: [RedlockError.NodeReport] = []
    }

    /// Whether the lock passes to another task of this client when the lease ends.
    enum HandOver: Sendable {
        /// The lock passes to the first waiter, if the lease suits that waiter.
        case possible
        /// The lock must be released, for example because the user has read the owner token and could release the lock
        /// with it, or because the token bucket was raised.
        case refused
        /// Another task has taken over the lock, with the same owner token.
        case done
    }

    let lock: LockKind
    /// The fencing token; nil in the compatible profile and for shared locks.
    let fencingToken: FencingToken?
    let terms: LeaseTerms
    /// The original grant by the nodes, which all leases in a chain of hand-overs share.
    let grant: QuorumGrant
    /// The instant at which the holder got this lease.
    let grantTime: Instant
    /// The end of the maximum hold; `.never` if there is none.
    let maximumHoldEnd: Instant
    /// Cancels the body that runs under the lease; nil if there is none.
    let canceller: BodyCanceller?
    /// The task that acquired the lease.
    let acquirer: TaskID?
    let context: EngineContext
    let state: Mutex<State>

    // The following properties are used only on the event loop.
    private(set) var isRenewed: Bool
    /// The cancellation margin of the current validity.
    private(set) var marginNanoseconds: Int64
    /// The earlier of the next renewal and the loss deadline.
    private(set) var nextDue: Instant = .never
    private(set) var nextRenewal: Instant = .never
    /// The end of the minimum hold, if the release leaves the keys in place until then.
    private(set) var keptUntil: Instant?
    /// The index in `LeaseHeap`, which maintains it; nil while the keeper does not track the lease.
    var heapIndex: Int?
    private var extensionsInFlight: Int = 0
    /// The nodes that have stored the lease's fencing token for `status`, and the time to store it again.
    private var storedToken: (nodes: NodeSet, renewal: Instant) = ([], Instant(nanoseconds: .min))
    private var endHandlers: [() -> Void] = []
    /// The tasks that wait in `Lease.ended()`, which leave when they are cancelled.
    private var endWatchers: [EndWatcher] = []
    /// Whether a shutdown waits for the holder of this lease, which has no body, to release it.
    private var isReleaseAwaited: Bool = false
    private var lateLossHandlers: [() -> Void] = []
    /// For each node, the start and TTL of the last known extension; nil for a node without one.
    ///
    /// The array is empty until the first extension, which most leases never have.
    private var lastExtensions: [(start: Instant, timing: LeaseTiming)?]

    /// Creates the lease of an operation, either from a new grant or by a hand-over from `previous`.
    init(
        _ grant: QuorumGrant,
        after previous: HeldLease? = nil,
        for operation: AcquireOperation,
        context: EngineContext
    ) {
        self.grant = grant
        self.context = context
        lock = grant.placement.lock
        fencingToken = (previous?.nextFencingToken ?? grant.tokens?.lowerBound).map(FencingToken.init(rawValue:))
        terms = operation.terms
        canceller = operation.canceller
        acquirer = operation.task
        isRenewed = terms.renewal == .automatic
        grantTime = previous == nil ? grant.heldSince : context.now
        maximumHoldEnd = terms.maximumHoldNanoseconds.map(grantTime.advanced(byNanoseconds:)) ?? .never
        marginNanoseconds = terms.marginNanoseconds(from: grantTime, to: previous?.validUntil ?? grant.validUntil)
        lastExtensions = previous?.lastExtensions ?? []
        state = Mutex(
            State(
                validUntil: min(previous?.validUntil ?? grant.validUntil, maximumHoldEnd),
                minimumHoldEnd: terms.minimumHoldEnd(grantedAt: context.environment)
            )
        )
    }

    var placement: KeyPlacement { grant.placement }
    var ownerToken: OwnerToken { grant.placement.ownerToken }

    // MARK: Renewal

    var isExtending: Bool { extensionsInFlight > 0 }

    func stopRenewing() { isRenewed = false }

    func scheduleRenewal(at instant: Instant) {
        nextRenewal = instant
        nextDue = min(instant, lossDeadline)
    }

    func extensionBegan() { extensionsInFlight += 1 }

    func extensionEnded(_ decision: ExtendRound.Decision, start: Instant) {
        extensionsInFlight -= 1
        guard case .extended(let end) = decision else { return }
        marginNanoseconds = terms.marginNanoseconds(from: start, to: max(end, validUntil))
    }

    /// Returns the nodes on which the lease's fencing token must be stored now.
    func nodesNeedingHolderToken(among nodes: NodeSet) -> NodeSet {
        if storedToken.renewal <= context.now || !isRenewed {
            storedToken = ([], context.now.advanced(byNanoseconds: 2 * placement.timing.ttlNanoseconds))
        }
        return nodes.subtracting(storedToken.nodes)
    }

    func holderTokenStored(on node: Int) { storedToken.nodes.insert(node) }

    func holderTokenLost(on node: Int) { storedToken.nodes.remove(node) }

    /// Records that a node keeps the key for at least the TTL, counted from `start`.
    func recordExtension(at node: Int, start: Instant, timing: LeaseTiming) {
        if lastExtensions.isEmpty { lastExtensions = Array(repeating: nil, count: context.nodeNames.count) }
        lastExtensions[node] = (start, timing)
    }

    /// Returns the last round that is known to have set the key's expiry on a node, which may be the grant.
    func lastExtension(at node: Int) -> (start: Instant, timing: LeaseTiming) {
        (lastExtensions.isEmpty ? nil : lastExtensions[node]) ?? (placement.start, terms.timing)
    }

    /// Returns the expected range of the key's remaining TTL on a node, in nanoseconds, if no clock has deviated.
    func expectedTTLNanoseconds(at node: Int, now: Instant) -> ClosedRange<Int64> {
        let last: (start: Instant, timing: LeaseTiming) = lastExtension(at: node)
        let shortest = now.nanoseconds(until: last.start.advanced(byNanoseconds: last.timing.ttlNanoseconds))
        // An extension never shortens a TTL, so an earlier and longer TTL may still apply.
        return shortest...max(shortest, placement.timing.ttlNanoseconds)
    }

    // MARK: Ending

    /// A human-readable reason why the lease ended.
    var endReason: String {
        state.withLock { state in
            state.loss.map { "lost: \(state.stopRequest?.description ?? $0.text)" } ?? state.releasePlan?.reason
                ?? "released"
        }
    }

    /// The lock's names, for messages.
    var resource: String { lock.resource }

    /// Returns the end of the minimum hold for a release at `now`; nil if the lock must be freed immediately.
    ///
    /// A lost lock is not kept, because another holder may have it. A shutdown is the exception, because the client
    /// still owns the keys.
    private func pendingMinimumHoldEnd(at now: Instant) -> Instant? {
        guard terms.minimumHoldNanoseconds != nil else { return nil }
        return state.withLock { state in
            guard let end = state.minimumHoldEnd, now < end, now < state.validUntil else { return nil }
            switch state.loss {
            case nil, .shutDown: return end
            case .expired, .stalled, .takenAway, .maximumHold, .ownClock: return nil
            }
        }
    }

    func releaseBegan(at now: Instant) { keptUntil = pendingMinimumHoldEnd(at: now) }

    /// Registers a handler that is called once, when the lease is lost or its release begins.
    func onEnd(_ handler: @escaping () -> Void) { endHandlers.append(handler) }

    /// Finishes the watcher's stream when the lease has ended.
    func add(_ watcher: EndWatcher) {
        if isTracked { endWatchers.append(watcher) } else { watcher.finish() }
    }

    func remove(_ watcher: EndWatcher) { endWatchers.removeAll { $0 == watcher } }

    /// Returns whether a shutdown should wait for the release, which it does if the holder will learn of the loss.
    func beginAwaitingRelease() -> Bool {
        guard !hasBody, !endWatchers.isEmpty else { return false }
        isReleaseAwaited = true
        return true
    }

    /// Returns whether a shutdown was waiting for the release.
    func endAwaitingRelease() -> Bool { exchange(&isReleaseAwaited, with: false) }

    /// Registers a handler that is called after the end handlers, if the release detects a loss.
    func onLateLoss(_ handler: @escaping () -> Void) { lateLossHandlers.append(handler) }

    func callEndHandlers() {
        for handler in exchange(&endHandlers, with: []) { handler() }
        for watcher in exchange(&endWatchers, with: []) { watcher.finish() }
    }

    func callLateLossHandlers() {
        for handler in exchange(&lateLossHandlers, with: []) { handler() }
    }

    /// Whether the keeper tracks the lease, which it does until the lease is released, lost or given away.
    var isTracked: Bool { heapIndex != nil }

    /// Whether a `withLock` body runs under the lease, and must end before the release.
    var hasBody: Bool { canceller != nil }

    /// The instant until which the holder can rely on the lease.
    var validUntil: Instant { state.withLock { $0.validUntil } }

    /// Whether the validity has reached the end of the maximum hold, and cannot be extended further.
    var isAtMaximumHold: Bool { validUntil >= maximumHoldEnd }

    /// The loss reason to report if the lease expires.
    var expiryReason: LossReason {
        isAtMaximumHold ? .maximumHold : terms.stallMonitor?.hasTimedOut == true ? .stalled : .expired
    }

    /// The deadline by which the throttle orders queued renewals.
    ///
    /// It precedes the loss deadline by a third of the TTL. Otherwise, a long lease would wait for short leases until
    /// it had no time left to survive an outage.
    var renewalDeadline: Instant { lossDeadline.advanced(byNanoseconds: -terms.timing.ttlNanoseconds / 3) }

    /// The instant at which the lease counts as lost unless it is extended.
    ///
    /// A renewed lease is lost early by its cancellation margin, so that its work can stop in time. A lease without
    /// renewal lasts until the end of its validity.
    var lossDeadline: Instant {
        isRenewed ? validUntil.advanced(byNanoseconds: -marginNanoseconds) : validUntil
    }
}

// MARK: Access from callers

extension HeldLease {
    /// The time for which the holder can still rely on the lease; zero once it has ended.
    var remaining: Duration {
        let validUntil = state.withLock { $0.loss == nil && !$0.isReleased ? $0.validUntil : nil }
        guard let validUntil else { return .zero }
        return .nanoseconds(max(0, context.now.nanoseconds(until: validUntil)))
    }

    func lossError() -> RedlockError {
        let (loss, problems, request) = state.withLock { ($0.loss, $0.problems, $0.stopRequest) }
        if let request { return RedlockError(lostLeaseOf: resource, because: request.description, nodes: []) }
        let isSingleServer: Bool = loss == .takenAway && context.nodeNames.count == 1
        let reason: String? =
            isSingleServer ? "the server no longer has it: an operator released it, or the server lost it" : loss?.text
        let timeout: String =
            terms.stallMonitor.flatMap { loss == .stalled ? " of \($0.timeout.briefText)" : nil } ?? ""
        return RedlockError(lostLeaseOf: resource, because: (reason ?? "it has expired") + timeout, nodes: problems)
    }

    /// Whether the lease is lost or has expired, even if the keeper has not noticed the expiry yet.
    var isLost: Bool {
        let (loss, isReleased, validUntil) = state.withLock { ($0.loss, $0.isReleased, $0.validUntil) }
        if loss != nil { return true }
        return !isReleased && context.now >= validUntil
    }
}
