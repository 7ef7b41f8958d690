// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

extension NodeAccess {
    /// One time for all nodes, so that they agree on a token at once.
    ///
    /// It is the time of the nodes, because nothing checks the wall clocks of clients. The tolerance makes a node reject the
    /// estimate of a client that has stood still.
    var proposal: TokenBuckets.Proposal {
        let (time, spread): (Int64, Int64) = electorate.nodeTime ?? (0, 0)
        let tolerance: Int64 = context.nodeTimeoutNanoseconds / 1_000 + spread
        return TokenBuckets.Proposal(microseconds: time, toleranceMicroseconds: tolerance)
    }

    /// Restores the buckets of a node that has its record but has lost them; concurrent calls share one restoration.
    func restoreTokens(on node: Int, completion: @escaping (NodeFailure?) -> Void) {
        restorationWaiters[node, default: []].append(completion)
        guard restorationWaiters[node]?.count == 1 else { return }
        TokenRestoration(of: node, nowMicroseconds: electorate.medianMicroseconds, context: context, sender: sender) {
            [self] failure in
            for waiter in restorationWaiters.removeValue(forKey: node) ?? [] { waiter(failure) }
        }.start(from: context.quorum.members)
    }

    /// Keeps the token of a lease beside its lock for as long as the lock, so that a status can show it.
    func renewTokenNote(of lease: HeldLease, on nodes: NodeSet) {
        guard let tokens = lease.grant.tokens, tokens.count == 1 else { return }
        lease.footprint.tokens.split(nodes) { ownerToken, holders in
            let raise: Raise = Raise(
                keys: context.profile.keys(of: lease.lock),
                ownerToken: ownerToken,
                blockEnd: tokens.upperBound,
                noteMilliseconds: lease.footprint.timing.ttlMilliseconds
            )
            send(.raise(raise), to: holders, receiver: TokenNote(.raise(raise)))
        }
    }
}

/// No guarantee depends on the note, so replies are ignored.
private final class TokenNote: ScriptReplyReceiver {
    private let command: NodeCommand

    init(_ command: NodeCommand) { self.command = command }

    func commandToResend(to node: Int) -> NodeCommand? { command }
    func received(_ reply: RESPValue, from node: Int) {}
    func failed(_ failure: NodeFailure, at node: Int) {}
}
