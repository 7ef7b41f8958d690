// SPDX-License-Identifier: Apache-2.0

import LockCore
import RedisTransport

/// The primary of a replicated node and its replicas, as `init` and `doctor` find them.
struct GroupInspection: Sendable {
    struct Replica: Sendable {
        let address: String
        let peer: Result<Peer, NodeFailure>
        /// Empty without `CONFIG GET`.
        let settings: [String: Int32]
        /// The commands of the inspection that it refuses, and the primary does not: ACLs are not replicated.
        var refusedCommands: Set<String> = []

        var facts: ServerFacts? { try? peer.get().facts }
    }

    /// Whether the settings of every server stop it as a replaced primary.
    enum Enforcement: Equatable, Sendable {
        case bound(milliseconds: Int64)
        case gap(String)
    }

    let facts: ServerFacts
    /// Where the primary was found; nil behind a plain URL.
    let address: String?
    let topology: RedisEndpoint.Topology
    let settings: [String: Int32]
    let replicas: [Replica]
    /// With those that are disconnected.
    let replicaCount: Int
    /// Whether the Sentinels or the cluster may know replicas that this client cannot see.
    let isCountUnknown: Bool
    /// How many must follow a successor for a proof.
    let recordedCount: Int
    /// Nil without Sentinels.
    let sentinels: SentinelMonitoring?
    /// Two addresses of the URL that belong to different clusters.
    let conflictingSeeds: (String, String)?
    let mayWait: Bool

    /// After how long the Sentinels or the cluster consider the primary down.
    var detectionMilliseconds: Int64? {
        topology == .cluster ? settings["cluster-node-timeout"].map { Int64($0) } : sentinels?.detectionMilliseconds
    }

    /// A server outside this group that some of the Sentinels name as the primary.
    var foreignPrimary: String? {
        guard let named = sentinels?.primaries, named.count > 1 else { return nil }
        return named.filter { address, runID in
            runID != facts.runID && address != self.address
                && !replicas.contains { $0.address == address || $0.facts?.runID == runID }
        }.keys.min()?.printable()
    }

    func replica(refusing command: String) -> String? {
        replicas.first { $0.refusedCommands.contains(command) }?.address.printable()
    }

    /// The longest bound in the settings that could be read.
    var longestBound: Int64? { ([settings] + replicas.map(\.settings)).compactMap(bound(of:)).max() }

    /// How many replicas a successor has while the primary is down; chained ones do not count for `min-replicas-to-write`.
    var replicasOfSuccessor: Int { facts.replication.replicas.count - 1 }

    var peers: [Peer] { replicas.compactMap { try? $0.peer.get() } }

    /// The replicas that could acknowledge votes.
    var witnessCount: Int { peers.online(at: facts).count { $0.follows(facts) } }

    var enforcement: Enforcement {
        // The bound of a cluster does not depend on the number of replicas.
        guard !isCountUnknown || topology == .cluster else { return .gap("a Sentinel refuses to list the replicas") }
        for replica in [nil] + replicas.map(Optional.some) {
            let name: String = replica.map { "the replica \($0.address)" } ?? "the primary"
            let settings: [String: Int32] = replica?.settings ?? settings
            guard !settings.isEmpty else { return .gap("the settings of \(name) cannot be read") }
            guard bound(of: settings) != nil else {
                let needed: Int = FailoverBound.replicasNeeded(of: replicaCount)
                return .gap("\(name) lacks min-replicas-to-write \(needed) with a min-replicas-max-lag")
            }
            let version: String? = replica.map { try? $0.peer.get().facts.version } ?? facts.version
            guard topology == .cluster || FailoverBound.isEnforcedInScripts(version: version) else {
                return .gap("\(name) is older than Redis 6.2.7, and ignores min-replicas-to-write in scripts")
            }
        }
        return uninspected.map(Enforcement.gap) ?? .bound(milliseconds: longestBound ?? 0)
    }

    /// The bound that `init` records.
    ///
    /// Under Sentinel, a bound that is not enforced would only switch off the check of the Sentinels.
    var boundToRecord: Int64? {
        if case .bound(let milliseconds) = enforcement { return milliseconds }
        guard case .sentinel = topology else { return bound(of: settings) }
        return bound(of: settings).flatMap { $0 > FailoverBound.assumedMilliseconds ? $0 : nil }
    }

    /// Why votes cannot be acknowledged; nil if they can.
    var obstacleToAcknowledgements: String? {
        if !mayWait || replica(refusing: "WAIT") != nil {
            return "acknowledged votes need WAIT on every server (ACL: +wait)"
        }
        guard witnessCount < 2 else { return nil }
        return "acknowledged votes need two replicas that are online and reachable, and it has \(witnessCount)"
            + (unreachable.map { "; \($0)" } ?? "")
    }

    /// Why the settings and the clock of a replica that could be promoted are unknown.
    var uninspected: String? {
        replicaCount > replicas.count
            ? "a replica is disconnected (\(replicaCount - replicas.count) of \(replicaCount))" : unreachable
    }

    /// The first replica that did not respond, and why.
    var unreachable: String? {
        replicas.lazy.compactMap { replica in
            guard case .failure(let failure) = replica.peer else { return nil }
            return "the replica \(replica.address) cannot be queried (\(failure.message))".printable()
        }.first
    }

    private func bound(of settings: [String: Int32]) -> Int64? {
        FailoverBound.derived(from: settings, replicaCount: replicaCount, isCluster: topology == .cluster)
    }
}

extension SentinelMonitoring {
    /// How many replicas the Sentinels know that are not connected; just after a failover, they also list the primary.
    func missingCount(
        connected: [GroupInspection.Replica],
        direct: ArraySlice<GroupInspection.Replica>,
        primary: ServerFacts
    ) -> Int? {
        guard let replicas else { return nil }
        func isSame(_ replica: GroupInspection.Replica, _ listed: (key: String, value: String)) -> Bool {
            replica.address == listed.key || replica.facts?.runID == listed.value
        }
        let absent: Int = replicas.count { listed in
            listed.value != primary.runID && !connected.contains { isSame($0, listed) }
        }
        return absent + max(0, unlistedCount - direct.count { replica in !replicas.contains { isSame(replica, $0) } })
    }
}
