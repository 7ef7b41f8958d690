// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import LockCore

/// The INFO of a server in a group whose first primary, `a`, had the history R up to offset 100.
struct GroupMember: Sendable {
    var run: String
    var fields = [
        "role": "slave", "master_link_status": "up", "master_replid": "S", "master_replid2": "R",
        "second_repl_offset": "101", "repl_backlog_first_byte_offset": "1", "repl_backlog_size": "1000",
        "repl_backlog_histlen": "100", "master_repl_offset": "120", "sync_full": "2", "sync_partial_ok": "0",
        "evicted_keys": "0",
    ]
    var address: String
    var lead: ClosedRange<Int64>? = 0...0

    init(_ run: String, _ changes: [String: String] = [:], at address: String? = nil, replicas: [String] = []) {
        (self.run, self.address) = (run, "\(address ?? run):1")
        fields["connected_slaves"] = "\(replicas.count)"
        fields.merge(changes) { $1 }
        for (index, host) in replicas.enumerated() {
            fields["slave\(index)"] =
                "ip=\(host),port=1,state=online,offset=\(fields["master_repl_offset"] ?? ""),lag=0"
        }
    }

    static let primary = ["role": "master"]
    static let fullSync = ["master_replid2": "0", "second_repl_offset": "-1", "repl_backlog_first_byte_offset": "110"]

    var info: [UInt8] { Array(fields.sorted { $0.key < $1.key }.map { "\($0):\($1)\r\n" }.joined().utf8) }

    var facts: ServerFacts {
        var facts = ServerFacts()
        (facts.runID, facts.isMaster, facts.hasReplicas, facts.memoryLimitBytes) = (
            run, fields["role"] == "master", true, 0
        )
        facts.formerReplicationID = fields["master_replid2"] == "0" ? nil : fields["master_replid2"]
        (facts.evictedKeys, facts.replication) = (
            fields["evicted_keys"].flatMap { Int64($0) }, ReplicationStatus(info: info)
        )
        return facts
    }

    var peer: Peer { Peer(address: address, facts: facts, clockLead: lead) }
}

extension WitnessList {
    static func of(_ runs: String..., mayEvict: Bool = false) -> WitnessList {
        WitnessList(
            members: runs.map { Member(address: "\($0):1", runID: $0, clockErrorMicroseconds: 1, isCounted: true) },
            syncs: ReplicationStatus.SyncCounts(full: 2, partial: 0),
            offset: 50,
            mayEvict: mayEvict
        )
    }
}

extension ReplicaGroup {
    static func of(_ list: WitnessList, count: Int = 2) -> ReplicaGroup {
        ReplicaGroup(history: "S", replicaCount: count, witnesses: list)
    }
}

struct FailoverEvidenceTests {
    private func evidence(_ peers: [GroupMember], successor: [String: String] = [:], witnesses: WitnessList? = nil)
        -> Predecessor.Evidence?
    {
        let group = ReplicaGroup(history: "R", replicaCount: 2, witnesses: witnesses)
        return Predecessor(runID: "a", evictedKeys: 0, group: group, quarantine: QuarantineLength()).evidence(
            successor: GroupMember("b", GroupMember.primary.merging(successor) { $1 }).facts,
            peers: peers.map(\.peer),
            areVotesAcknowledged: witnesses != nil
        )
    }

