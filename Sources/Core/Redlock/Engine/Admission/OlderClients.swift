// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore

/// The nodes that clients of 0.3.0 or older have used.
///
/// Those clients ignore the high-water mark, so counters keep the longest life beside them. Each loads its scripts when it connects.
/// A restart or failover empties the script cache, so a key records the evidence for a week.
struct OlderClients: Sendable {
    /// What one inspection shows.
    enum Evidence: Sendable {
        case absent, recorded, unrecorded, unknown

        /// Reads the replies to `commands`; the key is rewritten daily.
        init(scripts: RESPValue, keyLife: RESPValue) {
            guard let scripts = scripts.array, let life = keyLife.integer else {
                self = .unknown
                return
            }
            let isDue: Bool = scripts.contains(.integer(1)) && life < TokenCounter.lifeMilliseconds - 86_400_000
            self = isDue ? .unrecorded : life == -2 ? .absent : .recorded
        }
    }

    private(set) var evidence: [Int: Evidence] = [:]
    /// The nodes that have older clients, or cannot rule them out.
    private(set) var nodes: NodeSet = []
    private var unrecorded: NodeSet = []

    /// The digests are those of the acquire script in 0.1.0, and in 0.2.0 and 0.3.0.
    static func commands(_ profile: LockProfile) -> [[String]] {
        let digests: [String] = [
            "2354d6aee355bc52be031172716f8ba735c73ac6", "f6a08f56dbae84515d49dbf91c19ee957aa2838f",
        ]
        return [["SCRIPT", "EXISTS"] + digests, ["PTTL", profile.olderClientsKey]]
    }

    static func recordCommand(_ profile: LockProfile) -> [String] {
        ["SET", profile.olderClientsKey, "", "PX", "\(TokenCounter.lifeMilliseconds)"]
    }

    mutating func inspected(_ node: Int, _ found: Evidence) {
        evidence[node] = found
        if found == .absent { nodes.remove(node) } else { nodes.insert(node) }
        if found == .unrecorded { unrecorded.insert(node) } else { unrecorded.remove(node) }
    }

    /// Returns the nodes whose key must be written, each once per inspection.
    mutating func takeUnrecorded(among voters: NodeSet) -> NodeSet {
        defer { unrecorded = unrecorded.subtracting(voters) }
        return unrecorded.intersection(voters)
    }
}
