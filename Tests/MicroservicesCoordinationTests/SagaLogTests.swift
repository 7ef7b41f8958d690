// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import FencedStorage
    import Redlock
    import TestSupport
    import Testing

    @testable import MicroservicesCoordination

    /// Starting sagas, with good and bad input.
    @Suite(.timeLimit(.minutes(3)))
    struct SagaLogTests {
        private struct Undo: Error {}

        @Test(arguments: Store.allCases)
        func anIDIsStartedOnce(store: Store) async throws {
            try await store.withSite { site in
                let (id, stages) = (SagaID(), [site.account.step("a")])
                let logs = try await [site.log, SagaLog(site.database)]
                let areNew = try await withThrowingTaskGroup(of: Bool.self) { group in
                    for number in 0..<20 {
                        group.addTask { try await logs[number % 2].start(quickSaga(stages), id: id, 5) }
                    }
                    return try await group.reduce(into: []) { $0.append($1) }
                }
                #expect(areNew.count { $0 } == 1)
                #expect(try await site.log.start(quickSaga(version: 2, stages), id: id, 5) == false)
                #expect(
                    try await errorCode { try await site.log.start(quickSaga(stages), id: id, 6) }
                        == .repeatedWithOtherInput
                )
                #expect(
                    try await errorCode { try await site.log.start(quickSaga(named: "other", stages), id: id, 5) }
                        == .repeatedWithOtherInput
                )
                try await site.coordinate(quickSaga(stages))
                #expect(try await site.end(of: id) == .completed)
                #expect(try await site.log.start(quickSaga(stages), id: id, 5) == false)
                #expect(try await site.account.cents == 5)
            }
        }

        @Test(arguments: Store.allCases)
        func anEnqueuedSagaStandsAndFallsWithItsTransaction(store: Store) async throws {
            try await store.withSite { site in
                let (definition, kept, undone) = (try quickSaga([site.account.step("a")]), SagaID(), SagaID())
                await #expect(throws: Undo.self) {
                    try await site.database.write { transaction in
                        try site.log.enqueue(definition, id: undone, 1, in: transaction)
                        throw Undo()
                    }
                }
                try await site.database.write { try site.log.enqueue(definition, id: kept, 1, in: $0) }
                try await site.coordinate(definition)
                #expect(try await site.end(of: kept) == .completed)
                #expect(try await errorCode { try await site.log.result(of: undone) } == .unknownSaga)
                let other = try await SagaLog(SQLiteDatabase.inMemory())
                #expect(
                    try await errorCode {
                        try await site.database.write { try other.enqueue(definition, id: SagaID(), 1, in: $0) }
                    } == .invalidArgument
                )
            }
        }

        @Test(arguments: Store.allCases)
        func badInputHasItsErrorAndLeavesNothing(store: Store) async throws {
            try await store.withSite { site in
                let (log, id, text) = (site.log, SagaID(), "a\0\"\\u0000'é😀")
                let echo = try SagaDefinition<String>(
                    "echo",
                    version: 1,
                    shards: 1,
                    stages: [.retriable("a", .call("echo") { $0.input })]
                )
                let changed = try SagaDefinition<String>(
                    "echo",
                    version: 1,
                    shards: 1,
                    stages: [.retriable("b", .nothing)]
                )
                try await log.start(echo, id: id, text)
                #expect(
                    try await errorCode {
                        try await log.start(echo, id: SagaID(), String(repeating: "x", count: 300_000))
                    } == .tooLarge
                )
                #expect(
                    try await errorCode { try await log.start(echo, id: SagaID(age: .seconds(-600)), "") }
                        == .clocksApart
                )
                #expect(
                    try await errorCode { try await log.start(echo, id: SagaID(), "", deadline: .zero) }
                        == .invalidArgument
                )
                #expect(try await errorCode { try await log.start(changed, id: SagaID(), "") } == .unknownVersion)
                #expect(try await errorCode { try await site.coordinate(changed) } == .unknownVersion)
                #expect(try await errorCode { try await site.coordinate(echo, echo) } == .invalidArgument)
                #expect(try await errorCode { try await log.retry(id, by: "ann") } == .notStuck)
                #expect(try await log.sagas().map(\.id) == [id])
                try await site.coordinate(echo)
                #expect(try await log.result(of: id) == .completed(SagaAnswers(byStep: ["a": SagaAnswer(text)])))
                try await site.database.run("UPDATE schema_versions SET version = version + 1")
                #expect(try await errorCode { try await SagaLog(site.database) } == .newerSchema)
                #expect(try await errorCode { try await SagaBarrier(site.database) } == .newerSchema)
            }
        }

        @Test(arguments: Store.allCases)
        func aPurgedSagaCannotStartAgainAndAnOpenOneIsKept(store: Store) async throws {
            try await store.withSite { site in
                let (driven, orphaned) = try (
                    quickSaga([site.account.step("a")]), quickSaga(named: "orphaned", [site.account.step("a")])
                )
                let (ended, open) = try await (site.start(driven), site.start(orphaned))
                try await site.coordinate(driven)
                try await eventually { try await site.log.purge(olderThan: .milliseconds(1)) == 1 }
                #expect(try await errorCode { try await site.log.start(driven, id: ended, 1) } == .tooOld)
                #expect(try await site.log.start(orphaned, id: open, 1) == false)
                #expect(try await site.log.sagas().map(\.id) == [open])
                #expect(try await site.database.run("SELECT * FROM saga_events").isEmpty)
            }
        }

        @Test(arguments: Store.allCases)
        func ofTwoWritesAfterOneReadOneCountsAlsoWhenBothAreSentAgain(store: Store) async throws {
            try await store.withSite { site in
                let definition = try quickSaga([site.account.step("a")])
                let (id, plan) = (try await site.start(definition), definition.erased.plan)
                let read = try await site.log.dueSagas(of: plan, in: plan.shards, except: [], limit: 1).records[0]
                let writes = (0...1).map { number in
                    var record = read
                    record.saga.abort(SagaAbort(.cancelled, reason: "\(number)"))
                    return SagaWrite(record: record, author: "\(number)", id: Int64(number))
                }
                func send() async throws -> [Bool] {
                    try await site.database.write { try SagaWrite.apply(writes, in: $0).map { try $0.get() } }
                }
                let (first, second) = try await (send(), send())
                #expect(first == second && first[0] != first[1])
                #expect(try await site.log.timeline(of: id).map(\.author) == [first[0] ? "0" : "1"])
            }
        }

        @Test
        func aWaiterForAResultCanBeCancelled() async throws {
            try await Store.sqlite.withSite { site in
                let id = try await site.start(quickSaga([site.account.step("a")]))
                let waiter = Task { try await site.log.result(of: id) }
                waiter.cancel()
                await #expect(throws: CancellationError.self) { try await waiter.value }
            }
        }
    }

#endif
