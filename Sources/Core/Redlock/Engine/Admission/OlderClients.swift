// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore

/// The nodes that clients of 0.3.0 or older have used, or Redis users without access to the high-water mark.
///
/// Those clients ignore the mark, so counters keep the longest life beside them. Each leaves a script in the server's cache.
/// A restart or failover empties that cache, so a key records the evidence for a week.
struct OlderClients: Sendable {
    /// What one inspection shows.
    enum Evidence: Sendable {
        case absent, recorded, unrecorded, unknown
        /// This client has no access to the mark, and other clients may not know that yet.
        case unannounced

        /// Reads the replies to `commands`; the key is rewritten daily.
        init(scripts: RESPValue, keyLife: RESPValue) {
            guard let found = scripts.array, let life = keyLife.integer else {
                self = keyLife.isDenied && scripts.array?.last != .integer(1) ? .unannounced : .unknown
                return
            }
            let isDue: Bool = found.contains(.integer(1)) && life < TokenCounter.lifeMilliseconds - 86_400_000
            self = isDue ? .unrecorded : life == -2 ? .absent : .recorded
        }
    }

    /// Loaded by a client without access to the mark, which cannot write the key either. It is never run.
    private static let announcement: Script = Script(text: "return 'a redlock client ignores the high-water mark'")

    private(set) var evidence: [Int: Evidence] = [:]
    /// The nodes that have older clients, or cannot rule them out.
    private(set) var nodes: NodeSet = []
    private var unwritten: NodeSet = []

    /// The first digests are those of the acquire script in 0.1.0, and in 0.2.0 and 0.3.0.
    static func commands(_ profile: LockProfile) -> [[String]] {
        let digests: [String] = [
            "2354d6aee355bc52be031172716f8ba735c73ac6", "f6a08f56dbae84515d49dbf91c19ee957aa2838f", announcement.digest,
        ]
        return [["SCRIPT", "EXISTS"] + digests, ["PTTL", profile.olderClientsKey]]
    }

    mutating func inspected(_ node: Int, _ found: Evidence) {
        evidence[node] = found
        if found == .absent { nodes.remove(node) } else { nodes.insert(node) }
        if found == .unrecorded || found == .unannounced { unwritten.insert(node) } else { unwritten.remove(node) }
    }

    /// Returns the commands that store new evidence, each once per inspection.
    mutating func takeWrites(among voters: NodeSet, _ profile: LockProfile) -> [(node: Int, command: [String])] {
        defer { unwritten = unwritten.subtracting(voters) }
        return unwritten.intersection(voters).map { node in
            evidence[node] == .unannounced
                ? (node, ["SCRIPT", "LOAD", Self.announcement.text])
                : (node, ["SET", profile.olderClientsKey, "", "PX", "\(TokenCounter.lifeMilliseconds)"])
        }
    }
}
