// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import LockCore

/// The state machine through a failover from `a` to `b`, with a bound of 5 s and a quarantine of 11 s.
struct SuccessionTests {
    private static let old = GroupMember(
        "a",
        ["role": "master", "master_replid": "R", "master_replid2": "0"],
        replicas: ["b"]
    )

    private func harness() -> AdmissionHarness {
        var harness = AdmissionHarness { $0.failoverBoundMilliseconds = 5_000 }
        harness.inspect { facts, record in
            facts = Self.old.facts
            record?.runID = "a"
        }
        harness.finishWrite()
        return harness
    }

    private func connect(_ harness: inout AdmissionHarness, to server: GroupMember) {
        harness.facts[0] = server.facts
        harness.send(.disconnected(0))
        harness.send(.connected(0))
        harness.reply()
        harness.readClock(0)
    }

    private func failOver(_ harness: inout AdmissionHarness, oldPrimary: GroupMember?) {
        connect(&harness, to: GroupMember("b", GroupMember.primary, replicas: ["a"]))
        harness.finishWrite()
        #expect(harness.state == .quarantined(.promoted) && !harness.machine.countsExtension(of: 0))
        let now = harness.machine.environment.now
        let clock = ClockSample(sent: now, received: now, serverMicroseconds: harness.wall)
        for case .inspectPeer(let query) in harness.actions {
            harness.send(.peerInspected(query, oldPrimary?.facts, clock))
        }
        harness.finishWrite()
    }

    private func wait(_ harness: AdmissionHarness) -> Int64 {
        harness.machine.milliseconds(until: harness.machine.endOfWait(of: 0))
    }

    @Test(
        arguments: [(GroupMember("a"), 0), (GroupMember("a", GroupMember.fullSync), 11_000), (nil, 16_000)]
            as [(GroupMember?, Int64)]
    )
    func theEvidenceDecidesTheQuarantine(oldPrimary: GroupMember?, expected: Int64) {
        var harness = harness()
        failOver(&harness, oldPrimary: oldPrimary)
        #expect(wait(harness) == expected && harness.machine.countsExtension(of: 0) == (oldPrimary != nil))
    }

    @Test
    func aProofKeepsTheOldPrimarysQuarantine() {
        var harness = harness()
        harness.inspect { facts, _ in facts.evictedKeys = 1 }
        harness.finishWrite()
        harness.wait(4_000, heartbeat: false)
        failOver(&harness, oldPrimary: GroupMember("a", ["evicted_keys": "1"]))
        #expect(wait(harness) == 7_000)
    }

    @Test
    func aDetourToTheOldPrimaryKeepsTheProof() {
        var harness = harness()
        let oldRecord = harness.records[0]
        failOver(&harness, oldPrimary: GroupMember("a"))
        let newRecord = exchange(&harness.records[0], with: oldRecord)
        connect(&harness, to: Self.old)
        #expect(harness.state == .enrolling(.restarted))
        harness.records[0] = newRecord
        connect(&harness, to: GroupMember("b", GroupMember.primary, replicas: ["a"]))
        #expect(harness.state == .admitted)
    }

    @Test
    func aMissingReplicaIsForgottenOnlyAfterTheBound() {
        var harness = harness()
        harness.inspect { facts, _ in
            facts.replication = ReplicationStatus(info: Array("master_replid:R\nconnected_slaves:0".utf8))
        }
        harness.finishWrite()
        #expect(harness.records[0]?.group?.shortage?.onlineCount == 0)
        harness.wait(20_000)
        #expect(harness.writes.isEmpty && harness.records[0]?.group?.replicaCount == 1)
        harness.wait(20_000)
        #expect(harness.writes.last?.record.group?.replicaCount == 0)
    }

