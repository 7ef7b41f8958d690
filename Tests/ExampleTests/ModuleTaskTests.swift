// SPDX-License-Identifier: Apache-2.0

#if SQLite
    import LeaderElection
    import Logging
    import MicroservicesCoordination
    import Redlock
    import RedlockTesting
    import ServiceLifecycle
    import Testing

    /// The tasks and services that modules start are invisible to the code that they run.
    @Suite(.timeLimit(.minutes(1)))
    struct ModuleTaskTests {
        private let reentry = LockOptions(wait: .atMost(.seconds(1)), isReentrant: true)

        @Test
        func aSagaStepReentersItsLock() async throws {
            let locks = try await InMemoryLocks()
            let redlock = locks.makeClient()
            let log = try await SagaLog(locks.makeDatabase())
            let pay = SagaAction<Int>.call("bank") { [reentry] _ -> Void in
                do {
                    try await redlock.withLock("account", options: reentry) { _ in }
                } catch {
                    throw SagaFailure.abort(reason: "\(error)")
                }
            }
            let saga = try SagaDefinition<Int>(
                "pay",
                version: 1,
                stages: [.pivot("pay", pay).locking { _ in ["account"] }]
            )
            let coordinator = try await SagaCoordinator(log, redlock: redlock, definitions: [saga])
            async let running: Void = coordinator.run()
            #expect(try await log.result(of: log.start(saga, key: "a", 1)).abort == nil)
            coordinator.drain()
            try await running
        }

        @Test
        func aLeaderReentersTheLockOfItsCaller() async throws {
            let redlock = try await InMemoryLocks().makeClient()
            let elector = try LeaderElector(redlock, name: "leader", identity: "one")
            try await redlock.withLock("report") { outer in
                try await elector.withLeadership { _ in
                    let inner = try await redlock.withLock("report", options: reentry) { $0.fencingToken }
                    #expect(inner == outer.fencingToken)
                }
            }
        }

        @Test
        func aModuleBesideTheGroupEndsWhenItIsDrained() async throws {
            let locks = try await InMemoryLocks()
            let redlock = locks.makeClient()
            let log = try await SagaLog(locks.makeDatabase())
            let saga = try SagaDefinition<Int>(
                "pay",
                version: 1,
                stages: [.pivot("pay", .call("bank") { _ -> Void in })]
            )
            let coordinator = try await SagaCoordinator(log, redlock: redlock, definitions: [saga])
            let group = ServiceGroup(services: [redlock], logger: Logger(label: "test"))
            async let serving: Void = group.run()
            async let coordinating: Void = coordinator.run()
            _ = try await log.result(of: log.start(saga, key: "a", 1))
            await group.triggerGracefulShutdown()
            try await serving
            coordinator.drain()
            try await coordinating
        }
    }
#endif
