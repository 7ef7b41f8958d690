// SPDX-License-Identifier: Apache-2.0

import LockCore

extension NodeAccess {
    /// Has nodes remember how many slots there are, as long as one is held.
    ///
    /// It does not write the number: it may arrive late, when other holders have agreed on another one.
    func renewAgreement(of lock: LockKind, on nodes: NodeSet) {
        guard lock.slotCount != nil else { return }
        let key = context.profile.keys(of: lock)[.agreement]
        let life: Int64 = context.configuration.agreementMilliseconds
        // PEXPIRE with GT needs Redis 7.0.
        let script: String =
            "if redis.call('PTTL', KEYS[1]) < ARGV[1] + 0 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end"
        let command = NodeCommand.plain(["EVAL", script, "1", key, "\(life)"])
        send(command, to: nodes, receiver: ReplyCollector(replyCount: nodes.count) { _ in })
    }
}

extension RedlockConfiguration {
    /// How long a node remembers the number of slots after its last use; this outlasts a TTL and a minimum hold.
    var agreementMilliseconds: Int64 { 240_000 + 2 * maximumTTL.milliseconds }
}
