// SPDX-License-Identifier: Apache-2.0

internal import LockCore
internal import ServiceLifecycle
internal import Synchronization

/// A marker for whether a lease has a fencing token: ``Fenced`` or ``Unfenced``.
public protocol LeaseFencing: Sendable {}

/// Leases with a fencing token.
public enum Fenced: LeaseFencing {}

/// Leases without a fencing token.
public enum Unfenced: LeaseFencing {}

extension Lease where Fencing == Fenced {
    /// The fencing token of this grant, which is higher than that of every earlier grant of the resource.
    ///
    /// Where several resources were locked at once, it is the token of each of them.
    public var fencingToken: FencingToken {
        guard let token = held.fencingToken else {
            preconditionFailure("a client whose leases are fenced grants none without its token")
        }
        return token
    }
}

/// A granted lock, valid until it is released, is lost or expires.
///
/// Several tasks may share a lease. A process can still write after its lease has ended, for example after a long
/// stall, so pass the fencing token to the store. Checking ``isValid`` before each step is weaker: the lease can end
/// between the check and the step.
///
/// If an automatically renewed lease is deallocated without a release, renewal stops and the lock expires.
public final class Lease<Fencing: LeaseFencing>: LeaseProtocol {
    let held: HeldLease
    /// The engine of the lock's partition.
    let engine: LockEngine
    /// Keeps the connections open as long as the lease may still be released.
    private let client: LockClientCore

    init(_ held: HeldLease, on engine: LockEngine, of client: LockClientCore) {
        self.held = held
        self.engine = engine
        self.client = client
    }

    deinit {
        let held = self.held
        guard held.terms.renewal == .automatic, !held.state.withLock({ $0.isReleased }) else { return }
        engine.submit { $0.keeper.stopRenewing(held) }
    }

    /// The name of the lock, or the names of several locks separated by a comma and a space.
    public var resource: String { held.resource }

    /// The number of the slot, from 0; nil for a lock.
    public var slot: Int? { held.lock.slotNumber }

    /// The names of all locked resources, sorted bytewise.
    public var resources: [String] { held.lock.names.map(\.text) }

    /// The secret that the lock's key contains, with which any client can extend or release the lock.
    ///
    /// Reading it disables hand-over of this lease to another task, whose lock the token could otherwise release. If
    /// the lease was already handed over, the returned token holds no lock.
    public var ownerToken: OwnerToken {
        guard held.refuseHandOver() else {
            return OwnerToken(highBits: 0, lowBits: 0, label: ownerLabel)
        }
        // Another process with the token may release the lock, so local waiters must query the nodes from now on.
        let held = self.held
        engine.submit { $0.locks.stopWaiting(behind: held) }
        return held.ownerToken
    }

    /// The readable part of the owner token.
    public var ownerLabel: String { held.terms.label }

    /// The instant at which the lease expires unless it is extended.
    public var validUntil: ContinuousClock.Instant {
        held.context.environment.clockInstant(of: held.validUntil)
    }

    /// The remaining validity; zero after the lease has ended.
    public var remaining: Duration { held.remaining }

    /// Returns ``remaining`` without referencing the lease, so that it does not keep a dropped lease renewed.
    package var remainingProvider: @Sendable () -> Duration { { [held] in held.remaining } }

    /// Whether the lease is valid now, by the continuous clock.
    public var isValid: Bool { remaining > .zero }

    /// Checks that the lease remains valid for longer than the given duration.
    ///
    /// Only a store that compares fencing tokens is safe from a step that takes longer than expected.
    ///
    /// - Throws: ``RedlockError`` with `lost` if the lease has ended, or `leaseEnds` if too little validity remains.
    public func requireValid(for duration: Duration = .zero) throws(RedlockError) {
        let remaining = self.remaining
        guard remaining > .zero else {
            throw held.isLost
                ? held.lossError()
                : RedlockError(lostLeaseOf: resource, because: "it was released or detached", nodes: [])
        }
        guard remaining > duration else {
            throw RedlockError(
                .leaseEnds,
                resource: resource,
                "a step of \(duration.briefText) does not fit into the lease of \"\(resource)\", of which "
                    + "\(remaining.briefText) are left until it is renewed"
            )
        }
    }

    /// Waits until the lease is lost or released, or the task is cancelled.
    ///
    /// A lease that is renewed is lost a margin before its validity ends, so that what runs under it can stop; see
    /// ``LockOptions/cancellationMargin``. A lease from `acquire` is also lost if it outlasts
    /// ``RedlockConfiguration/shutdownGrace`` after the graceful shutdown of the caller's service.
    ///
    /// - Returns: whether it was lost.
    public func ended() async -> Bool {
        let held = self.held
        let (end, watcher): (AsyncStream<Never>, HeldLease.EndWatcher) = AsyncStream.makeStream()
        engine.submit { _ in held.add(watcher) }
        await withGracefulShutdownHandler {
            for await _ in end {}
        } onGracefulShutdown: {
            self.stopWorkAfterGrace()
        }
        if Task.isCancelled { engine.submit { _ in held.remove(watcher) } }
        return held.state.withLock { $0.loss != nil }
    }

