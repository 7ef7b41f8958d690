// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import RedisTransport
import Redlock
import TestSupport
import Testing

/// The examples of the articles about locks, but for "Hold, extend and release a lock".
@Suite(.serialized)
struct LockExamples {
    /// Runs the body with a client of three private servers.
    static func withClient(_ body: (RedlockClient) async throws -> Void) async throws {
        try await withServers { redlock, _ in try await body(redlock) }
    }

    private static func withServers(_ body: (RedlockClient, LocalRedisSet) async throws -> Void) async throws {
        try await withLocalRedis(nodes: 3) { servers in
            try await RedlockClient.enrolNewSet(nodes: servers.urls)
            let redlock = try RedlockClient(nodes: servers.urls)
            try await body(redlock, servers)
            await redlock.shutdown()
        }
    }

    // MARK: The module, and the first lock

    @Test
    func locksAPieceOfCode() async throws {
        try await withLocalRedis(nodes: 3) { servers in
            try await RedlockClient.enrolNewSet(nodes: servers.urls)
            let nodes = servers.urls
            let redlock = try RedlockClient(nodes: nodes)
            try await redlock.withLock("invoices/42") { lease in
                print("grant \(lease.fencingToken), valid for another \(lease.remaining)")
            }
            await redlock.shutdown()
        }
    }

    /// Compiled, not run: it needs `REDLOCK_REDIS`, which a test cannot set for itself alone.
    private func takesTheFirstLock() async throws {
        let list = ProcessInfo.processInfo.environment["REDLOCK_REDIS"] ?? ""
        let redlock = try RedlockClient(nodes: list.split(separator: ",").map(String.init))
        try await redlock.withLock("invoices/42") { lease in
            print("grant \(lease.fencingToken), valid for another \(lease.remaining)")
        }
        await redlock.shutdown()
    }

    // MARK: Choosing a lock

