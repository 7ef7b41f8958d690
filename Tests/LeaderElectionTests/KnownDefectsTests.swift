// SPDX-License-Identifier: Apache-2.0

import Foundation
import LeaderElection
import LocalRedis
import Redlock
import RedlockTesting
import Synchronization
import TestSupport
import Testing

/// Defects that other implementations of leader election had, each of which must not be here.
@Suite(.serialized)
struct KnownDefectsTests {
    /// kubernetes/kubernetes 23731: the lease was lost, the stop callback never ran, and the node went on as leader.
    @Test("A leader that loses its term is told, once, and does not take itself for the leader any more")
    func lossIsTold() async throws {
        try await withCandidates(1) { electors, redis in
            var events = electors[0].events.makeAsyncIterator()
            let wasCancelled = AtomicFlag()
            await #expect(throws: RedlockError.self) {
                try await electors[0].withLeadership { _ in
                    for server in redis.servers.prefix(3) { try await server.pause() }
                    do { try await Task.sleep(for: .seconds(60)) } catch { wasCancelled.set() }
                }
            }
            #expect(wasCancelled.isSet)
            #expect(!electors[0].isLeading && !electors[0].isHealthy)
            for server in redis.servers.prefix(3) { try await server.resume() }
            var endings: [String] = []
            while endings.isEmpty, let event = await events.next() {
                if case .ended(_, let reason) = event { endings.append(reason) }
            }
            #expect(endings == ["lost"])
        }
    }

    /// cilium/cilium 42920: what ran after the end outlived the time that was left for it, and two led.
    @Test("While the nodes are reachable, no candidate leads before the former leader has returned, however late")
    func noCandidateLeadsBesideAStoppingLeader() async throws {
        try await withCandidates(2) { electors, _ in
            let book = TermBook()
            try await withThrowingTaskGroup(of: Void.self) { group in
                let isOver = AtomicFlag()
                group.addTask {
                    try? await electors[0].withLeadership { term in
                        book.begin(term)
                        defer { book.end() }
                        electors[0].resign()
                        // Longer than the lease duration, and deaf to the cancellation.
                        let end = ContinuousClock.now + .seconds(4)
                        while ContinuousClock.now < end {
                            await sleepEvenIfCancelled(for: .milliseconds(20))
                        }
                        isOver.set()
                    }
                }
                try await eventually { book.terms.count == 1 }
                group.addTask {
                    try await electors[1].withLeadership { term in
                        book.begin(term)
                        defer { book.end() }
                        #expect(isOver.isSet)
                    }
                }
                try await group.waitForAll()
            }
            #expect(book.terms.count == 2)
            #expect(book.mostAtATime == 1)
        }
    }

    /// etcd-io/etcd 22387: a candidate whose own lease had ended waited for ever, or "won" without a key.
    @Test("A candidate of which the nodes know nothing any more still leads when it is its turn, and then they show it")
    func candidatesSurviveWhatNodesForget() async throws {
        try await withCandidates(2) { electors, redis in
            let book = TermBook()
            try await withThrowingTaskGroup(of: Void.self) { group in
                leadOnce(electors[0], noting: book, in: &group)
                try await eventually { electors[0].isLeading }
                campaign([electors[1]], noting: book, in: &group)
                try await eventually { try await electors[0].candidates().count == 2 }
                // Queues, shares and subscriptions are gone; the lock of the leader stays.
                for server in redis.servers {
                    for key in ["queue:scheduler", "readers:scheduler/candidate/candidate 1"] {
                        try await server.send("DEL", "redlock:" + key)
                    }
                    try await server.send("CLIENT", "KILL", "TYPE", "pubsub")
                }
                electors[0].resign()
                try await eventually("the other leads") { book.terms.last?.identity == "candidate 1" }
                #expect(try await electors[0].currentLeader()?.candidate.identity == "candidate 1")
                campaign([electors[0]], noting: book, in: &group)
                try await eventually("it is seen again") { try await electors[0].candidates().count == 2 }
                group.cancelAll()
            }
            #expect(book.mostAtATime == 1)
        }
    }

    /// apache/curator 1211, 1137, 1169: after a reconnection, two took themselves for the leader.
    @Test(
        "A leader that was cut off and comes back finds another in its place, and leads again only when that one ends"
    )
    func reconnectionMakesNoSecondLeader() async throws {
        try await withLocalRedis(nodes: 3) { redis in
            try await RedlockClient.enrolNewSet(nodes: redis.urls)
            try await withProxies(of: redis) { proxies in
                let names = redis.servers.map { "127.0.0.1:\($0.port)" }
                let throughProxies = zip(proxies, names).map { "redis://127.0.0.1:\($0.port)#\($1)" }
                let clients = [try RedlockClient(nodes: throughProxies), try RedlockClient(nodes: redis.urls)]
                let electors = try clients.enumerated().map {
                    try LeaderElector($1, name: "scheduler", identity: "candidate \($0)", configuration: .quick)
                }
                let book = TermBook()
                try await withThrowingTaskGroup(of: Void.self) { group in
                    campaign([electors[0]], noting: book, in: &group)
                    try await eventually { electors[0].isLeading }
                    leadOnce(electors[1], noting: book, in: &group)
                    for proxy in proxies { try await proxy.cut() }
                    try await eventually("the other leads") { electors[1].isLeading }
                    #expect(!electors[0].isLeading)
                    for proxy in proxies { try await proxy.heal() }
                    try await eventually("it follows") { electors[0].isFollowing }
                    for _ in 0..<20 {
                        #expect(electors[1].isLeading && !electors[0].isLeading)
                        try await Task.sleep(for: .milliseconds(20))
                    }
                    try await eventually("it is seen again") { try await electors[1].candidates().count == 2 }
                    electors[1].resign()
                    try await eventually("it leads again") { electors[0].isLeading }
                    group.cancelAll()
                }
                #expect(book.mostAtATime == 1)
                for client in clients { await client.shutdown() }
            }
        }
    }

    /// kubernetes/client-go 728: users could not tell whether giving the lease up on cancellation is safe.
    @Test(
        "A cancelled leader releases the lock once its body has returned, not before; no candidate waits for the lease"
    )
    func cancellationReleasesAfterTheBody() async throws {
        try await withCandidates(2) { electors, _ in
            let mayReturn = AtomicFlag()
            let leading = Task {
                try await electors[0].run { _ in
                    while !mayReturn.isSet {
                        await sleepEvenIfCancelled(for: .milliseconds(5))
                    }
                }
            }
            try await eventually { electors[0].isLeading }
            leading.cancel()
            for _ in 0..<20 {
                #expect(try await electors[1].currentLeader()?.candidate.identity == "candidate 0")
                try await Task.sleep(for: .milliseconds(10))
            }
            mayReturn.set()
            _ = await leading.result
            #expect(try await electors[1].currentLeader() == nil)
        }
    }

    /// ray-project/ray 63773: the start callback ran on the thread of the election and ate the time for renewals; what stops
    /// ran twice.
    @Test("What leads may keep a thread busy for longer than the lease: the term is renewed, and ends once")
    func aBusyLeaderIsRenewed() async throws {
        try await withCandidates(1) { electors, _ in
            var events = electors[0].events.makeAsyncIterator()
            try await electors[0].withLeadership { term in
                usleep(5_000_000)
                try term.requireValid()
            }
            #expect(try await electors[0].history().count == 1)
            // What would be told twice is told before the next term begins.
            try await electors[0].withLeadership { _ in }
            var (beginnings, endings) = (0, 0)
            while beginnings < 2, let event = await events.next() {
                if case .leading = event { beginnings += 1 }
                if case .ended = event { endings += 1 }
            }
            #expect(endings == 1)
        }
    }

    /// sidekiq/sidekiq 4078: a process that lacks the work was elected.
    @Test("A candidate that is not eligible never leads, even if no other campaigns")
    func theUnfitNeverLead() async throws {
        try await withCandidates(1, plan: { _ in CandidatePlan(isEligible: { false }) }) { electors, _ in
            let led = AtomicFlag()
            let campaign = Task { try await electors[0].run { _ in led.set() } }
            try await Task.sleep(for: .milliseconds(500))
            campaign.cancel()
            _ = await campaign.result
            #expect(!led.isSet)
            #expect(try await electors[0].history().isEmpty)
        }
    }
}
