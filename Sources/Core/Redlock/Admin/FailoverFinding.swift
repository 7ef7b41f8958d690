// SPDX-License-Identifier: Apache-2.0

import LockCore
import RedisTransport

/// What is guaranteed when the primary of a replicated node is replaced, and which setting is missing.
struct FailoverFinding: Sendable {
    private typealias Assessment = (verdict: Diagnosis.Verdict, reason: String, remedy: String?)

    private static let declare: String = "`redlock init --update --failover-bound D`"
    private static let acknowledge: String = "`redlock init --update --acknowledged-votes`"
    private static let standaloneRemedy: String = "if it can fail over, declare a bound with \(declare)"

    let group: GroupInspection
    let isAcknowledged: Bool
    /// The bound that clients apply, in milliseconds.
    let bound: Int64?
    /// Nil for a record of a client up to 0.3.0.
    let source: FailoverBound.Source?
    let maximumTTLMilliseconds: Int64

    /// Whether a restart is treated as a failover, however durable the server is.
    var replacesDurability: Bool { bound != nil || group.topology != .direct }

    var finding: Diagnosis.Finding {
        let (verdict, reason, remedy) = clockProblem ?? memberProblem ?? assessment
        let addresses: [String] = group.replicas.map(\.address)
        let replicas: String =
            addresses.isEmpty ? "no replica is visible" : "replicas: \(addresses.joined(separator: ", ").printable())"
        return Diagnosis.Finding(
            assumption: .independentMaster,
            verdict: verdict,
            reason: ([replicas, reason] + (verdict == .fail ? [] : pauses)).joined(separator: "; "),
            remedy: remedy
        )
    }

    private var assessment: Assessment {
        // A declared bound is the operator's word for replicas that a provider hides.
        if let gap = group.uninspected, isAcknowledged || bound != nil && !isDeclared {
            return (.fail, "\(gap), and a replica that cannot be inspected can still be promoted", reconnection)
        }
        guard isAcknowledged else { return assessmentOfBound }
        guard group.witnessCount > 0 else {
            return (.unknown, "votes count only when a replica has them, and none is online", nil)
        }
        guard group.replicaCount > 2 || group.isCountUnknown else {
            return (.pass, "votes count only when a replica has them, so no failover bound is needed", nil)
        }
        let (verdict, reason, remedy) = assessmentOfBound
        let condition: String = group.replicaCount > 2 ? "with" : "if it has"
        return (
            verdict,
            "votes are acknowledged, but \(condition) over two replicas, two primaries can each have one; \(reason)",
            remedy
        )
    }

    private var assessmentOfBound: Assessment {
        guard let bound else { return assessmentWithoutBound }
        guard group.facts.runID != nil || group.facts.replication.history != nil else {
            return (
                .fail, "it shows neither run_id nor master_replid, so a failover can go undetected",
                "allow INFO, or use another endpoint"
            )
        }
        let time: String = Self.text(bound)
        if let enforced = group.longestBound, enforced > bound {
            return (
                .fail,
                "its settings leave an old primary writable for \(Self.text(enforced)), but the failover bound is \(time)",
                isDeclared ? "raise it with \(Self.declare)" : "run `redlock init --update`"
            )
        }
        switch group.enforcement {
        case .bound where group.isCountUnknown:
            return (
                .unknown,
                "its connected servers stay within the \(isDeclared ? "declared" : "derived") failover bound of \(time), but disconnected replicas cannot be listed",
                enforcementRemedy
            )
        case .bound:
            return (
                .pass,
                "the failover bound of \(time) is \(isDeclared ? "declared, and enforced by" : "derived from") the settings of its servers"
                    + (isAcknowledged ? "" : "; it does not cover a frozen primary"), recommendation
            )
        case .gap(let gap) where isDeclared:
            return (
                .unknown,
                "locks and tokens are safe if an old primary stops accepting writes within \(time), as declared; \(gap)",
                recommendation ?? enforcementRemedy.map { "to enforce it, \($0)" }
            )
        case .gap where isStandalone:
            return (
                .unknown,
                "it keeps a failover bound of \(time), which was derived for another node or for former replicas",
                Self.standaloneRemedy
            )
        case .gap(let gap):
            return (
                .fail,
                "the derived failover bound of \(time) does not hold, so a failover can give two holders: \(gap)",
                alternatives(enforcementRemedy)
            )
        }
    }

    private var isStandalone: Bool {
        group.topology == .direct && group.replicaCount == 0 && group.facts.formerReplicationID == nil
    }

    private var assessmentWithoutBound: Assessment {
        if isStandalone { return (.unknown, "it recently had a replica or a backup", Self.standaloneRemedy) }
        let reason: String =
            group.topology == .direct
            ? "no failover bound is known, so a failover can give two holders"
            : "the failover bound of \(Self.text(FailoverBound.assumedMilliseconds)) is only assumed, so an old primary that stays writable for longer can give two holders"
        guard case .gap(let gap) = group.enforcement else {
            return (.fail, reason, "run `redlock init --update` to record the bound of its settings")
        }
        return (
            .fail, "\(reason): \(gap)", alternatives(enforcementRemedy.map { "\($0), and run `redlock init --update`" })
        )
    }

    /// A record that does not say is taken for derived if the timeout in the settings still explains it.
    private var isDeclared: Bool {
        source.map { $0 == .declared }
            ?? (bound != FailoverBound.timeout(in: group.settings, isCluster: group.topology == .cluster))
    }

    private var recommendation: String? {
        guard !isAcknowledged, group.topology != .direct, group.witnessCount >= 2 else { return nil }
        return "run \(Self.acknowledge) to stop frozen primaries and keep leases through crashes"
            + (group.mayWait ? "" : " (ACL: +wait)")
    }

