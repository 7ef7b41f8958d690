// SPDX-License-Identifier: Apache-2.0

import LeaderElection
import LocalRedis
import Redlock
import RedlockTesting
import Synchronization
import TestSupport
import Testing

/// Who leads next: the candidate that a request names, or the one with the highest priority.
@Suite(.tags(.load), .serialized)
struct HandoverTests {
    /// A turn lasts half a node timeout, which must cover the scheduling delays of a loaded machine.
    private func withLongTurns(
        priorities: [Int],
        _ body: ([LeaderElector], LocalRedisSet) async throws -> Void
    ) async throws {
        var configuration = ElectionConfiguration.quick
        configuration.leaseDuration = .seconds(10)
        configuration.renewDeadline = .seconds(7)
        try await withCandidates(
            priorities.count,
            configuration: configuration,
            locks: RedlockConfiguration(nodeTimeout: .seconds(1)),
            plan: { CandidatePlan(priority: priorities[$0]) },
            body
        )
    }

    /// Waits for a quorum only: a node that missed the leader's grant may have no queue.
    private func waitUntilQueued(_ count: Int, on redis: LocalRedisSet) async throws {
        try await eventually("\(count) candidates are queued") {
            var complete = 0
            for server in redis.servers where try await server.send("ZCARD", "redlock:queue:scheduler") == "\(count)" {
                complete += 1
            }
            return complete > redis.servers.count / 2
        }
    }

    @Test("The leader hands over to the named candidate, from wherever it is asked, and no other leads in between")
    func handsOverToTheNamedCandidate() async throws {
        try await withLongTurns(priorities: Array(repeating: 0, count: 6)) { electors, redis in
            let book = TermBook()
            try await withThrowingTaskGroup(of: Void.self) { group in
                campaign(Array(electors.prefix(5)), noting: book, in: &group)
                try await eventually("all candidates campaign") { try await electors[5].candidates().count == 5 }
                try await eventually { book.terms.count == 1 }
                // The request goes through the leader itself, another candidate, and an elector that does not campaign.
                for (round, asked) in [nil, 0, 5, nil, 1, 5].enumerated() {
                    let leader = try #require(book.terms.last).identity
                    let successor = try #require(
                        electors.prefix(5).first { $0.candidate.identity != leader && $0.isFollowing }
                    )
                    try await waitUntilQueued(4, on: redis)
                    let own = try #require(electors.first { $0.candidate.identity == leader })
                    let elector = asked.map { electors[$0] } ?? own
                    try await elector.handOver(to: successor.candidate.identity)
                    try await eventually("the next term begins") { book.terms.count >= round + 2 }
                    try #require(book.terms.count == round + 2, "another led in between: \(book.terms.map(\.identity))")
                    #expect(book.terms.last?.identity == successor.candidate.identity)
                }
                let history = try await electors[5].history()
                #expect(history.count == 7)
                #expect(history.dropLast().allSatisfy { $0.ending?.hasPrefix("handed over to candidate") == true })
                for (former, next) in zip(history, history.dropFirst()) {
                    #expect(former.ending == "handed over to \(next.leader.identity)")
                }
                group.cancelAll()
            }
            #expect(book.mostAtATime == 1)
        }
    }

    @Test
    func requestAwaitsRepliesThatExceedTheNodeTimeout() async throws {
        try await withCandidates(2) { electors, redis in
            try await withProxies(of: redis) { proxies in
                let urls = zip(proxies, redis.servers).map { "redis://127.0.0.1:\($0.port)#127.0.0.1:\($1.port)" }
                let client = try RedlockClient(nodes: urls)
                let observer = try LeaderElector(client, name: "scheduler", identity: "observer")
                try await withThrowingTaskGroup(of: Void.self) { group in
                    campaign(electors, noting: TermBook(), in: &group)
                    try await eventually { try await observer.candidates().count == 2 }
                    try await eventually { electors.contains(where: \.isLeading) }
                    let successor = try #require(electors.first { !$0.isLeading })
                    for proxy in proxies { await proxy.set(.delay(.milliseconds(400)), direction: .toClient) }
                    try await observer.handOver(to: successor.candidate.identity)
                    try await eventually { successor.isLeading }
                    group.cancelAll()
                }
                await client.shutdown()
            }
        }
    }

    @Test
    func refusesASecondRequest() async throws {
        try await withCandidates(2) { electors, redis in
            let client = try RedlockClient(nodes: redis.urls)
            try await withThrowingTaskGroup(of: Void.self) { group in
                campaign(electors, noting: TermBook(), in: &group)
                try await eventually { try await electors[0].candidates().count == 2 }
                try await eventually { electors.contains(where: \.isLeading) }
                let follower = try #require(electors.first { !$0.isLeading })
                try await client.withLock("scheduler/handover") { _ in
                    let error = await #expect(throws: ElectionError.self) {
                        try await follower.handOver(to: follower.candidate.identity)
                    }
                    #expect(error?.code == .handoverFailed)
                    #expect(error?.description.contains("to hand over already") == true)
                }
                group.cancelAll()
            }
            await client.shutdown()
        }
    }

    @Test
    func refusesASuccessorThatDoesNotCampaign() async throws {
        try await withCandidates(2) { electors, _ in
            try await electors[0].withLeadership { term in
                let error = await #expect(throws: ElectionError.self) {
                    try await electors[0].handOver(to: "candidate 1")
                }
                #expect(error?.code == .noSuchCandidate)
                #expect(term.isValid)
                // To itself there is nothing to do.
                try await electors[0].handOver(to: "candidate 0")
                #expect(term.isValid)
            }
        }
    }

    @Test
    func aLeaderThatTakesItsTimeIsTold() async throws {
        try await withCandidates(3) { electors, _ in
            let mayEnd = AtomicFlag()
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    try await electors[0].run { _ in
                        // Ignores that it is cancelled.
                        while !mayEnd.isSet {
                            await sleepEvenIfCancelled(for: .milliseconds(5))
                        }
                    }
                }
                try await eventually { electors[0].isLeading }
                group.addTask { try await electors[1].run { _ in try await Task.sleep(for: .seconds(60)) } }
                try await eventually { try await electors[2].candidates().count == 2 }
                let error = await #expect(throws: ElectionError.self) {
                    try await electors[2].handOver(to: "candidate 1", within: .milliseconds(300))
                }
                #expect(error?.code == .handoverFailed)
                // No other candidate leads before the body has returned.
                #expect(electors[0].isLeading)
                mayEnd.set()
                try await eventually { electors[1].isLeading }
                group.cancelAll()
            }
        }
    }

    @Test(
        "The candidate with the highest priority leads next, whenever it came (control: of equal ones, the first)"
    )
    func theFittestLeadsNext() async throws {
        for priorities in [[0, -5, 3, 7, 3], [0, 0, 0, 0, 0]] {
            try await withLongTurns(priorities: priorities) { electors, redis in
                let book = TermBook()
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for (index, elector) in electors.enumerated() {
                        campaign([elector], noting: book, in: &group)
                        try await eventually { index == 0 ? elector.isLeading : elector.isFollowing }
                        try await waitUntilQueued(index, on: redis)
                    }
                    let all = try await electors[0].candidates()
                    #expect(all.map(\.priority) == priorities.sorted(by: >))
                    electors[0].resign()
                    let expected = priorities[3] == 7 ? "candidate 3" : "candidate 1"
                    try await eventually("the next leader") { book.terms.count == 2 }
                    #expect(book.terms.last?.identity == expected)
                    group.cancelAll()
                }
            }
        }
    }
}
