// SPDX-License-Identifier: Apache-2.0

import DequeModule
import LockCore
import Synchronization

/// A hand-over of a lock: the operation that got it, and its lease.
struct Succession: Sendable {
    let operation: AcquireOperation
    let lease: HeldLease
    /// Lets the task go on that has the lock now; taken out beforehand, as the line forgets it when the keeper follows.
    private let completion: AcquireOperation.Completion?

    fileprivate init(of operation: AcquireOperation, under lease: HeldLease) {
        self.operation = operation
        self.lease = lease
        completion = operation.completion
    }

    /// Lets the task go on that has the lock now.
    func begin() {
        completion?.resume(returning: lease)
    }
}

/// Handing a lock over from one task of a client to the next, without asking any node.
///
/// The key stays as it is, under the same owner token; the next holder gets the next fencing token of the block that was
/// reserved with the grant. A grant that was handed over began, in the order of tokens, when its block was reserved.
///
/// While the lease is held, its line names the successors, in order. The task that ends the lease hands it over to the
/// first of them, and the other successors with it, from its own thread, under the mutex of the lease. The keeper
/// follows. In between, the former lease stands for all that came of it: it is not renewed any more, and what would end
/// it ends the last one.
extension HeldLease {
    // MARK: On the loop

    /// Names the first waiters as successors, as many as the lock may be handed over to.
    func nameSuccessors(from waiters: some Sequence<AcquireOperation>) {
        guard isKept, !isExtending else { return }
        withLast { last, state in
            guard case .possible = state.handOver else { return }
            var room = last.handOversLeft - state.successors.count
            guard room > 0 else { return }
            for operation in waiters where !operation.isSuccessor {
                guard room > 0, maySuit(operation) else { return }
                operation.isSuccessor = true
                state.successors.append(operation)
                room -= 1
            }
        }
    }

    /// Clears the successors: no hand-over until they are named again.
    func takeBackSuccessors() {
        withLast { _, state in
            for operation in state.successors { operation.isSuccessor = false }
            state.successors = []
        }
    }

    /// Sees to it that the lock is not handed over to an operation, so that its line may answer it.
    ///
    /// - Returns: false if the lock has gone to it, by which it has its answer.
    func withdrawSuccessor(_ operation: AcquireOperation) -> Bool {
        guard operation.isSuccessor else { return true }
        var hasGone = false
        withLast(passing: { if $0.operation === operation { hasGone = true } }) { _, state in
            state.successors.removeAll { $0 === operation }
        }
        return !hasGone
    }

    /// Whether the lease, as it is now, would do for another operation.
    private func maySuit(_ next: AcquireOperation) -> Bool {
        terms.allowsHandOver && !next.terms.isFair && next.terms.areAlike(terms) && footprint.timing == terms.timing
    }

    // MARK: On any thread

    /// How many are named at once where there are no tokens that could be used up.
    private static let mostSuccessors = 256

    /// How many tokens are left for hand-overs; where there are none, as many as are named at once.
    private var handOversLeft: Int {
        guard let lastToken = grant.tokens?.upperBound, let fencingToken else {
            return Self.mostSuccessors
        }
        return Int(lastToken - fencingToken.rawValue)
    }

    /// Whether there is no token for another hand-over.
    var isBlockUsedUp: Bool { handOversLeft == 0 }

    /// Hands the lock over to the first successor, if the lease is good enough for it and this client has not kept the
    /// lock from others for too long.
    ///
    /// From then on, the owner token belongs to the next lease, and this lease does not show it any more. The caller
    /// tells the keeper, and then begins what is next.
    func handOver(_ state: inout State, now: Instant) -> Succession? {
        guard case .possible = state.handOver, let next = state.successors.first, state.loss == nil,
            now < state.validUntil
        else { return nil }
        guard footprint.start.nanoseconds(until: now) < context.configuration.handOverTime.nanoseconds else {
            return nil
        }
        guard handOversLeft > 0 else { return nil }
        let least = terms.timing.leastRemainingNanoseconds + next.terms.cancellationMarginNanoseconds
        guard now.nanoseconds(until: state.validUntil) >= least else { return nil }
        state.successors.removeFirst()
        let inheritance = Inheritance(
            lock: lock,
            fencingToken: fencingToken.map { $0.rawValue + 1 },
            validUntil: state.validUntil,
            successors: exchange(&state.successors, with: []),
            now: now
        )
        let lease = HeldLease(grant, inheriting: inheritance, for: next, keeper: keeper, observer: observer)
        let succession = Succession(of: next, under: lease)
        state.handOver = .done(succession)
        state.releaseOutcome = .released
        return succession
    }

    /// Does something with the lease that the lock has gone to by now, from this one on, and its state.
    ///
    /// - Parameter passing: told every hand-over in between.
    func withLast<Outcome>(
        passing: (Succession) -> Void = { _ in },
        _ body: (HeldLease, inout State) -> Outcome
    ) -> Outcome {
        var lease = self
        while true {
            let step = lease.state.withLock { state -> Step<Outcome> in
                if case .done(let next?) = state.handOver { return .next(next) }
                return .last(body(lease, &state))
            }
            switch step {
            case .last(let outcome): return outcome
            case .next(let next):
                passing(next)
                lease = next.lease
            }
        }
    }

    private enum Step<Outcome> {
        case last(Outcome)
        case next(Succession)
    }

    /// Whether another task has the lock, though the keeper may not have followed yet.
    var isHandedOver: Bool {
        state.withLock { if case .done = $0.handOver { true } else { false } }
    }

    /// Rules out a hand-over: the lock is released when the lease ends, even if tasks of this client wait for it.
    func refuseHandOver() {
        state.withLock { $0.refuseHandOver() }
    }

    /// Rules out further hand-overs, also of the last lease that the lock went to.
    func refuseFurtherHandOver() {
        withLast { _, state in state.refuseHandOver() }
    }
}
