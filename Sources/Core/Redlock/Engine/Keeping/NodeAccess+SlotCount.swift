// SPDX-License-Identifier: Apache-2.0

import LockCore

extension NodeAccess {
    /// Has nodes remember how many slots there are, as long as one is held.
    ///
    /// It does not write the number: it may arrive late, when other holders have agreed on another one.
    func renewAgreement(of lock: LockKind, on nodes: NodeSet) {
        guard lock.slotCount != nil else { return }
        let key = context.profile.keys(of: lock)[.agreement]
        let command = NodeCommand.plain(["PEXPIRE", key, "\(TokenCounter.lifeMilliseconds)"])
        send(command, to: nodes, receiver: ReplyCollector(replyCount: nodes.count) { _ in })
    }
}
