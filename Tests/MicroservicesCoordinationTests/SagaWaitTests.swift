// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL
    import FencedStorage
    import Foundation
    import MicroservicesCoordination
    import Redlock
    import SagaTesting
    import TestSupport
    import Testing

    @Suite(.timeLimit(.minutes(Repetition.limit(5))))
    struct SagaWaitTests {
        private let day = Duration.seconds(86_400)

        @Test(arguments: Store.allCases)
        func aWaitingSagaIsSignalledOrCancelled(store: Store) async throws {
            try await store.withSite { site in
                let credit = SagaAction<Int>.transaction(in: site.account.barrier) {
                    try Account.add($0.answers.value(of: "paid"), in: $1)
                }
                let definition = try quickSaga([
                    site.account.step("a"), .event("paid", timeout: day), .pivot("p", credit),
                ])
                let (early, late, cancelled) = try await (
                    site.start(definition), site.start(definition), site.start(definition)
                )
                try await site.log.signal(early, event: "paid", payload: 10)
                try await site.coordinate(definition)
                for id in [late, cancelled] {
                    try await eventually { try await site.log.status(of: id).steps[1].state == .waiting }
                }
                #expect(try await site.log.status(of: late).deadline > Date() + 86_400)
                for _ in 1...2 {
                    try await site.log.signal(late, event: "paid", payload: 100)
                    try await site.log.cancel(cancelled, reason: "changed my mind")
                }
                #expect(try await [site.end(of: early), site.end(of: late)] == [.completed, .completed])
                #expect(try await site.log.result(of: cancelled) == .compensated(reason: "cancelled: changed my mind"))
                #expect(try await site.account.cents == 112)
                #expect(try await site.log.status(of: late).deadline < Date() + 3_600)

                #expect(
                    try await errorCode { try await site.log.signal(late, event: "paid", payload: 1) }
                        == .repeatedWithOtherInput
                )
                #expect(try await errorCode { try await site.log.signal(late, event: "a") } == .invalidArgument)
                #expect(try await errorCode { try await site.log.signal(cancelled, event: "paid") } == .notWaiting)
                #expect(try await errorCode { try await site.log.cancel(late) } == .notCancellable)
            }
        }

        @Test
        func aSignalDuringACallDoesNotRepeatIt() async throws {
            try await Store.sqlite.withSite { site in
                let webhook = SagaAction<Int>.call("provider") { saga in
                    _ = try await site.log.signal(saga.id, event: "paid")
                }
                let definition = try quickSaga([
                    .pivot("pay", webhook, whenUnanswered: .askOperator), .event("paid", timeout: day),
                ])
                try await site.coordinate(definition) { $0.lockTTL = .seconds(20) }
                let id = try await site.start(definition)
                #expect(try await site.end(of: id) == .completed)
                #expect(try await site.events(of: id) == [.announced, .signalled, .performed, .resumed])
            }
        }

        @Test
        func aTimeoutAbortsProceedsOrIsStuck() async throws {
            try await Store.sqlite.withSite { site in
                let aborting = try quickSaga(named: "a", [.event("e", timeout: .milliseconds(20))])
                let proceeding = try quickSaga(
                    named: "b",
                    [.event("e", timeout: .zero, onTimeout: .proceed), .sleep("t") { _ in .distantPast }]
                )
                let stuck = try quickSaga(named: "c", [.pivot("p", .nothing), .event("e", timeout: .zero)])
                try await site.coordinate(aborting, proceeding, stuck)
                #expect(try await site.end(of: site.start(aborting)) == .compensated)
                #expect(try await site.end(of: site.start(proceeding)) == .completed)
                let id = try await site.start(stuck)
                #expect(try await site.end(of: id) == .stuck)
                try await site.log.signal(id, event: "e")
                #expect(try await site.end(of: id) == .completed)
            }
            #expect(
                try await errorCode { try quickSaga([.parallel([.sleep("a", for: day), .sleep("b", for: day)])]) }
                    == .invalidArgument
            )
        }

        @Test
        func noCrashPointBreaksAWaitingSaga() async throws {
            let balances = Shared<[Int]>([])
            try await SagaCrashTester.exhaust(isInPairs: Repetition.isFull) { site in
                let bank = Account(barrier: try await site.barrier("bank", prepare: Account.prepare))
                let stages = [
                    bank.step("a"), .sleep("t", for: day * 400), .event("e", timeout: day), .pivot("p", bank.adding(1)),
                    .sleep("u", for: day),
                ]
                return try SagaTestCase(quickSaga(attempts: 9, stages), 1) { _ in
                    let cents = try await bank.cents
                    balances.change { $0.append(cents) }
                }.signalling("e")
            }
            #expect(balances.value.first == 2 && Set(balances.value) == [0, 2])
        }

        @Test
        func aCancellationKeepsTheAnswerOfTheCallInFlight() async throws {
            try await Store.sqlite.withSite { site in
                let book = SagaAction<Int>.call("hotel") { saga -> Int in
                    try await site.log.cancel(saga.id)
                    return 81
                }
                let unbook = SagaAction<Int>.call("hotel") { #expect($0.answers["a"]?.json == "81") }
                let definition = try quickSaga([.step("a", book, compensation: unbook), .pivot("p", .nothing)])
                try await site.coordinate(definition) { $0.lockTTL = .seconds(20) }
                let id = try await site.start(definition)
                #expect(try await site.end(of: id) == .compensated)
                #expect(try await site.events(of: id) == [.aborted, .performed, .performed])
            }
        }

        /// The control discards the outcome of its barrier, so its mark expires.
        @Test(arguments: [true, false])
        func marksAndAnswersSurviveEveryCrashPoint(returnsOutcome: Bool) async throws {
            let lapses = Shared(0)
            try await SagaCrashTester.exhaust(isInPairs: false) { site in
                let barrier = try await site.barrier("flats")
                let mark = SagaAction<Int>.call("flats") { saga -> BarrierOutcome in
                    let outcome = try await barrier.run(saga.call) {
                        try $0.mark("flat", for: saga.call, ifMarked: .refuse).count
                    }
                    return returnsOutcome ? outcome : BarrierOutcome(outcome.kind, outcome.answer)
                }
                let undo = SagaAction<Int>.call("flats") { saga -> BarrierOutcome in
                    _ = try saga.answers.value(of: "a", as: Int.self)
                    return try await barrier.compensate(saga.call) { _ in }
                }
                let check = SagaAction<Int>.transaction(in: barrier) { _, transaction -> Void in
                    if try transaction.marks(on: "flat").isEmpty { lapses.change { $0 += 1 } }
                }
                let stages: [SagaStage<Int>] = [
                    .step("a", mark, compensation: undo), .sleep("t", for: day), .pivot("p", check),
                ]
                return try SagaTestCase(quickSaga(attempts: 9, stages), 1) { _ in }
            }
            #expect((lapses.value == 0) == returnsOutcome)
        }

        @Test(arguments: Store.allCases)
        func theNextCoordinatorRepeatsARejectedRelease(store: Store) async throws {
            try await store.withSite { site in
                let (barrier, calls, isFixed) = (site.account.barrier, Shared(0), Shared(false))
                let mark = SagaAction<Int>.call("flats") { saga -> BarrierOutcome in
                    calls.change { $0 += 1 }
                    guard calls.value != 4 else { throw SagaFailure.retry(reason: "restarting") }
                    guard calls.value < 3 || isFixed.value else { throw SagaFailure.abort(reason: "expired") }
                    return try await barrier.run(saga.call) {
                        try $0.mark("flat", for: saga.call, ifMarked: .refuse).count
                    }
                }
                let definition = try quickSaga([.step("a", mark, compensation: .nothing), .sleep("t", for: .zero)])
                let first = try await site.coordinate(definition) { $0.lockTTL = .seconds(15) }
                let id = try await site.start(definition)
                #expect(try await site.end(of: id) == .completed)
                await first.stop()
                #expect(try await barrier.database.read { try $0.marks(on: "flat") }.count == 1)
                #expect(try await site.log.status(of: id).ended == nil)
                isFixed.change { $0 = true }

                try await site.coordinate(definition, as: "second")
                try await eventually { try await site.events(of: id).last == .marksReleased }
                #expect(try await barrier.database.read { try $0.marks(on: "flat") }.isEmpty)
                #expect(try await site.log.status(of: id).ended != nil)
            }
        }

        @Test(arguments: Store.allCases)
        func marksFollowASagaThatAnOperatorResolves(store: Store) async throws {
            try await store.withSite { site in
                let (barrier, isRejecting) = (site.account.barrier, Shared(false))
                let mark = SagaAction<Int>.call("flats") { saga -> BarrierOutcome in
                    if isRejecting.value { throw SagaFailure.abort(reason: "invalid") }
                    let outcome = try await barrier.run(saga.call) {
                        try $0.mark("flat", for: saga.call, ifMarked: .refuse).count
                    }
                    guard saga.call.operation == .inquiry else { throw SagaError(.undecodable, "a truncated reply") }
                    return outcome
                }
                let refusal = SagaAction<Int>.call("flats") { _ -> Int in throw SagaFailure.abort(reason: "no") }
                let definition = try quickSaga([
                    .step("a", mark, compensation: refusal), .event("e", timeout: .seconds(600)),
                ])
                func marks() async throws -> [SagaMark] { try await barrier.database.read { try $0.marks(on: "flat") } }
                let first = try await site.coordinate(definition)
                let id = try await site.start(definition)
                try await eventually { try await site.log.status(of: id).state == .stuck }
                try await site.log.resolve(id, step: "a", as: .done(), hasMarks: true, by: "operator", note: "checked")
                try await eventually { try await marks().contains { $0.expiry > .distantFuture } }
                try await site.log.cancel(id)
                try await eventually { try await site.log.status(of: id).state == .stuck }
                isRejecting.change { $0 = true }
                try await site.log.resolve(id, step: "a", as: .undone, by: "operator", note: "undone manually")
                try await eventually { try await site.log.status(of: id).state == .compensated }
                await first.stop()
                #expect(try await marks().count == 1)
                isRejecting.change { $0 = false }
                try await site.coordinate(definition, as: "second")
                try await eventually { try await marks().isEmpty }
            }
        }

        @Test(arguments: Store.allCases)
        func marksAreReleasedAfterAMigrationRemovesTheWait(store: Store) async throws {
            try await store.withSite { site in
                let (barrier, gate) = (site.account.barrier, Gate())
                defer { gate.open() }
                let mark = SagaAction<Int>.call("flats") { saga -> BarrierOutcome in
                    let outcome = try await barrier.run(saga.call) {
                        try $0.mark("flat", for: saga.call, ifMarked: .refuse).count
                    }
                    // The reply to the hold is lost.
                    if saga.call.operation == .inquiry { await gate.pass() }
                    return outcome
                }
                let steps: [SagaStage<Int>] = [.step("a", mark, compensation: .nothing), site.account.step("b")]
                let definition = try quickSaga(steps + [.sleep("t", for: day)])
                let first = try await site.coordinate(definition)
                let id = try await site.start(definition)
                try await gate.awaitArrivals()
                await first.stop()
                gate.open()
                #expect(try await barrier.database.read { try $0.marks(on: "flat") }.count == 1)

                try await site.coordinate(
                    quickSaga(version: 2, steps).migrating(from: 1) { (input: Int) in input },
                    as: "second"
                )
                #expect(try await site.end(of: id) == .completed)
                #expect(try await barrier.database.read { try $0.marks(on: "flat") }.isEmpty)
            }
        }

        @Test
        func abandonedAttemptsAreBounded() async throws {
            try await Store.sqlite.withSite { site in
                let gate = Gate()
                defer { gate.open() }
                let definition = try quickSaga(attempts: .max, [.retriable("a", .waiting(at: gate))])
                try await site.coordinate(definition) { $0.callTimeout = .milliseconds(300) }
                let id = try await site.start(definition)
                try await eventually { try await site.events(of: id).count { $0 == .postponed } >= 2 }
                #expect(gate.arrivals == 3)
                gate.open()
                #expect(try await site.end(of: id) == .completed)
            }
        }

        @Test
        func aCoordinatorWithTooManyAbandonedCallsHandsOverItsShard() async throws {
            try await Store.sqlite.withSite { site in
                let gate = Gate()
                defer { gate.open() }
                let hanging = try quickSaga(shards: 1, attempts: .max, [.retriable("a", .waiting(at: gate))])
                try await site.coordinate(hanging) { ($0.callTimeout, $0.lockTTL) = (.milliseconds(300), .seconds(6)) }
                for _ in 0..<22 { _ = try await site.start(hanging) }
                try await gate.awaitArrivals(64)
                // A single shard is never moved for balance.
                try await site.coordinate(
                    quickSaga(shards: 1, attempts: .max, [.retriable("a", .nothing)]),
                    as: "second"
                )
                try await eventually("all sagas end") { try await site.log.sagas(in: [.running, .stuck]).isEmpty }
            }
        }

        @Test(arguments: Store.allCases)
        func aConstraintViolationIsARefusal(store: Store) async throws {
            try await store.withSite { site in
                try await site.database.run("CREATE TABLE seats (free bigint CHECK (free >= 0))")
                let book = SagaAction<Int>.transaction(in: site.account.barrier) {
                    try $1.run("INSERT INTO seats VALUES (-1)")
                }
                let definition = try quickSaga([site.account.step("a"), .pivot("p", book)])
                try await site.coordinate(definition)
                #expect(
                    "\(try await site.log.result(of: site.start(definition)))".contains(
                        "p was refused: constraint violation"
                    )
                )
                #expect(try await site.account.cents == 0)
            }
        }
    }
#endif
