// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import GRDB
import Hummingbird
import LeaderElection
import LocalRedis
import Logging
import Redlock
import RedlockTesting
import ServiceLifecycle

/// The examples of the README of 0.1.0, and the values that they assume.
struct Readme {
    struct Work {
        func send() async throws {}
        func markAsSent(in database: Database) throws {}
        func begin(in database: Database) throws {}
    }

    let redlock: RedlockClient
    let lease: Lease<Fenced>
    let options: LockOptions
    let database: DatabaseQueue
    let store: SQLiteGuard
    let invoice: Work
    let nodes: [String]
    let host: String
    let report: [UInt8]
    let logger: Logger

    func nextChunk() async throws -> Work? { nil }
    func nextJob() async throws -> Work? { nil }
    func store(_ chunk: Work) async throws {}
    func schedule(under term: Term) async throws {}
    func alert(_ text: String) {}

    func example1() async throws {
        let store = try await SQLiteGuard(database)
        try await redlock.withLock("invoices/42") { lease in
            // One transaction: compares the token, runs the statements, keeps the token. A stale one throws StaleGrantError.
            try await store.write(lease) { db in
                try db.execute(sql: "UPDATE invoices SET state = 'sent' WHERE id = 42")
            }
        }
    }

    func example2() async throws {
        let redlock = try RedlockClient(nodes: [
            "redis://127.0.0.1:7101", "redis://127.0.0.1:7102", "redis://127.0.0.1:7103",
        ])
        try await redlock.withLock("invoices/42") { lease in
            print("grant \(lease.fencingToken), mine for another \(lease.remaining)")
        }
        await redlock.shutdown()
    }

    func example3() async throws {
        try await withTaskExecutorPreference(redlock.taskExecutor) {
            try await redlock.withLock("account/7") { lease in print(lease) }
        }
    }

    func example4() async throws {
        let options = LockOptions(ttl: .seconds(20), wait: .atMost(.seconds(5)), maximumHold: .seconds(600))
        try await redlock.withLock("invoices/42", options: options) { lease in
            try await invoice.send()  // renewed meanwhile
            guard lease.isValid else { return }  // before what must not happen twice
            try await store.write(lease) { db in try invoice.markAsSent(in: db) }
        }
    }

    func example5() async throws {
        let lease = try await redlock.acquire("report", options: LockOptions(ttl: .seconds(30)))
        do {
            while let chunk = try await nextChunk() {
                try await lease.extend()  // throws `lost`, or `quorumUnavailable`: then valid as long as it was
                try await store(chunk)
            }
        } catch {
            await lease.release()
            throw error
        }
        await lease.release()

        if let lease = try await redlock.tryAcquire("cache/refresh", renewal: .automatic) {
            await lease.release()
        }
    }

    func example6() async throws {
        for await change in try redlock.changes(matching: "invoices/*", every: .seconds(2)) {
            if case .lost(let status, let holder) = change { alert("\(status.resource): \(holder.label ?? "")") }
        }
    }

    func example7() async throws {
        for await event in redlock.events {
            if case .nodeRefused(let node, let reason) = event { alert("\(node): \(reason)") }
        }
    }

    func example8() async throws {
        let logger = Logger(label: "invoices")
        let redlock = try RedlockClient(nodes: nodes, logger: logger)
        let group = ServiceGroup(services: [redlock], gracefulShutdownSignals: [.sigterm], logger: logger)
        try await group.run()
    }

    func example9() async throws {
        let ledger = try await PostgreSQLGuard("postgresql://ledger@db.example.com/ledger?sslmode=verify-full")
        try await ledger.write(lease) { transaction in
            try await transaction.query("UPDATE accounts SET balance = balance - $1 WHERE id = $2", ["10", "7"])
        }
        let stock = try RedisGuard("redis://data.example.com")
        try await stock.write(lease, .command("SET", "stock/42", "7"))
        try await FileGuard(path: "/var/lib/reports/today.json").write(lease, report)
    }

    func example10() async throws {
        let elector = try LeaderElector(redlock, name: "scheduler", identity: "scheduler-1", metadata: "10.0.0.5:8080")
        try await elector.run { term in  // campaigns again after each term, until the task is cancelled
            while let job = try await nextJob() {
                try term.requireValid(for: .seconds(2))  // throws if that does not fit into what is proved of the term
                try await store.write(term) { db in try job.begin(in: db) }
            }
        }
    }

    func example11() async throws {
        let redlock = try RedlockClient(nodes: nodes)
        let elector = try LeaderElector(redlock, name: "scheduler", identity: host, metadata: "http://\(host):8080")

        let router = Router()
        router.get("/health") { _, _ -> HTTPResponse.Status in elector.isHealthy ? .ok : .serviceUnavailable }
        router.get("/leader") { _, _ -> String in
            guard let leader = try await elector.currentLeader() else {
                throw HTTPError(.notFound, message: "no leader")
            }
            return "\(leader.candidate.identity) \(leader.candidate.metadata ?? "")"
        }
        let server = Application(router: router)
        let election = elector.service { term in try await schedule(under: term) }
        let group = ServiceGroup(
            configuration: .init(
                services: [.init(service: redlock), .init(service: election), .init(service: server)],
                gracefulShutdownSignals: [.sigterm],
                logger: logger
            )
        )
        try await group.run()
    }

    func example12() async throws {
        do {
            try await redlock.withLock("invoices/42", options: options) { _ in try await invoice.send() }
        } catch let error as RedlockError where error.code == .timedOut {
            print("held by \(error.holder?.label ?? "another client")")
        } catch let error as RedlockError where error.code == .quorumUnavailable {
            for report in error.nodes { print(report) }
        }
    }

    func survivesADeadNode() async throws {
        try await withLocalRedis(nodes: 3) { redis in
            try await RedlockClient.enrolNewSet(nodes: redis.urls)
            let redlock = try RedlockClient(nodes: redis.urls)
            try await redlock.withLock("invoices/42") { lease in
                await redis[0].kill()
                try await lease.extend()
            }
            await redlock.shutdown()
        }
    }

    func losesTheLeaseWhenNoReplyArrives() async throws {
        try await withLocalRedis(nodes: 1) { redis in
            try await withFaultProxy(target: .init(port: redis[0].port)) { proxy in
                let nodes = ["redis://127.0.0.1:\(proxy.port)"]
                try await RedlockClient.enrolNewSet(nodes: nodes)
                let redlock = try RedlockClient(nodes: nodes)
                let options = LockOptions(ttl: .seconds(1))
                let lease = try await redlock.acquire("invoices/42", options: options, renewal: .automatic)
                await proxy.set(.stall)
                print(await lease.ended())
                await redlock.shutdown()
            }
        }
    }
}
