// SPDX-License-Identifier: Apache-2.0

internal import LockCore
internal import Synchronization

/// Whether a kind of lease has a fencing token: `Fenced` or `Unfenced`.
public protocol LeaseFencing: Sendable {}

/// Leases with a fencing token.
public enum Fenced: LeaseFencing {}

/// Leases without a fencing token.
public enum Unfenced: LeaseFencing {}

extension Lease where Fencing == Fenced {
    /// The number of this grant, for stores to compare: higher than that of every grant of the resource before.
    ///
    /// Where several resources were locked at once, it is the token of each of them.
    public var fencingToken: FencingToken {
        guard let token = held.fencingToken else {
            preconditionFailure("a client whose leases are fenced grants none without its token")
        }
        return token
    }
}

/// A granted lock.
///
/// It belongs to the caller that acquired it until it is released, lost, or its validity is over, and several tasks may
/// use it. Nothing holds a process back from writing after its lease ended, for example after a long pause: give the
/// store the fencing token. Or at least check `isValid` before each step that must not happen twice, and know that the
/// lease may still end between the check and the step.
///
/// A lease that is renewed automatically and then forgotten, without having been released, is renewed no more and ends
/// with its TTL.
public final class Lease<Fencing: LeaseFencing>: LeaseOfAnyKind {
    let held: HeldLease
    /// Keeps the connections open as long as the lease may still be released.
    private let client: LockClientCore

    init(_ held: HeldLease, of client: LockClientCore) {
        self.held = held
        self.client = client
    }

    deinit {
        let held = self.held
        guard held.terms.renewal == .automatic, !held.state.withLock({ $0.isReleased }) else { return }
        held.context.inbox.submit { held.keeper.stopRenewing(held) }
    }

    /// The name of what is locked.
    ///
    /// Of several that were locked at once, all of them, separated by a comma and a space.
    public var resource: String { held.resource }

    /// The number of the slot, from 0; nil for a lock.
    public var slot: Int? { held.lock.slotNumber }

    /// The names of all that is locked, sorted by their bytes.
    public var resources: [String] { held.lock.names.map(\.text) }

    /// What the key holds in Redis; a secret.
    ///
    /// After a caller has read the owner token, the lease is released and never handed over to another task of this
    /// client: a process that knows the token could release the lock of that task. If it was handed over before, this
    /// is a token that holds nothing.
    public var ownerToken: OwnerToken {
        guard held.refuseHandOver() else {
            return OwnerToken(highBits: 0, lowBits: 0, label: ownerLabel)
        }
        // A process that has the token may end the lease without this client: the waiters of this client ask the nodes.
        let held = self.held
        held.context.inbox.submit { held.room.leaseEnded(held) }
        return held.ownerToken
    }

    /// The readable part of the owner token.
    public var ownerLabel: String { held.terms.label }

    /// Until when the holder may count on the lease, as far as is known now; an extension moves it.
    public var validUntil: ContinuousClock.Instant {
        held.context.surroundings.clockInstant(of: held.validUntil)
    }

    /// How long the holder may still count on the lease; zero when it ended.
    public var remaining: Duration { held.remaining }

    /// Whether the holder may count on the lease at this moment, by the continuous clock.
    public var isValid: Bool { remaining > .zero }

    /// Throws unless a step of the given length fits into what is left of the lease.
    ///
    /// It says nothing of a step that takes longer than it was thought to: only a store that compares the fencing token does.
    ///
    /// - Throws: ``RedlockError`` with `lost` if the lease has ended, and `leaseEnds` if too little of it is left.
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

    /// Waits until the lease is lost or released.
    ///
    /// A lease that is renewed is lost a margin before its validity ends, so that what runs under it can stop; see
    /// ``LockOptions/cancellationMargin``.
    ///
    /// - Returns: whether it was lost.
    public func ended() async -> Bool {
        let held = self.held
        await withCheckedContinuation { continuation in
            held.context.inbox.submit {
                if held.isKept {
                    held.endHandlers.append { continuation.resume() }
                } else {
                    continuation.resume()
                }
            }
        }
        return held.state.withLock { $0.loss != nil }
    }

    /// Cancels the body that runs under the lease, as at its loss; the lease stays until the body has ended.
    package func cancelBody() { held.canceller?.cancel() }

