// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import MutationSwitch
    import FencedStorage
    import Foundation
    import LocalRedis
    import Logging
    import MicroservicesCoordination
    import Redlock
    import TestSupport
    import Testing

    /// What has gone wrong in other programs for sagas and workflows.
    @Suite(.timeLimit(.minutes(Repetition.limit(3))))
    struct KnownSagaDefectsTests {
        @Test(
            "A step that cannot get its lock is not carried out without it",
            .bug("https://github.com/apache/incubator-seata/issues/3387")
        )
        func lockFailure() async throws {
            try await Store.sqlite.withSite { site in
                let definition = try quickSaga(
                    attempts: 100,
                    [
                        site.account.step("stock", -1).locking { _ in ["stock"] },
                        .pivot("order", site.account.adding(1)),
                    ]
                )
                let process = try await site.coordinate(definition) { $0.callTimeout = .milliseconds(300) }
                let id = try await process.redlock.withLock("stock") { _ in
                    let id = try await site.start(definition)
                    try await eventually { try await site.events(of: id).count >= 2 }
                    #expect(try await Set(site.events(of: id)) == [.postponed])
                    return id
                }
                #expect(try await site.end(of: id) == .completed)
                #expect(try await site.account.cents == 0)
            }
        }

        @Test(
            "An effect outside of the transaction is undone though its action failed; not so without the intent",
            .bug("https://github.com/apache/incubator-seata/issues/6374"),
            arguments: [true, false]
        )
        func effectOutside(isDeclared: Bool) async throws {
            try await Store.sqlite.withAccount { account in
                for failure in [SagaFailure.retry(), .abort(reason: "no")] {
                    let (id, isThere) = (SagaID(), Shared(false))
                    @Sendable func work(_ operation: SagaCall.Operation) throws {
                        isThere.change { $0 = operation == .action }
                        if operation == .action { throw failure }
                    }
                    func run(_ operation: SagaCall.Operation) async throws -> BarrierOutcome {
                        guard isDeclared else {
                            return try await account.barrier.execute(id.call(operation)) { _ in try work(operation) }
                        }
                        return try await account.barrier.runExternal(
                            id.call(operation),
                            action: { try work(.action) },
                            compensation: { try work(.compensation) }
                        )
                    }
                    await #expect(throws: failure) { try await run(.action) }
                    // A pivot that is refused gets no compensation.
                    if failure == .retry() { _ = try await run(.compensation) }
                    #expect(isThere.value == !isDeclared)
                }
            }
        }

        @Test(
            "Calls that wait behind a long transaction do not deadlock",
            .bug("https://github.com/dtm-labs/dtm/issues/318")
        )
        func longTransactions() async throws {
            try await Store.postgreSQL.withAccount { account in
                for round in 1...Int64(Repetition.count(100)) {
                    let id = SagaID()
                    try await withThrowingDiscardingTaskGroup { group in
                        for number in 0..<10 {
                            let call = id.call(number < 7 ? .action : .compensation, token: round + Int64(number % 2))
                            group.addTask {
                                do {
                                    _ = try await account.barrier.execute(call) { transaction in
                                        try Account.add(call.operation == .action ? 1 : -1, in: transaction)
                                        _ = try transaction.rows("SELECT pg_sleep(0.03)")
                                        if number < 3 { throw SagaFailure.retry() }
                                    }
                                } catch is SagaFailure {
                                } catch let error as SagaError
                                    where [.blockedByCompensation, .staleCoordinator].contains(error.code)
                                {}
                            }
                        }
                    }
                    #expect(try await account.cents == 0)
                }
            }
        }

        @Test(
            "A compensation that is repeated undoes once; not so without the barrier",
            .bug("https://github.com/dtm-labs/dtm/issues/559"),
            arguments: PlantedBug.noBarrier.withControl
        )
        func repeatedCompensation(mistake: PlantedBug?) async throws {
            try await withMistake(mistake) {
                try await Store.sqlite.withAccount { account in
                    let id = SagaID()
                    for call in [
                        id.call(), id.call(.compensation), id.call(.compensation), id.call(.compensation, token: 2),
                    ] { try await account.run(call) }
                    #expect(try await account.cents == (mistake == nil ? 0 : -2))
                }
            }
        }

        @Test(
            "A saga that is taken over between two steps goes on, and so do those behind it",
            .bug("https://github.com/dbos-inc/dbos-transact-py/issues/805")
        )
        func recoveryBetweenSteps() async throws {
            try await Store.sqlite.withSite { site in
                let gate = Gate()
                defer { gate.open() }
                // It hangs for the first coordinator, and once more for the second.
                let third = SagaAction<Int>.call("slow") { _ in if gate.arrivals < 2 { await gate.pass() } }
                let definition = try quickSaga(
                    attempts: 100,
                    [site.account.step("a"), site.account.step("b"), .retriable("c", third)]
                )
                let first = try await site.coordinate(definition) { $0.concurrency = 1 }
                let ids = try await [site.start(definition), site.start(definition)]
                try await gate.awaitArrivals()
                await first.stop()
                try await site.coordinate(definition, as: "second") {
                    ($0.concurrency, $0.callTimeout) = (1, .milliseconds(300))
                }
                for id in ids { #expect(try await site.end(of: id) == .completed) }
                #expect(try await site.account.cents == 4)
            }
        }

        @Test(
            "Two coordinators that both have a lock do not both drive a saga; they do without the token",
            .bug("https://github.com/MassTransit/MassTransit/issues/1959"),
            arguments: PlantedBug.logIgnoresToken.withControl
        )
        func twoCoordinators(mistake: PlantedBug?) async throws {
            try await withMistake(mistake) {
                try await Store.postgreSQL.withSite { site in
                    let definition = try quickSaga(shards: 1, [.retriable("a", .nothing)])
                    let (id, plan) = (try await site.start(definition), definition.erased.plan)
                    let (shard, tokens) = (plan.shard(of: id), [1, 2].map(FencingToken.init(rawValue:)))
                    try await site.log.admit("former", to: shard, tokens[0])
                    let due = try await site.log.dueSagas(of: plan, in: [shard], except: [], limit: 1)
                    try await site.log.admit("successor", to: shard, tokens[1])
                    let former = SagaDriver(
                        site.log,
                        definition.erased,
                        shard: shard,
                        token: tokens[0],
                        author: "former",
                        logger: Logger(label: "former")
                    )
                    let code = try await errorCode {
                        try await former.drive(
                            due.records[0],
                            readAt: due.now,
                            while: { true },
                            calling: { _ in [.answered(BarrierOutcome(.performed))] }
                        )
                    }
                    #expect(code == (mistake == nil ? .staleCoordinator : nil))
                    #expect(try await site.events(of: id).isEmpty == (mistake == nil))
                    #expect(
                        try await errorCode { try await site.log.admit("former", to: shard, tokens[0]) }
                            == .staleCoordinator
                    )
                }
            }
        }

        @Test(
            "Parallel steps that end at the same moment lead to the next step once",
            .bug("https://github.com/Netflix/conductor/issues/759")
        )
        func join() async throws {
            try await Store.postgreSQL.withSite { site in
                let joins = Shared<[SagaID]>([])
                let definition = try quickSaga(
                    shards: 8,
                    [
                        .parallel((1...4).map { site.account.step("fork-\($0)") }),
                        .retriable("join", .call("counter") { saga in joins.change { $0.append(saga.id) } }),
                    ]
                )
                for name in ["first", "second", "third"] {
                    try await site.coordinate(definition, as: name, log: SagaLog(site.database)) {
                        $0.lockTTL = .seconds(20)
                    }
                }
                var ids: [SagaID] = []
                for _ in 0..<Repetition.count(400) { ids.append(try await site.start(definition)) }
                for id in ids { #expect(try await site.end(of: id) == .completed) }
                #expect(try await site.account.cents == 4 * ids.count && joins.value.sorted() == ids.sorted())
            }
        }

        @Test(
            "Locks that are named twice, or in opposite orders, isolate and do not deadlock; without them steps overlap",
            .bug("https://github.com/medusajs/medusa/pull/11403"),
            arguments: [true, false]
        )
        func repeatedLockNames(isLocked: Bool) async throws {
            try await Store.sqlite.withSite { site in
                let inside = Shared((now: 0, most: 0))
                let work = SagaAction<Int>.call("cart") { saga in
                    #expect(saga.grant?.fencedResources.count == (isLocked ? 2 : nil))
                    inside.change { $0 = ($0.now + 1, max($0.most, $0.now + 1)) }
                    try await Task.sleep(for: .milliseconds(isLocked ? 20 : 500))
                    inside.change { $0.now -= 1 }
                }
                let definition = try quickSaga([
                    .retriable("a", work).locking {
                        !isLocked ? [] : $0.isMultiple(of: 2) ? ["x", "y", "x"] : ["y", "x"]
                    }
                ])
                var ids: [SagaID] = []
                for number in 0..<10 { ids.append(try await site.start(definition, number)) }
                try await site.coordinate(definition) { $0.lockTTL = .seconds(20) }
                for id in ids { #expect(try await site.end(of: id) == .completed) }
                #expect((inside.value.most == 1) == isLocked)
            }
        }

        @Test(
            "A compensation does not bring back what its action never took; it does without the barrier",
            .bug("https://github.com/medusajs/medusa/issues/16406"),
            arguments: PlantedBug.noBarrier.withControl
        )
        func revival(mistake: PlantedBug?) async throws {
            try await withMistake(mistake) {
                try await Store.sqlite.withSite { site in
                    let take = SagaAction<Int>.transaction(in: site.account.barrier) { _, _ -> Int in
                        throw SagaFailure.abort(reason: "it is gone")
                    }
                    let definition = try quickSaga([.step("take", take, compensation: site.account.adding(1))])
                    try await site.coordinate(definition)
                    #expect(try await site.end(of: site.start(definition)) == .compensated)
                    #expect(try await (site.account.cents == 0) == (mistake == nil))
                }
            }
        }

        @Test(
            "A retry that hangs is abandoned and repeated, and its locks are free meanwhile",
            .bug("https://github.com/restatedev/restate/issues/5196")
        )
        func hangingRetry() async throws {
            try await Store.sqlite.withSite { site in
                let (gate, attempts) = (Gate(), Shared(0))
                defer { gate.open() }
                let work = SagaAction<Int>.call("worker") { _ in
                    attempts.change { $0 += 1 }
                    if attempts.value == 1 { throw SagaError(.unanswered, "down") }
                    if attempts.value == 2 { await gate.pass() }
                }
                let definition = try quickSaga(attempts: 100, [.retriable("a", work).locking { _ in ["key"] }])
                try await site.coordinate(definition) { $0.callTimeout = .milliseconds(500) }
                let first = try await site.start(definition)
                try await gate.awaitArrivals()
                for id in [try await site.start(definition), first] {
                    #expect(try await site.end(of: id) == .completed)
                }
            }
        }

        @Test(
            "A compensation that fails for ever is stuck with its reason, and an operator ends it",
            arguments: Store.allCases
        )
        func stuckForEver(store: Store) async throws {
            try await store.withSite { site in
                let isBroken = Shared(true)
                let undo = SagaAction<Int>.call("broken") { _ in
                    if isBroken.value { throw SagaError(.unanswered, "down") }
                }
                let definition = try quickSaga([
                    site.account.step("a"), .step("b", .nothing, compensation: undo), .pivot("c", .refusing),
                ])
                try await site.coordinate(definition)
                let ids = try await [site.start(definition), site.start(definition)]
                for id in ids {
                    #expect(
                        try await site.log.result(of: id)
                            == .stuck(step: "b", reason: "attempt 3 was the last: unanswered: down")
                    )
                }
                #expect(try await site.account.cents == 0)
                #expect(
                    try await site.log.resolve(ids[0], step: "b", as: .undone, by: "ann", note: "by hand").state
                        == .compensated
                )
                let decision = try await site.log.timeline(of: ids[0]).last
                #expect(decision?.author == "ann" && decision?.event.detail == "by hand")
                isBroken.change { $0 = false }
                try await site.log.retry(ids[1], by: "bob")
                #expect(try await site.end(of: ids[1]) == .compensated)
            }
        }
    }

#endif