    @Test
    func waitsForALimitedTimeOrNotAtAll() async throws {
        try await Self.withClient { redlock in
            let holder = try await redlock.acquire("invoices/42", renewal: .automatic)
            for wait in [WaitPolicy.atMost(.milliseconds(200)), .never] {
                let error = await #expect(throws: RedlockError.self) {
                    try await redlock.withLock("invoices/42", options: LockOptions(wait: wait)) { _ in
                        _ = Issue.record("the body ran beside the holder")
                    }
                }
                #expect(error?.code == .timedOut)
            }
            async let token = redlock.withLock("invoices/42", ttl: .seconds(20), wait: .seconds(30)) { $0.fencingToken }
            await holder.release()
            #expect(try await token > holder.fencingToken)
        }
    }

    @Test
    func takesEachKindOfLock() async throws {
        try await Self.withClient { redlock in
            try await redlock.withLock("stock", mode: .shared) { _ in
                try await readStock()
            }
            try await redlock.withLock(["stock", "orders"]) { lease in
                try await bookOrder(under: lease.fencingToken)
            }
            try await redlock.withSlot(of: "gpu", limit: 4) { lease in
                try await train(onGPU: lease.slot ?? 0)
            }
            try await redlock.withLock("stock", options: LockOptions(isFair: true)) { lease in
                try await bookOrder(under: lease.fencingToken)
            }
        }
    }

    // MARK: Configuration

    @Test
    func configuresAClient() async throws {
        try await withLocalRedis(nodes: 3) { servers in
            let nodes = servers.urls
            var configuration = RedlockConfiguration()
            configuration.nodeTimeout = .milliseconds(200)
            configuration.keyPrefix = "billing:"
            // hide
            try await RedlockClient.enrolNewSet(nodes: nodes, configuration: configuration)
            // show
            let redlock = try RedlockClient(nodes: nodes, configuration: configuration)
            try await redlock.withLock("invoices/42") { _ in
                let record = try await servers[0].send("EXISTS", "billing:node")
                #expect(record == "1")
            }
            await redlock.shutdown()
        }
    }

    @Test
    func setsTheOptionsOfOneLock() async throws {
        try await Self.withClient { redlock in
            let options = LockOptions(ttl: .seconds(20), wait: .atMost(.seconds(5)), note: "job 4711")
            try await redlock.withLock("invoices/42", options: options) { _ in try await sendInvoice() }
        }
    }

    /// Compiled, not run: it needs certificates, and servers of these names.
    private func connectsOverTLS() throws {
        let tls = TLSSettings(
            certificateAuthorityFile: "ca.pem",
            certificateFile: "client.pem",
            keyFile: "client.key"
        )
        var endpoints: [RedisEndpoint] = []
        for host in ["a.example.com", "b.example.com", "c.example.com"] {
            var endpoint = try RedisEndpoint(url: "rediss://\(host)")
            endpoint.tls = tls
            endpoints.append(endpoint)
        }
        let redlock = try RedlockClient(endpoints: endpoints)
        print(redlock.configurationWarnings)
    }

    // MARK: Errors

    @Test
    func handlesErrors() async throws {
        try await Self.withClient { redlock in
            var printed: [String] = []
            func print(_ value: some Any) { printed.append("\(value)") }
            let lease = try await redlock.acquire("invoices/42")
            let options = LockOptions(wait: .atMost(.milliseconds(200)))
            do {
                try await redlock.withLock("invoices/42", options: options) { _ in try await sendInvoice() }
            } catch let error as RedlockError where error.code == .timedOut {
                print("held by \(error.holder?.label ?? "another client")")
            } catch let error as RedlockError where error.code == .lost {
                print("stopped half-way: \(error.message)")
            } catch let error as RedlockError where error.code == .quorumUnavailable {
                for report in error.nodes { print(report) }
            }
            #expect(printed.count == 1 && printed[0].hasPrefix("held by "))
            await lease.release()
        }
    }

    // MARK: Observability

    @Test
    func listensToEvents() async throws {
        try await Self.withServers { redlock, servers in
            let alerts = Shared<[String]>([])
            @Sendable func alert(_ text: String) { alerts.change { $0.append(text) } }
            let listening = Task {
                for await event in redlock.events {
                    if case .nodeRefused(let node, let reason) = event { alert("\(node): \(reason)") }
                }
            }
            // Repeated, because the task may subscribe after the first event.
            try await eventually {
                try await servers[0].restart(.emptied)
                try await redlock.withLock("invoices/42") { _ in try await sendInvoice() }
                try await eventually { try await servers[0].send("EXISTS", "redlock:node") == "1" }
                return !alerts.value.isEmpty
            }
            #expect(alerts.value.first?.hasPrefix("127.0.0.1:\(servers[0].port): ") == true)
            listening.cancel()
            _ = await listening.result
        }
    }

    @Test
    func watchesLocks() async throws {
        try await Self.withServers { redlock, servers in
            let alerts = Shared<[String]>([])
            @Sendable func alert(_ text: String) { alerts.change { $0.append(text) } }
            for server in servers.servers {
                try await server.send("SET", "redlock:lock:invoices/42", "holder", "PX", "300000")
                try await server.send("CONFIG", "RESETSTAT")
            }
            let watching = Task {
                for await change in try redlock.changes(matching: "invoices/*", every: .seconds(2)) {
                    if case .lost(let status, _) = change { alert("the holder lost \(status.resource)") }
                }
            }
            // Only a read of the lock counts its waiters; the second begins after the first poll has seen the holder.
            try await eventually {
                try await servers[0].send("INFO", "commandstats")?.contains(/cmdstat_zcard:calls=([2-9]|\d\d)/) == true
            }
            for server in servers.servers.prefix(2) { try await server.send("DEL", "redlock:lock:invoices/42") }
            try await eventually { !alerts.value.isEmpty }
            #expect(alerts.value == ["the holder lost invoices/42"])
            watching.cancel()
            _ = await watching.result
        }
    }

    // MARK: Keys on the servers

    @Test
    func sharesLocksWithOtherClients() async throws {
        try await withLocalRedis(nodes: 3) { servers in
            let nodes = servers.urls
            let redlock = try CompatibleRedlockClient(nodes: nodes)
            try await redlock.withLock("invoices/42") { lease in
                print("valid for another \(lease.remaining)")
                // hide
                for server in servers.servers {
                    try await eventually { try await server.send("EXISTS", "invoices/42") == "1" }
                    #expect(try await server.send("SET", "invoices/42", "rival", "NX", "PX", "60000") == nil)
                }
                // show
            }
            for server in servers.servers {
                try await eventually {
                    try await server.send("SET", "invoices/42", "rival", "NX", "PX", "60000") == "OK"
                }
            }
            #expect(try await redlock.tryAcquire("invoices/42") == nil)
            await redlock.shutdown()
        }
    }
}

private func sendInvoice() async throws {
    try await Task.sleep(for: .milliseconds(5))
}

private func readStock() async throws {}

private func bookOrder(under token: FencingToken) async throws {
    #expect(token.rawValue > 0)
}

private func train(onGPU number: Int) async throws {
    #expect((0..<4).contains(number))
}