    func stopWorkAfterGrace() { engine.stopWork(under: held, after: client.remainingGrace()) }

    /// Cancels the body that runs under the lease, as a loss would; the lock stays held until the body has ended.
    package func cancelBody() { held.canceller?.cancel() }

    package var stallMonitor: StallMonitor? { held.terms.stallMonitor }

    /// Keeps a `withLock` lease held after its body has returned, until the returned function is called.
    package func retainBeyondBody() -> @Sendable () async -> Void {
        let isRetained: Bool = held.canceller?.addUser() == true
        return { [self] in
            if isRetained, held.canceller?.removeUser() == true { await engine.release(held, endsBody: true) }
        }
    }

    /// Extends the lease so that it lasts for at least the TTL from now.
    ///
    /// - Parameter ttl: the new TTL; nil, the default, uses the TTL of the acquisition.
    /// - Throws: ``RedlockError`` with `lost` if the lease has ended, or `quorumUnavailable` if too few nodes
    ///   responded, in which case the previous expiry stands.
    public func extend(ttl: Duration? = nil) async throws {
        let timing: LeaseTiming
        if let ttl {
            timing = try LeaseTerms.timing(ttl: ttl, configuration: held.context.configuration)
        } else {
            timing = held.terms.timing
        }
        let held = self.held
        try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Void, any Error>) in
            engine.submit { engine in
                engine.keeper.requestExtension(of: held, timing: timing) { decision, problems in
                    switch decision {
                    case .extended: continuation.resume()
                    case .lost, .tooLate: continuation.resume(throwing: held.lossError())
                    case .inconclusive:
                        continuation.resume(
                            throwing: RedlockError.noQuorum(held.resource, "extend", held.context.report(problems))
                        )
                    }
                }
            }
        }
    }

    /// Releases the lock on all nodes, or leaves it to expire at the end of its ``LockOptions/minimumHold``.
    ///
    /// Returns when a quorum has responded or no more responses can arrive; see ``releaseOutcome``. Remaining keys are
    /// released in the background or expire. Repeated calls do nothing, and cancellation does not interrupt the call.
    public func release() async {
        await engine.release(held)
    }

    /// The result of the release; nil until it is known, and after ``detach()``.
    ///
    /// For a lease of `withLock`, it is available once `withLock` has returned or thrown.
    public var releaseOutcome: ReleaseOutcome? { held.state.withLock { $0.releaseOutcome } }

    /// Whether the lease was reported as lost within its cancellation margin, although the lock was never lost.
    ///
    /// This is the case if the release found the lock intact on a quorum, and did not cut a minimum hold short.
    package var wasIntactAfterLoss: Bool { held.state.withLock { $0.wasIntactAfterLoss } }

    /// Whether a forced release is waiting for this holder, and the lock has not expired yet.
    package var isAskedToStop: Bool {
        held.state.withLock { $0.stopRequest?.isImmediate == false } && held.context.now < held.validUntil
    }

    /// Sets whether the holder can stop its work; while it cannot, only an immediate forced release ends the lease.
    package func setCanStop(_ canStop: Bool) { held.state.withLock { $0.canStop = canStop } }

    /// Cancels the minimum hold, so that a release frees the lock immediately if the work never began.
    ///
    /// See ``LockOptions/minimumHold``. Does nothing without a minimum hold, and after the release.
    public func waiveMinimumHold() {
        held.state.withLock { $0.minimumHoldEnd = nil }
    }

    /// Releases the lease, and wakes the given client before other waiters.
    ///
    /// This is only a preference: another client may acquire the lock first. If the given client is not waiting, the
    /// others are woken as usual. It must wait for the same single name, or for a slot with the same limit. No client
    /// is woken before the minimum hold ends.
    ///
    /// - Parameter client: the other client's ``RedlockClient/identifier``.
    public func release(to client: ClientIdentifier) async {
        await engine.release(held, to: client)
    }

    /// Sets the successor and the recorded reason for a later release, such as the one by `withLock`.
    ///
    /// - Parameters:
    ///   - client: the client to wake first, or nil for none; see ``release(to:)``.
    ///   - reason: the reason in the lock's history (``LockOptions/recordedGrants``); "released" if nil.
    public func planRelease(to client: ClientIdentifier? = nil, because reason: String? = nil) {
        let plan = ReleasePlan(preferredWaiter: client, reason: reason)
        held.state.withLock { $0.releasePlan = plan }
    }

    /// Stops managing the lease, so that another process can take it over with the owner token.
    ///
    /// This client no longer renews or releases it, even at shutdown.
    public func detach() async {
        let held = self.held
        await withCheckedContinuation { continuation in
            engine.submit { engine in
                engine.detach(held)
                continuation.resume()
                engine.unfinished.notifyIfIdle()
            }
        }
    }
}
