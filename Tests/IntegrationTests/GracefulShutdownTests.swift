// SPDX-License-Identifier: Apache-2.0

#if SQLite
    import FencedStorage
    import Foundation
    import InventoryManagement
    import LeaderElection
    import Logging
    import MicroservicesCoordination
    import Redlock
    import RedlockTesting
    import ResourceAllocation
    import ServiceLifecycle
    import TaskScheduling
    import TestSupport
    import Testing

    /// The graceful shutdown of a service group reaches every wait and every body.
    @Suite(.timeLimit(.minutes(3)))
    struct GracefulShutdownTests {
        private struct Closure: Service {
            let body: @Sendable () async throws -> Void

            func run() async throws { try await body() }
        }

        private struct DriverError: Error {}

        /// The ways in which a body reacts to a shutdown.
        enum Reaction: CaseIterable {
            case failsAtTheShutdown, failsWhenCancelled

            func work() async throws {
                if self == .failsAtTheShutdown {
                    try? await gracefulShutdown()
                } else {
                    try? await Task.sleep(for: .seconds(3_600))
                }
                throw DriverError()
            }
        }

        private func makeLocks(grace: Duration = .milliseconds(200)) async throws -> InMemoryLocks {
            var configuration = RedlockConfiguration()
            configuration.shutdownGrace = grace
            return try await InMemoryLocks(configuration: configuration)
        }

        /// Runs the services until the condition holds, shuts them down, and throws the group's error.
        private func run(_ services: [any Service], until isReady: () async throws -> Bool) async throws {
            let group = ServiceGroup(services: services, logger: .tracing)
            async let running: Void = group.run()
            try await eventually { try await isReady() }
            await group.triggerGracefulShutdown()
            try await running
        }

        @Test
        func everyWaitEnds() async throws {
            let locks = try await makeLocks(grace: .seconds(3_600))
            let (client, rival, database) = (locks.makeClient(), locks.makeClient(), try await locks.makeDatabase())
            let (stock, log) = try await (Inventory(database), SagaLog(database))
            let pool = try await ResourcePool("lab", in: database, redlock: client)
            try await pool.define([UnitDefinition("board", kind: "imx8", protectedBy: .isolation)])
            try await pool.distrust(because: "it is dusty")
            let saga = SagaID()
            try await log.start(
                SagaDefinition("idle", version: 1, stages: [.sleep("nap", for: .seconds(9))]),
                id: saga,
                1
            )
            let held = try await [rival.acquire("a"), rival.acquireSlot(of: "gpu", limit: 1)]
            let hasTurn = Shared(false)
            let buyer = Task {
                try await stock.withTurn(in: "sale", size: 1) {
                    hasTurn.change { $0 = true }
                    try await Task.sleep(for: .seconds(3_600))
                }
            }
            defer { buyer.cancel() }
            try await eventually { hasTurn.value }
            let waits: [String: @Sendable () async throws -> Void] = [
                "lock": { try await client.withLock("a") { _ in } },
                "limited wait": {
                    _ = try await client.acquire("a", options: LockOptions(wait: .atMost(.seconds(900))))
                },
                "shared lock": { try await client.withLock("a", mode: .shared) { _ in } },
                "several names": { try await client.withLock(["a", "b"]) { _ in } },
                "slot": { try await client.withSlot(of: "gpu", limit: 1) { _ in } },
                "standby": { try await LeaderElector(client, name: "a", identity: "one").withLeadership { _ in } },
                "ineligible candidate": {
                    try await LeaderElector(client, name: "c", identity: "one") { false }.withLeadership { _ in }
                },
                "claim": { try await pool.withClaim(UnitRequest("imx8")) { _ in } },
                "turn": { try await stock.withTurn(in: "sale", size: 1) {} },
                "result": { _ = try await log.result(of: saga) },
                "limited result": {
                    if try await log.result(of: saga, timeout: .seconds(900)) == nil { throw CancellationError() }
                },
            ]
            let cancelled = Shared<Set<String>>([])
            let service = Closure {
                try await withThrowingDiscardingTaskGroup { group in
                    for (name, wait) in waits {
                        group.addTask {
                            do { try await wait() } catch is CancellationError { cancelled.change { $0.insert(name) } }
                        }
                    }
                }
            }
            try await run([client, service]) { try await pool.claims().count == 1 }
            #expect(cancelled.value == Set(waits.keys))
            #expect(try await pool.claims().isEmpty)
            for lease in held { await lease.release() }
        }

        @Test
        func aRequestThatIsBeingFinishedStillGetsItsLocks() async throws {
            let client = try await makeLocks(grace: .seconds(3_600)).makeClient()
            let (hasBegun, count) = (Shared(false), Shared(0))
            let server = Closure {
                hasBegun.change { $0 = true }
                try await gracefulShutdown()
                try await withThrowingDiscardingTaskGroup { group in
                    for _ in 0..<3 {
                        group.addTask { try await client.withLock("hot") { _ in count.change { $0 += 1 } } }
                    }
                }
            }
            try await run([client, server]) { hasBegun.value }
            #expect(count.value == 3)
        }

        @Test
        func everyBodyIsCancelledAfterTheGraceAndKeepsItsLockUntilItEnds() async throws {
            let locks = try await makeLocks()
            let (client, rival) = (locks.makeClient(), locks.makeClient())
            let stock = try await Inventory(locks.makeDatabase(), redlock: client)
            let (begun, ended) = (Shared(0), Shared(0))
            @Sendable func work(holding name: String?) async throws {
                begun.change { $0 += 1 }
                try? await Task.sleep(for: .seconds(3_600))
                if let name { #expect(try await Task.detached { try await rival.tryAcquire(name) }.value == nil) }
                ended.change { $0 += 1 }
            }
            let service = Closure {
                async let body: Void = client.withLock("a") { _ in try await work(holding: "a") }
                async let turn: Void = stock.withTurn(in: "sale", size: 1) { try await work(holding: nil) }
                let lease = try await client.acquire("b")
                let manual = Task { try await work(holding: "b") }
                if await lease.ended() { manual.cancel() }
                try await manual.value
                await lease.release()
                _ = try await (body, turn)
            }
            try await run([client, service]) { begun.value == 3 }
            #expect(ended.value == 3)
            #expect(try await rival.tryAcquire(["a", "b"]) != nil)
        }

        @Test(arguments: Reaction.allCases, [true, false])
        func modulesStopWithoutAFailure(reaction: Reaction, stopsClientLast: Bool) async throws {
            let locks = try await makeLocks()
            let warnings = RecordedLog()
            let (client, database) = (locks.makeClient(logger: warnings.logger), try await locks.makeDatabase())
            let begun = Shared<Set<String>>([])
            @Sendable func work(_ name: String) async throws {
                begun.change { $0.insert(name) }
                try await reaction.work()
            }
            let election = try LeaderElector(client, name: "lead", identity: "one").service { _ in
                try await work("term")
            }
            let ledger = try await ScheduleLedger.sql(database)
            let scheduler = try TaskScheduler(client, name: "shop", ledger: ledger, worker: "one")
            try scheduler.add(
                ScheduledTask("export", schedule: .every(.seconds(1)), delivery: .atLeastOnce(attempts: 1)) { _ in
                    try await work("run")
                }
            )
            let log = try await SagaLog(database)
            let definition = try SagaDefinition<Int>(
                "pay",
                version: 1,
                shards: 1,
                retryPolicy: SagaRetryPolicy(attempts: 1),
                stages: [.pivot("charge", .call("bank") { _ -> Void in try await work("step") })]
            )
            let saga = try await log.start(definition, key: "order", 1)
            let coordinator = try await SagaCoordinator(log, redlock: client, definitions: [definition])
            let pool = try await ResourcePool("lab", in: database, redlock: client)
            try await pool.define([UnitDefinition("board", kind: "imx8", protectedBy: .isolation)])
            try await pool.distrust(because: "it is dusty")
            let cleaner = pool.cleaner(for: "imx8", benchAfter: 1) { _ in try await work("cleaning") }
            let modules: [any Service] = [election, scheduler, coordinator, cleaner]

            try await run(stopsClientLast ? [client] + modules : modules + [client]) { begun.value.count == 4 }
            let account = try await "\(ledger.account(of: "export", in: "shop"))"
            #expect(account.contains("cancelled") && !account.contains("failed"), "\(account)")
            #expect(try await log.status(of: saga).state == .running)
            #expect(try await !log.timeline(of: saga).contains { $0.event.kind == .failed })
            #expect(warnings.lines(containing: "could not be cleaned") + warnings.lines(containing: "saga log") == [])
            #expect(try await locks.makeClient().locks().isEmpty)
        }

        @Test
        func theServicesOfAGroupShareOneGrace() async throws {
            let locks = try await makeLocks(grace: .seconds(600))
            let client = locks.makeClient()
            let (begun, told) = (Shared(0), Shared(0))
            let services = ["a", "b", "c"].map { name in
                Closure {
                    try await client.withLock(name) { _ in
                        begun.change { $0 += 1 }
                        try await gracefulShutdown()
                        told.change { $0 += 1 }
                        try? await Task.sleep(for: .seconds(3_600))
                    }
                }
            }
            async let running: Void = run([client] + services) { begun.value == 3 }
            try await eventually { told.value == 1 }
            await locks.advance(by: .seconds(600))
            try await running
            #expect(told.value == 3)
        }

        @Test
        func aModuleReportsTheShutdownOfItsClientAlone() async throws {
            let client = try await makeLocks().makeClient()
            let elector = try LeaderElector(client, name: "lead", identity: "one")
            let campaign = Task { try await elector.run { _ in try await Reaction.failsWhenCancelled.work() } }
            try await eventually { if case .leading = elector.status { true } else { false } }
            await client.shutdown(graceTime: .seconds(3_600))
            let error = await #expect(throws: RedlockError.self) { try await campaign.value }
            #expect(error?.code == .clientShutDown)
        }
    }
#endif