    private var enforcementRemedy: String? {
        if group.settings.isEmpty || group.replicas.contains(where: \.settings.isEmpty) {
            return "let this client run CONFIG GET on all its servers"
        }
        guard group.uninspected == nil else { return reconnection }
        guard !group.isCountUnknown else {
            return
                "let this client list them on every server or Sentinel (ACL: \(group.topology == .cluster ? "+cluster|nodes" : "+sentinel|master +sentinel|replicas"))"
        }
        guard group.topology != .cluster else { return nil }
        // A new primary has one replica fewer.
        guard group.replicaCount > 1 else {
            return
                "run two replicas (with only one, min-replicas-to-write blocks the new primary), and then require one"
        }
        guard FailoverBound.replicasNeeded(of: group.replicaCount) <= group.replicasOfSuccessor else {
            return reconnection
        }
        return
            "set min-replicas-to-write \(FailoverBound.replicasNeeded(of: group.replicaCount)) and min-replicas-max-lag on all its servers, with Redis 6.2.7 or later"
    }

    private var reconnection: String {
        guard group.unreachable == nil else { return "let this client reach all replicas, with the same credentials" }
        let forget: String =
            group.sentinels != nil
            ? "SENTINEL RESET on each Sentinel"
            : group.topology == .cluster ? "CLUSTER FORGET" : "`redlock init --update`"
        return "connect every replica directly to the primary (run \(forget) if some are retired)"
    }

    private func alternatives(_ remedy: String?) -> String {
        let acknowledged: String? = group.replicaCount > 2 ? nil : recommendation
        return [acknowledged, remedy, "declare the provider's bound with \(Self.declare)"].compactMap(\.self).joined(
            separator: "; or "
        )
    }

    private var memberProblem: Assessment? {
        if let (seed, other) = group.conflictingSeeds {
            return (
                .fail,
                "\(seed.printable()) belongs to another cluster than \(other.printable()), which can give two holders",
                "list the servers of one cluster in the URL"
            )
        }
        if let other = group.foreignPrimary {
            return (
                .fail, "some Sentinels name \(other) as the primary, which can give two holders",
                "unless a failover is in progress, correct their SENTINEL MONITOR"
            )
        }
        for command in ["EVAL"] + (isAcknowledged ? ["WAIT"] : []) {
            guard let replica = group.replica(refusing: command) else { continue }
            return (
                .fail, "the replica \(replica) denies \(command), and would grant nothing as the primary",
                "give every server the same ACL and commands"
            )
        }
        return nil
    }

    /// The same limit as between nodes: tokens restart from the clock of a new primary.
    private var clockProblem: Assessment? {
        guard let peer = group.peers.first(where: { $0.certainClockError / 1_000_000 > maximumTTLMilliseconds / 4 })
        else { return nil }
        return (
            .fail, "\(clockText(peer)), so a failover can lower the fencing tokens or expire locks early",
            "synchronize the clocks"
        )
    }

    /// What makes a failover cost more than it must.
    private var pauses: [String] {
        var notes: [String] = []
        let quarantine: String = "so a switchover costs a quarantine"
        let loss: String = "so a switchover ends the leases"
        if let unreachable = group.unreachable { notes.append("\(unreachable), \(loss)") }
        if group.recordedCount > group.replicas.count {
            notes.append(
                "\(group.replicas.count) of its \(group.recordedCount) recorded replicas are connected, \(loss)"
            )
        }
        if group.peers.contains(where: \.facts.replication.isWritableReplica) {
            notes.append("replica-read-only is off, \(quarantine)")
        }
        if group.topology == .cluster, group.replicaCount > 1, group.settings["cluster-allow-replica-migration"] == 1 {
            notes.append(
                "cluster-allow-replica-migration is on, and a switchover ends the leases if a replica has just moved"
            )
        }
        for peer in group.peers {
            if peer.facts.evictedKeys ?? 0 > 0 {
                notes.append("the replica \(peer.address.printable()) has evicted keys, \(quarantine)")
            }
            let wait: Int64 = ClockDrift.standard.millisecondsToOutlast(clockError: peer.certainClockError) ?? 0
            if wait > 1_000 { notes.append("\(clockText(peer)), which delays grants after a failover") }
        }
        if group.replicaCount == 1, isAcknowledged || group.settings["min-replicas-to-write"] ?? 0 > 0 {
            notes.append("with only one replica, no lock is granted while either server is down")
        } else if let required = group.settings["min-replicas-to-write"], required > max(0, group.replicasOfSuccessor) {
            notes.append("after a crash, too few replicas remain for min-replicas-to-write \(required)")
        }
        guard isAcknowledged else { return notes }
        if group.facts.mayEvict { return notes + ["with an eviction policy, a crash costs a quarantine"] }
        guard let detection = group.detectionMilliseconds else { return notes }
        // The promotion takes up to two more seconds, and `redlock run` survives an outage of half its TTL less two.
        let setting: String = group.topology == .cluster ? "cluster-node-timeout" : "down-after-milliseconds"
        let ttl: Int64 = (group.topology == .cluster ? 3 : 2) * detection + 8_000
        return notes + [
            "with \(setting) \(detection), a lease needs a TTL of about \(Self.text(ttl)) to survive a crash"
                + (ttl > maximumTTLMilliseconds ? ", which exceeds the maximum TTL; lower that setting" : "")
        ]
    }

    private func clockText(_ peer: Peer) -> String {
        "the clock of the replica \(peer.address.printable()) differs by \(peer.certainClockError / 1_000_000) ms"
    }

    private static func text(_ milliseconds: Int64) -> String { "\(Double(milliseconds) / 1_000) s" }
}
