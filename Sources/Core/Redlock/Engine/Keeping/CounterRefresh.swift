// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// Keeps the counter of a held lock from expiring, because it identifies the holder's token in a status.
///
/// No guarantee depends on it, so replies are ignored.
final class CounterRefresh: ScriptReplyReceiver {
    private let command: NodeCommand

    private init(_ command: NodeCommand) { self.command = command }

    /// Accompanies an extension: once in each refresh interval for a lease, and each time for a bare owner token.
    static func sendIfDue(with extend: Extend, of lease: HeldLease?, to asked: NodeSet, _ nodes: NodeAccess) {
        let context: EngineContext = nodes.context
        guard context.profile.isStandard, !extend.keys.lock.isShared, lease?.terms.hasAutomaticCounterLife != false
        else { return }
        let life: Int64 = lease?.terms.counterLifeMilliseconds ?? context.configuration.automaticCounterLifeMilliseconds
        let heldMilliseconds: Int64
        if let footprint = lease?.footprint {
            let elapsed: Int64 = footprint.counterRefreshed.nanoseconds(until: context.now) / 1_000
            guard elapsed >= TokenCounter.refreshMicroseconds(life: life) else { return }
            footprint.counterRefreshed = context.now
            heldMilliseconds = footprint.start.nanoseconds(until: context.now) / 1_000_000
        } else {
            let since: Int64? = OwnerToken.fields(of: extend.ownerToken.secretText)[.since].flatMap { Int64($0) }
            heldMilliseconds = context.surroundings.wallMicroseconds / 1_000 - max(0, since ?? 0)
        }
        // Stores may forget old tokens, so a counter must not fall behind the clock indefinitely.
        guard heldMilliseconds < TokenCounter.lifeMilliseconds else { return }
        (lease?.footprint.tokens ?? NodeTokens(extend.ownerToken)).split(asked) { token, holders in
            let raise = Raise(keys: extend.keys, ownerToken: token, blockEnd: 0, counterLifeMilliseconds: life)
            nodes.send(.raise(raise), to: holders, receiver: CounterRefresh(.raise(raise)))
        }
    }

    func commandToResend(to node: Int) -> NodeCommand? { command }

    func received(_ reply: RESPValue, from node: Int) {}

    func failed(_ failure: NodeFailure, at node: Int) {}
}