    @Test
    func aSwitchoverIsCompleteOnlyIfEveryConditionHolds() {
        let (a, c) = (GroupMember("a"), GroupMember("c"))
        #expect(evidence([a, c]) == .complete(clockError: 0))
        let losses = [
            GroupMember.fullSync, ["second_repl_offset": "90"], ["repl_backlog_first_byte_offset": "101"],
            ["evicted_keys": "1"], ["slave_read_only": "0"],
        ]
        for loss in losses { #expect(evidence([GroupMember("a", loss), c]) == .fenced, "\(loss)") }
        #expect(evidence([a, c], successor: ["evicted_keys": "1"]) == .fenced)
        #expect(evidence([a, GroupMember("c", GroupMember.fullSync)]) == .fenced)
        for doubt in [GroupMember.primary, ["master_link_status": "down"], ["master_replid": "R"]] {
            #expect(evidence([GroupMember("a", doubt), c]) == nil, "\(doubt)")
        }
        #expect(evidence([GroupMember("restarted", at: "a"), c]) == nil)
        #expect(evidence([a, GroupMember("a", at: "alias")]) == nil)
    }

    @Test
    func aCrashIsCompleteOnlyWithEveryWitness() {
        let list = WitnessList.of("b", "c")
        #expect(evidence([GroupMember("c")], witnesses: list) == .complete(clockError: 1_000))
        #expect(evidence([GroupMember("c")]) == nil)
        #expect(evidence([], witnesses: .of("b")) == nil)
        #expect(evidence([GroupMember("c")], witnesses: .of("b", "c", mayEvict: true)) == nil)
        let others = [
            GroupMember("c", GroupMember.fullSync), GroupMember("restarted", at: "c"),
            GroupMember("c", ["repl_backlog_first_byte_offset": "60"]),
        ]
        for other in others { #expect(evidence([other], witnesses: list) == nil) }
        var unsynchronized = GroupMember("c")
        unsynchronized.lead = nil
        #expect(evidence([unsynchronized], witnesses: list) == .complete(clockError: nil))
    }

    @Test(arguments: [(2, 0), (3, 101), (12, 1_001)] as [(Int64, Int64)])
    func aClockErrorCostsTheTTLWhoseDriftCoversIt(milliseconds: Int64, wait: Int64) {
        for drift in [ClockDrift.standard, .strict] {
            #expect(drift.millisecondsToOutlast(clockError: milliseconds * 1_000_000) == wait)
        }
    }

    /// The counted members in capitals, or how the revision failed.
    private func revise(
        full: Int = 2,
        partial: Int = 0,
        _ replicas: GroupMember...,
        silent: [String] = [],
        hasDualChannel: Bool = false
    ) -> String {
        let primary = GroupMember(
            "a",
            ["role": "master", "sync_full": "\(full)", "sync_partial_ok": "\(partial)"],
            replicas: replicas.map { String($0.address.dropLast(2)) } + silent
        )
        var facts = primary.facts
        facts.hasDualChannel = hasDualChannel
        switch WitnessList.revision(of: .of(.of("b", "c")), primary: facts, peers: replicas.map(\.peer)) {
        case .continuous(let list):
            return list.members.map { $0.isCounted ? ($0.runID ?? "?").uppercased() : $0.runID ?? "-" }.joined()
        case .broken: return "broken"
        case .unavailable: return "unavailable"
        }
    }

    @Test
    func aListContinuesWhileOneWitnessHasNeverLeft() {
        let (b, c, restarted) = (GroupMember("b"), GroupMember("c"), GroupMember("n", at: "c"))
        let trimmed = GroupMember("b", ["repl_backlog_first_byte_offset": "110", "repl_backlog_histlen": "1000"])
        #expect(revise(b, c) == "BC")
        #expect(revise(b, silent: ["c"]) == "BC")
        #expect(revise(b) == "B")
        #expect(revise(partial: 2, b, c) == "BC")
        #expect(revise(full: 3, trimmed, restarted) == "Bn")
        #expect(revise(full: 3, trimmed, GroupMember("c", GroupMember.fullSync)) == "Bc")
        #expect(revise(full: 9, b, restarted) == "Bn")
        #expect(revise(full: 4, trimmed, restarted) == "broken")
        #expect(revise(full: 3, partial: 1, trimmed, restarted) == "broken")
        #expect(revise(full: 4, GroupMember("b", GroupMember.fullSync), restarted) == "broken")
        #expect(revise(full: 3, partial: 1, trimmed, restarted, hasDualChannel: true) == "Bn")
        #expect(revise(full: 3, restarted, silent: ["b"]) == "?n")
        #expect(revise(full: 3, silent: ["b", "c"]) == "??")
        #expect(revise(full: 3, silent: ["b", "d"]) == "?-")
        #expect(revise(full: 4, silent: ["b", "c"]) == "broken")
        #expect(revise(full: 0, silent: ["b", "c"]) == "broken")
        #expect(revise() == "unavailable")
    }

    /// Otherwise the full synchronization of a backup could not be told from that of a witness.
    @Test(arguments: [(120, 50), (9_000, 9_000)])
    func aListIsRenewedBeforeTheBacklogsPassItsOffset(offset: Int64, recorded: Int64) {
        let primary = GroupMember("a", ["role": "master", "master_repl_offset": "\(offset)"], replicas: ["b"])
        let revision = WitnessList.revision(of: .of(.of("b")), primary: primary.facts, peers: [GroupMember("b").peer])
        #expect(revision.list?.offset == recorded)
    }

    @Test
    func aVoteNeedsTheOffsetOfACountedWitness() throws {
        func primary(_ changes: [String: String] = [:], _ replicas: String...) -> GroupMember {
            GroupMember("a", changes.merging(GroupMember.primary) { $1 }, replicas: replicas)
        }
        let check = try #require(
            AcknowledgementCheck(of: .of(.of("b")), quorum: 1, primary: primary([:], "b", "x").facts)
        )
        #expect(check.commands(key: "k", timeoutMilliseconds: 9).contains(["WAIT", "2", "9"]))
        func verdict(_ after: GroupMember) -> AcknowledgementCheck.Verdict {
            check.verdict(before: primary().info, after: after.info)
        }
        #expect(verdict(primary([:], "b")) == .acknowledged)
        #expect(verdict(primary(["master_repl_offset": "119"], "b")) == .missing)
        #expect(verdict(primary([:], "x")) == .missing)
        #expect(verdict(primary(["sync_partial_ok": "1"], "b")) == .replicasChanged)
        #expect(verdict(primary(["master_replid": "T"], "b")) == .replicasChanged)
    }
}
