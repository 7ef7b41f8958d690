// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import LocalRedis
import Redlock
import TestSupport
import Testing

@testable import SessionManagement

/// Requests that have their session alone, on real lock nodes.
@Suite(.timeLimit(.minutes(3)))
struct ExclusiveSessionTests {
    private static func withServers(
        _ body: (_ servers: [SessionManager], _ nodes: LocalRedisSet) async throws -> Void
    ) async throws {
        try await withLocalRedis(nodes: 3) { nodes in
            try await RedlockClient.enrolNewSet(nodes: nodes.urls)
            let storage = MemorySessionStorage()
            var servers: [SessionManager] = []
            for _ in 0..<2 {
                let redlock = try RedlockClient(nodes: nodes.urls)
                servers.append(
                    try SessionManager(store: SessionStore(storage), redlock: redlock)
                )
            }
            try await body(servers, nodes)
            for server in servers { await server.redlock?.shutdown() }
        }
    }

    @Test
    func oneRequestAtATimeHasTheSession() async throws {
        try await Self.withServers { servers, _ in
            let browser = Browser()
            try await browser.request(servers[0]) { try $0.signIn(as: "Ann") }
            let inside = Shared(0)
            let most = Shared(0)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<16 {
                    group.addTask {
                        try await browser.copy.request(servers[number % 2], .exclusive(waiters: 16)) { session in
                            inside.change { $0 += 1 }
                            most.change { $0 = max($0, inside.value) }
                            try session.update(.balance) { $0 += 1 }
                            try await Task.sleep(for: .milliseconds(5))
                            inside.change { $0 -= 1 }
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(most.value == 1)
            #expect(try await browser.request(servers[0], .readOnly) { try $0[.balance] } == 16)
        }
    }

    @Test
    func aTimeThatLocksCannotLiveForIsToldAtTheStart() throws {
        var configuration = SessionConfiguration()
        configuration.lockTTL = .milliseconds(400)
        let redlock = try RedlockClient(nodes: ["redis://127.0.0.1:1"])
        #expect(throws: SessionError.self) {
            try SessionManager(store: .inMemory(), redlock: redlock, configuration: configuration)
        }
    }

    /// Rivals of the other kind change other values, and neither undoes the other.
    @Test
    func requestsThatMergeGoOnMeanwhile() async throws {
        try await Self.withServers { servers, _ in
            let browser = Browser()
            try await browser.request(servers[0]) { try $0.signIn(as: "Ann") }
            try await browser.request(servers[0], .exclusive()) { session in
                try session.set(.balance, to: 5)
                try await browser.copy.request(servers[1]) { try $0.update(.views) { $0 += 1 } }
            }
            let values = try await browser.request(servers[1], .readOnly) { (try $0[.balance], try $0[.views]) }
            #expect(values == (5, 1))
        }
    }

    @Test(.tags(.deadline))
    func waitingHasAnEndAndNamesTheHolder() async throws {
        try await Self.withServers { servers, _ in
            let browser = Browser()
            try await browser.request(servers[0]) { try $0.signIn(as: "Ann") }
            try await browser.request(servers[0], .exclusive(), route: "POST /pay") { _ in
                let asked = ContinuousClock.now
                let error = await #expect(throws: SessionError.self) {
                    try await browser.copy.request(servers[1], .exclusive(wait: .milliseconds(300))) { _ in
                        Issue.record("it ran")
                    }
                }
                #expect(error?.code == .busy)
                #expect(error?.message.contains("POST /pay") == true)
                #expect(.now - asked < .seconds(3))
                // In a full line, a request does not wait at all.
                async let first: Void = browser.copy.request(servers[1], .exclusive(wait: .seconds(2), waiters: 0)) {
                    _ in
                }
                try await eventually("the first one waits") { servers[1].waiters.total == 1 }
                let refusal = await #expect(throws: SessionError.self) {
                    try await browser.copy.request(servers[1], .exclusive(wait: .seconds(20), waiters: 0)) { _ in }
                }
                #expect(refusal?.message.contains("wait for the session already") == true)
                _ = try? await first
            }
            #expect(servers[1].waiters.total == 0)
        }
    }

    /// A holder that stood still for longer than its lock lives changes nothing any more, and says so.
    @Test
    func aHolderThatLostItsLockChangesNothing() async throws {
        try await Self.withServers { servers, _ in
            let browser = Browser()
            try await browser.request(servers[0]) { try $0.signIn(as: "Ann") }
            let error = await #expect(throws: SessionError.self) {
                try await browser.copy.request(servers[0], .exclusive()) { session in
                    let balance = try session[.balance]
                    // As if it stood still: nothing renews the lock, and another request gets it.
                    await session.lease?.release()
                    try await browser.copy.request(servers[1], .exclusive()) { try $0.update(.balance) { $0 += 10 } }
                    try session.set(.balance, to: balance + 1)
                }
            }
            #expect(error?.code == .stale, "\(error as Any)")
            #expect(try await browser.request(servers[0], .readOnly) { try $0[.balance] } == 10)
        }
    }

    /// The control: without the token of its successor in the store, the same holder undoes what that one was told to be kept.
    @Test
    func withoutTokensItWouldUndoItsSuccessor() async throws {
        let balance = SessionKey<Int>("balance", default: 0, .lastWriteWins)
        try await Self.withServers { servers, _ in
            let browser = Browser()
            try await browser.request(servers[0]) { try $0.signIn(as: "Ann") }
            try await browser.copy.request(servers[0]) { session in
                let found = try session[balance]
                try await browser.copy.request(servers[1]) { try $0.update(balance) { $0 += 10 } }
                try session.set(balance, to: found + 1)
            }
            #expect(try await browser.request(servers[0], .readOnly) { try $0[balance] } == 1)
        }
    }

    @Test
    func othersGoOnAfterAnEarlyRelease() async throws {
        try await Self.withServers { servers, _ in
            let browser = Browser()
            try await browser.request(servers[0]) { try $0.signIn(as: "Ann") }
            try await browser.request(servers[0], .exclusive()) { session in
                try session.set(.balance, to: 1)
                try await session.close()
                try await browser.copy.request(servers[1], .exclusive(wait: .seconds(2))) { next in
                    let balanceFound = try next[.balance]
                    #expect(balanceFound == 1)
                }
            }
        }
    }

    /// Without lock nodes, only the routes fail that need their session alone.
    @Test
    func withoutLockNodesTheOthersGoOn() async throws {
        try await Self.withServers { servers, nodes in
            let browser = Browser()
            try await browser.request(servers[0]) { try $0.signIn(as: "Ann") }
            await nodes[0].kill()
            await nodes[1].kill()
            try await browser.request(servers[0]) { try $0.update(.views) { $0 += 1 } }
            #expect(try await browser.request(servers[0], .readOnly) { try $0[.views] } == 1)
            let error = await #expect(throws: SessionError.self) {
                try await browser.request(servers[0], .exclusive(wait: .milliseconds(500))) { _ in
                    Issue.record("it ran")
                }
            }
            #expect(error?.code == .locksUnavailable)
        }
    }
}
