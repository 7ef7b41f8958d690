// SPDX-License-Identifier: Apache-2.0

/// How long a primary can stay writable after its successor has accepted a write.
package enum FailoverBound {
    /// Where a recorded bound comes from; the raw values stand in the records.
    package enum Source: String, Hashable, Sendable {
        case declared, derived
    }

    /// Assumed for a Sentinel group or cluster without a known bound; it covers a planned failover with the default settings.
    package static let assumedMilliseconds: Int64 = 30_000

    /// For how long the Sentinels' confirmation of a primary counts; the rest of the bound lets them learn of a failover.
    static let confirmationMilliseconds: Int64 = 20_000

    /// The patterns for `CONFIG GET` that `derived` needs.
    package static let settingPatterns: [String] = ["min-replicas-*", "cluster-node-timeout"]

    /// How many replicas the primary must require, so that two primaries cannot both have that many.
    package static func replicasNeeded(of count: Int) -> Int { max(1, (count + 1) / 2) }

    /// The bound in milliseconds that the settings of one server enforce, if any.
    package static func derived(from settings: [String: Int32], replicaCount: Int, isCluster: Bool) -> Int64? {
        guard isCluster || settings["min-replicas-to-write"] ?? 0 >= replicasNeeded(of: replicaCount) else {
            return nil
        }
        return timeout(in: settings, isCluster: isCluster)
    }

    /// The time after which a server that stops at all has stopped.
    package static func timeout(in settings: [String: Int32], isCluster: Bool) -> Int64? {
        if isCluster {
            // A peer is pinged after half the timeout, and has the whole timeout to respond.
            return settings["cluster-node-timeout"].map { Int64($0) * 3 / 2 + 1_000 }
        }
        // The lag counts whole seconds, and is checked once a second.
        return settings["min-replicas-max-lag"].flatMap { $0 > 0 ? (Int64($0) + 2) * 1_000 : nil }
    }

    /// Before Redis 6.2.7, scripts write regardless of `min-replicas-to-write`.
    package static func isEnforcedInScripts(version: String?) -> Bool {
        guard let numbers = version?.split(separator: ".").map({ Int($0) ?? 0 }) else { return false }
        return !numbers.lexicographicallyPrecedes([6, 2, 7])
    }
}