    /// Node 0 is a standalone server that has gained one replica.
    private func acknowledgingHarness() -> AdmissionHarness {
        var harness = AdmissionHarness()
        harness.inspect { facts, record in
            facts = Self.old.facts
            record?.runID = "a"
        }
        #expect(harness.state == .refreshing)
        harness.finishWrite()
        return harness
    }

    @Test
    func aFirstReplicaAcknowledgesVotesWithoutAQuarantine() {
        var harness = acknowledgingHarness()
        #expect(harness.state == .admitted && harness.machine.votes.acknowledged == [0])
        #expect(harness.records[0]?.id != RecordID(bits: 1))
        harness.inspect { facts, _ in
            facts =
                GroupMember(
                    "a",
                    Self.old.fields.filter { $0.key != "slave0" }.merging(["connected_slaves": "0"]) { $1 }
                ).facts
        }
        #expect(harness.state == .unacknowledged)
    }

    @Test(arguments: [(0, true), (1, false)])
    func aBoundOfZeroCoversOnlyTheReplicasOfItsTime(recordedCount: Int, isAcknowledged: Bool) {
        var harness = AdmissionHarness()
        harness.inspect { facts, record in
            facts = Self.old.facts
            record?.runID = "a"
            record?.failoverBoundMilliseconds = 0
            record?.group = ReplicaGroup(history: "R", replicaCount: recordedCount)
        }
        #expect(harness.writes.contains(where: \.record.acknowledgesVotes) == isAcknowledged)
    }

    @Test
    func aReplicaThatWasPromotedWithoutARecordNeedsAnOperator() {
        var harness = AdmissionHarness()
        harness.machine = AdmissionStateMachine(harness.machine.configuration)
        harness.records = [nil, nil, nil]
        connect(&harness, to: GroupMember("b", GroupMember.primary))
        #expect(harness.state == .refused(.promotedWithoutRecord))
    }

    @Test
    func aPromotedOnlyReplicaVotesAloneAfterTheQuarantine() {
        var harness = acknowledgingHarness()
        connect(&harness, to: GroupMember("b", GroupMember.primary))
        harness.finishWrite()
        #expect(wait(harness) == 11_000 && harness.machine.countsExtension(of: 0))
        #expect(!harness.actions.contains { if case .inspectPeer = $0 { true } else { false } })
        harness.wait(11_000)
        #expect(harness.state == .admitted)
        harness.inspect { facts, _ in facts = GroupMember("b", ["role": "master", "sync_full": "3"]).facts }
        #expect(harness.state == .unacknowledged)
    }

    @Test(arguments: ["failover-bound=4000", "failover-bound=4000 bound-source=derived history=R replicas=1"])
    func aBoundThatWasNotDeclaredNeedsAnUpdate(fields: String) throws {
        var harness = AdmissionHarness()
        let text = try #require(harness.records[0]?.text) + " " + fields
        harness.send(.inspectionWanted(0, discardsPending: false))
        harness.send(
            .inspected(0, NodeReport(facts: harness.facts[0], recordText: text, serverMicroseconds: harness.wall))
        )
        #expect(harness.state == .refused(.votesNotAcknowledged))
    }

    @Test
    func theFieldsSurviveTheTextAndOlderClientsSeeAnotherNode() throws {
        var record = try #require(harness().records[0])
        let group = ReplicaGroup(
            history: "R",
            address: "[::1]:1",
            replicaCount: 2,
            witnesses: .of("b", "c", mayEvict: true),
            shortage: .init(serverMicroseconds: 7, onlineCount: 1, syncs: .init(full: 2, partial: 0))
        )
        (record.group, record.votes) = (group, .acknowledged)
        record.predecessor = Predecessor(runID: "z", evictedKeys: 3, group: group, quarantine: .init(fork: 1, total: 2))
        #expect(NodeRecord(text: record.text) == record)
        #expect(record.text.contains(" node=(upgrade%20this%20client) "))
        #expect(NodeRecord(text: record.text + " witnesses=damaged")?.group?.witnesses == nil)
    }
}
