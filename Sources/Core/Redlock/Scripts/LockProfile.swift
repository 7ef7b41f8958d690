// SPDX-License-Identifier: Apache-2.0

import Hiredis
import RedisTransport

/// The rules that a client follows: which keys it uses, and whether nodes are trusted unseen.
package enum LockProfile: Hashable, Sendable {
    /// Keys below a prefix, fencing tokens, and votes only from nodes that can be trusted.
    case standard(prefix: String)
    /// The published algorithm and nothing else: the key of a lock is exactly its name.
    case compatible

    /// Whether nodes count their grants and must be admitted.
    var isStandard: Bool {
        if case .standard = self { true } else { false }
    }

    /// What all keys begin with; nothing in the compatible profile.
    var keyPrefix: String {
        if case .standard(let prefix) = self { prefix } else { "" }
    }

    /// The key of a node's own record, in the standard profile.
    var recordKey: String { keyPrefix + LockKeys.recordInfix }

    static let tokensInfix: String = "tokens"

    /// The key of the ``TokenBuckets``.
    package var tokensKey: String { keyPrefix + Self.tokensInfix }

    /// The key that is written before each wait for an acknowledgement.
    var acknowledgementKey: String { keyPrefix + "acknowledged" }

    /// The channel on which a client is woken, in the standard profile.
    func wakeChannel(of client: ClientIdentifier) -> String { keyPrefix + QueueMember.channelInfix + client.rawValue }

    /// The keys of a lock.
    package func keys(of lock: LockKind) -> LockKeys { LockKeys(profile: self, lock: lock) }

    /// What every connection begins with: the inspection first, whose answers the engine expects; the rest only makes
    /// later commands shorter.
    package var handshakeCommands: [[String]] {
        func loading(_ scripts: [Script]) -> [[String]] { scripts.map { ["SCRIPT", "LOAD", $0.text] } }
        guard isStandard else {
            return loading(Script.compatible) + [
                ["EVALSHA", Script.probe.digest, "0"], ["EVAL", Script.probe.text, "0"],
            ]
        }
        return NodeInspection.commands(self) + loading(Script.preloaded)
    }

    /// Why a node cannot be used that answered the handshake like this; nil if it can.
    ///
    /// The published algorithm locks by a plain command, and renews and releases by scripts: a node that runs none would be
    /// locked until the TTL is over. The standard profile locks by a script.
    func failure(inHandshake replies: [RESPValue]) -> NodeFailure? {
        guard !isStandard, replies.count >= 2 else { return nil }
        let (byDigest, whole) = (replies[replies.count - 2], replies[replies.count - 1])
        guard let error = byDigest.isScriptMissing ? whole.error : byDigest.error else { return nil }
        // The probe names no key, because an ACL may allow only the names of locks. The real scripts all have one.
        if error.hasPrefix("ERR"), error.withoutEchoedArguments.lowercased().contains(" key") { return nil }
        let hint: String =
            error.contains("unknown command") ? "; for a Sentinel, use redis+sentinel://HOST:PORT/SERVICE" : ""
        return NodeFailure(
            .permission,
            "it runs no scripts, without which a lock could be neither renewed nor released: "
                + "\(error.withoutEchoedArguments.printable()); allow EVALSHA, EVAL and SCRIPT LOAD\(hint)"
        )
    }
}