    package var stallMonitor: StallMonitor? { held.terms.stallMonitor }

    /// Keeps a lease of `withLock` beyond its body, until the returned function is called.
    package func prolong() -> @Sendable () async -> Void {
        let body: Int? = held.canceller?.join()
        return { [self] in
            if let body, held.canceller?.end(body) == true { await held.release(endsBody: true) }
        }
    }

    /// Extends the lease: from now on it lives for at least the TTL.
    ///
    /// - Parameter ttl: the TTL to ask for; that of the acquisition if nil.
    /// - Throws: `RedlockError` with `lost` if the lease is gone, and `quorumUnavailable` if too few nodes answered;
    ///   then it stays valid as long as it was.
    public func extend(ttl: Duration? = nil) async throws {
        let timing: LeaseTiming
        if let ttl {
            timing = try LeaseTerms.timing(ttl: ttl, configuration: held.context.configuration)
        } else {
            timing = held.terms.timing
        }
        let held = self.held
        try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Void, any Error>) in
            held.context.inbox.submit {
                held.keeper.requestExtension(of: held, timing: timing) { decision, problems in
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

    /// Releases the lease on every node that has it or may have it; before its minimum hold is over, has them keep it for the
    /// rest (``LockOptions/minimumHold``).
    ///
    /// Returns when a quorum of nodes answered, or when no more answers can come; ``releaseOutcome`` tells which. What is
    /// left is released in the background, or dies with its TTL. Does nothing if the lease was released before. Is not cut
    /// short when the task is cancelled.
    public func release() async {
        await held.release()
    }

    /// What came of the release, once a quorum of nodes has answered or no more answers can come; nil before that, and of a
    /// lease that was given away (``detach()``).
    ///
    /// Of a lease that `withLock` releases, it is known when `withLock` has returned or thrown.
    public var releaseOutcome: ReleaseOutcome? { held.state.withLock { $0.releaseOutcome } }

    /// Whether the lease was given up within its cancellation margin, but its release found the lock intact on a quorum and
    /// cut no minimum hold short.
    package var wasIntactAfterLoss: Bool { held.state.withLock { $0.wasIntactAfterLoss } }

    /// Whether a forced release is waiting for this holder, and the lock has not expired yet.
    package var isAskedToStop: Bool {
        held.state.withLock { $0.stopRequest?.isImmediate == false } && held.context.now < held.validUntil
    }

    /// Has the lock released as soon as the lease ends, though its minimum hold is not over: for work that did not begin.
    ///
    /// See ``LockOptions/minimumHold``. Does nothing without a minimum hold, and after the release.
    public func waiveMinimumHold() {
        held.state.withLock { $0.minimumHoldEnd = nil }
    }

    /// Releases the lease, and wakes the named client before all others that wait for the lock.
    ///
    /// This is a preference and no more: the named client may be gone, or another client that asks at that moment may
    /// get the lock first. If the named client does not wait, the other waiters are woken as always. It works for
    /// clients that wait for the same as the lease had: the same name alone, or a slot out of as many. No client is
    /// woken before the minimum hold is over.
    ///
    /// - Parameter client: what the other client is known by; see ``RedlockClient/identifier``.
    public func release(to client: ClientIdentifier) async {
        await held.release(heir: client)
    }

    /// Sets what the release of the lease does and records, whatever causes the release: for leases that `withLock`
    /// releases.
    ///
    /// - Parameters:
    ///   - client: the client that is woken before all others; see ``release(to:)``. None if nil.
    ///   - reason: why the lease ends, in the record of its grant; see ``LockOptions/recordedGrants``. "released" if nil.
    public func planRelease(to client: ClientIdentifier? = nil, because reason: String? = nil) {
        let plan = ReleasePlan(heir: client, reason: reason)
        held.state.withLock { $0.releasePlan = plan }
    }

    /// Gives the lease away to the process that knows its owner token: this client neither renews nor releases it any
    /// more, not even when it is shut down.
    public func detach() async {
        let held = self.held
        await withCheckedContinuation { continuation in
            held.context.inbox.submit {
                held.keeper.detach(held)
                continuation.resume()
                held.keeper.notifyShutdownIfIdle()
            }
        }
    }
}
