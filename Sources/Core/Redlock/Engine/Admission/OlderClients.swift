// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore

/// The nodes that clients of 0.3.0 or older have used, or Redis users without access to the high-water mark.
///
/// Those clients ignore the mark, so counters keep the longest life beside them. Each leaves a script in the server's cache.
/// A restart or failover empties that cache, so a key records the evidence for a week.
struct OlderClients: Sendable {
    /// What one inspection shows.
    struct Evidence: Sendable {
        /// Nil if the user may not ask.
        private let scripts: [Bool]?
        fileprivate var keyLife: Int64?
        /// Whether this client itself may have to ignore the mark.
        private let isMarkDenied: Bool

        /// Reads the replies to `commands`.
        init(_ replies: [RESPValue]) {
            scripts = replies[0].array?.map { $0 == .integer(1) }
            keyLife = replies[1].integer
            isMarkDenied = replies[2].isDenied || replies[3].isDenied
        }

        var isUnknown: Bool { scripts == nil || keyLife == nil || isMarkDenied }
        var isAbsent: Bool { !isUnknown && !hasScript && keyLife == -2 }

        fileprivate var hasScript: Bool { scripts?.contains(true) == true }
        fileprivate var needsAnnouncement: Bool { isMarkDenied && scripts?.last != true }
        /// The key is rewritten daily.
        fileprivate var isKeyDue: Bool { keyLife.map { $0 < TokenCounter.lifeMilliseconds - 86_400_000 } ?? false }
    }

    private(set) var evidence: [Int: Evidence] = [:]
    /// The nodes that have older clients, or cannot rule them out.
    private(set) var nodes: NodeSet = []
    /// The nodes that need an announcement or the key.
    private(set) var unwritten: NodeSet = []

    /// The first digests are those of the acquire script in 0.1.0, and in 0.2.0 and 0.3.0.
    static func commands(_ profile: LockProfile) -> [[String]] {
        let digests: [String] = [
            "2354d6aee355bc52be031172716f8ba735c73ac6", "f6a08f56dbae84515d49dbf91c19ee957aa2838f",
            announcement(profile).digest,
        ]
        let keys: [String] = [profile.olderClientsKey, profile.highWaterKey, profile.highWaterKey + Lua.recentSuffix]
        return [["SCRIPT", "EXISTS"] + digests] + keys.map { ["PTTL", $0] }
    }

    /// Loaded by a client without access to the mark, which may be unable to write the key too; never run.
    private static func announcement(_ profile: LockProfile) -> Script {
        Script(text: "return 'a client ignores the high-water mark \(SHA1.hexDigest(of: profile.highWaterKey))'")
    }

    /// A script on one node is recorded on all, because a later client may reach any quorum first.
    mutating func inspected(_ node: Int, _ found: Evidence) {
        let isFirst: Bool = evidence.updateValue(found, forKey: node) == nil
        if found.isAbsent { nodes.remove(node) } else { nodes.insert(node) }
        if found.needsAnnouncement { unwritten.insert(node) } else { unwritten.remove(node) }
        // Later, what other nodes showed may predate an operator's SCRIPT FLUSH.
        guard found.hasScript || isFirst && evidence.values.contains(where: \.hasScript) else { return }
        for (other, known) in evidence where known.isKeyDue { unwritten.insert(other) }
    }

    /// Returns the command that stores the evidence on a node of `unwritten`; the next inspection detects a failure.
    mutating func takeWrite(for node: Int, _ profile: LockProfile) -> [String] {
        unwritten.remove(node)
        if evidence[node]?.needsAnnouncement == true { return ["SCRIPT", "LOAD", Self.announcement(profile).text] }
        evidence[node]?.keyLife = TokenCounter.lifeMilliseconds
        return ["SET", profile.olderClientsKey, "", "PX", "\(TokenCounter.lifeMilliseconds)"]
    }
}
