// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL
    import FencedStorage
    import Foundation
    import MicroservicesCoordination
    import Redlock
    import RedlockTesting
    import TestSupport
    import Testing

    @Suite(.timeLimit(.minutes(5)))
    struct DelayedJobTests {
        private struct Outage: Error {}

        private let tomorrow = Date(timeIntervalSince1970: Date().timeIntervalSince1970.rounded() + 86_400)

        @Test(arguments: Store.allCases)
        func aKeyRunsOnceAndNotBeforeItsDate(store: Store) async throws {
            try await store.withSite { site in
                let starts = Shared<[Date]>([])
                let double = try DelayedJob("double") { (job: JobContext<Int>) in
                    starts.change { $0.append(Date()) }
                    return job.payload * 2
                }
                try await site.coordinate(double)
                try await site.coordinate(double, as: "second")
                let date = Date() + 0.5
                async let first = site.log.enqueue(double, key: "a", 21, at: date)
                let id = try await site.log.enqueue(double, key: "a", 21, at: date)
                #expect(try await first == id)
                #expect(try await site.log.result(of: double, key: "a") == .succeeded(42))
                #expect(try await site.log.enqueue(double, key: "a", 21) == id)
                #expect(try await site.log.state(of: double, key: "a") == .succeeded(42))
                #expect(starts.value.count == 1 && starts.value[0] >= date - 0.002)

                #expect(
                    try await errorCode { try await site.log.enqueue(double, key: "a", 1) } == .repeatedWithOtherInput
                )
                #expect(try await errorCode { try await site.log.cancel(double, key: "a") } == .notCancellable)
                #expect(try await errorCode { try await site.log.result(of: double, key: "b") } == .unknownSaga)
                let never = Date(timeIntervalSince1970: .nan)
                #expect(
                    try await errorCode { try await site.log.enqueue(double, key: "b", 1, at: never) }
                        == .invalidArgument
                )
                try await site.log.enqueue(double, key: "b", 1, at: .distantPast)
                #expect(try await site.log.result(of: double, key: "b") == .succeeded(2))
            }
        }

        @Test(arguments: Store.allCases)
        func aJobCommitsWithItsCallersTransaction(store: Store) async throws {
            try await store.withSite { site in
                let credit = try DelayedJob("credit", in: site.account.barrier) { (job: JobContext<Int>, transaction) in
                    try Account.add(job.payload, in: transaction)
                }
                try await site.coordinate(credit)
                await #expect(throws: Outage.self) {
                    try await site.database.write {
                        try site.log.enqueue(credit, key: "a", 5, in: $0)
                        throw Outage()
                    }
                }
                #expect(try await site.log.state(of: credit, key: "a") == nil)
                try await site.database.write { _ = try site.log.enqueue(credit, key: "a", 7, in: $0) }
                #expect(try await site.log.result(of: credit, key: "a") == .succeeded(7))
            }
        }

        @Test(arguments: Store.allCases)
        func aCancelledJobFreesItsKeyWithoutACoordinator(store: Store) async throws {
            try await store.withSite { site in
                let echo = try DelayedJob("echo") { (job: JobContext<Int>) in job.payload }
                #expect(try await !site.log.cancel(echo, key: "a"))
                for date in [tomorrow, nil] {
                    let id = try await site.log.enqueue(echo, key: "a", 1, at: date)
                    #expect(
                        try await site.log.state(of: echo, key: "a") == date.map { .waiting(until: $0) } ?? .running
                    )
                    #expect(try await site.log.cancel(echo, key: "a", reason: "paid"))
                    #expect(try await site.log.result(of: echo, key: "a") == .cancelled(reason: "paid"))
                    #expect(try await site.log.status(of: id).ended != nil)
                }
                try await site.log.enqueue(echo, key: "a", 2)
                try await site.coordinate(echo)
                #expect(try await site.log.result(of: echo, key: "a") == .succeeded(2))
            }
        }

        /// With one attempt, a job that reported the lost response would have failed, and could be cancelled.
        @Test(arguments: CrashPointStore.Fault.allCases)
        func aJobLearnsWhetherItsTransactionCommitted(fault: CrashPointStore.Fault) async throws {
            try await Store.sqlite.withSite { site in
                let database = try await SQLiteDatabase.inMemory()
                try await database.write(Account.prepare)
                let account = try await Account(barrier: SagaBarrier(database))
                let probe = CrashPointStore(database, failingAt: [])
                _ = try await SagaBarrier(probe)
                let point = CrashPointStore.CrashPoint(transaction: probe.transactionCount + 1, fault: fault)
                let store = CrashPointStore(database, failingAt: [point])
                let once = SagaRetryPolicy(attempts: 1)
                let credit = try await DelayedJob("credit", in: SagaBarrier(store), retryPolicy: once) {
                    (job: JobContext<Int>, transaction) in try Account.add(job.payload, in: transaction)
                }
                try await site.coordinate(credit)
                try await site.log.enqueue(credit, key: "a", 7)
                #expect(try await site.log.result(of: credit, key: "a") == .succeeded(7))
                #expect(try await account.cents == 7 && store.transactionCount > point.transaction)
            }
        }

        @Test
        func aRefusedJobKeepsItsKey() async throws {
            try await Store.sqlite.withSite { site in
                let charge = try DelayedJob("charge", in: site.account.barrier) { (_: JobContext<Int>, _) -> Int in
                    throw SagaFailure.abort(reason: "no money")
                }
                try await site.coordinate(charge)
                let id = try await site.log.enqueue(charge, key: "a", 1)
                #expect(try await site.log.result(of: charge, key: "a") == .refused(reason: "no money"))
                #expect(try await site.log.enqueue(charge, key: "a", 1) == id)
                #expect(try await errorCode { try await site.log.cancel(charge, key: "a") } == .notCancellable)
            }
        }

        @Test(arguments: Store.allCases)
        func aPurgeLeavesAWaitingJobAlone(store: Store) async throws {
            try await store.withSite { site in
                let credit = try DelayedJob("credit", in: site.account.barrier) { (job: JobContext<Int>, transaction) in
                    try Account.add(job.payload, in: transaction)
                }
                let enqueued = Date()
                try await site.log.enqueue(credit, key: "later", 1, at: tomorrow)
                try await site.log.enqueue(credit, key: "soon", 7, at: enqueued + 5)
                try await eventually { Date() > enqueued + 0.3 }
                #expect(try await site.log.oldestOpenSaga(olderThan: .milliseconds(100)) == nil)
                try await site.account.barrier.purge(olderThan: .milliseconds(100))
                try await site.coordinate(credit)
                #expect(try await site.log.result(of: credit, key: "soon") == .succeeded(7))
            }
        }

        @Test
        func aFailedJobIsRetriedOrCancelledByAnOperator() async throws {
            try await Store.sqlite.withSite { site in
                let (calls, isDown) = (Shared(0), Shared(true))
                let policy = SagaRetryPolicy(firstPause: .milliseconds(5), attempts: 3)
                let mail = try DelayedJob("mail", retryPolicy: policy) { (_: JobContext<Int>) -> Int in
                    calls.change { $0 += 1 }
                    if isDown.value { throw Outage() }
                    return 1
                }
                try await site.coordinate(mail)
                let ids = try await [site.log.enqueue(mail, key: "a", 1), site.log.enqueue(mail, key: "b", 1)]
                for id in ids { #expect(try await site.end(of: id) == .stuck) }
                #expect(
                    try await site.log.state(of: mail, key: "a") == .failed(reason: "attempt 3 was the last: Outage()")
                )
                isDown.change { $0 = false }
                #expect(try await site.log.cancel(ids[1]).state == .compensated)
                try await site.log.retry(ids[0], by: "operator")
                #expect(try await site.log.result(of: mail, key: "a") == .succeeded(1))
                #expect(calls.value == 7)
            }
        }

        @Test
        func aJobIsCancelledBetweenAttemptsButNotDuringOne() async throws {
            try await Store.sqlite.withSite { site in
                let gate = Gate()
                let policy = SagaRetryPolicy(firstPause: .seconds(3_600), longestPause: .seconds(3_600))
                let mail = try DelayedJob("mail", retryPolicy: policy) { (_: JobContext<Int>) -> Void in
                    await gate.pass()
                    throw Outage()
                }
                try await site.coordinate(mail) { $0.lockTTL = .seconds(20) }
                let id = try await site.log.enqueue(mail, key: "a", 1)
                try await gate.awaitArrivals()
                #expect(try await errorCode { try await site.log.cancel(mail, key: "a") } == .notCancellable)
                gate.open()
                try await eventually {
                    if case .retrying = try await site.log.state(of: mail, key: "a") { true } else { false }
                }
                try await site.log.cancel(mail, key: "a")
                #expect(try await site.end(of: id) == .compensated)
            }
        }

        @Test(arguments: Store.allCases)
        func aCrashUsesAnAttempt(store: Store) async throws {
            try await store.withSite { site in
                let starts = Shared(0)
                let policy = SagaRetryPolicy(firstPause: .milliseconds(5), attempts: 2)
                let poison = try DelayedJob("poison", retryPolicy: policy) { (_: JobContext<Int>) -> Int in
                    starts.change { $0 += 1 }
                    if starts.value <= 2 { try await Task.sleep(for: .seconds(3_600)) }
                    return 1
                }
                let id = try await site.log.enqueue(poison, key: "a", 1)
                for attempt in 1...2 {
                    let process = try await site.coordinate(poison, as: "process-\(attempt)")
                    try await eventually { starts.value == attempt }
                    await process.stop()
                    // A killed process leaves its call in the row.
                    try await site.database.run("UPDATE sagas SET caller = 'killed', call_end_ms = 0")
                }
                try await site.coordinate(poison, as: "survivor")
                #expect(try await site.end(of: id) == .stuck)
                #expect(try await site.log.timeline(of: id).map(\.event.kind) == [.failed, .failed, .stuck])
                #expect(try await errorCode { try await site.log.cancel(poison, key: "a") } == .notCancellable)
                #expect(starts.value == 2)
                try await site.log.retry(id, by: "operator")
                #expect(try await site.log.result(of: poison, key: "a") == .succeeded(1))
            }
        }

        @Test(arguments: [StepResolution.undone, .done(), .done(try SagaAnswer(7))])
        func anOperatorEndsAnInterruptedJob(resolution: StepResolution) async throws {
            try await Store.sqlite.withSite { site in
                let starts = Shared(0)
                let slow = try DelayedJob("slow") { (_: JobContext<Int>) -> Int in
                    starts.change { $0 += 1 }
                    try await Task.sleep(for: .seconds(3_600))
                    return 1
                }
                let first = try await site.coordinate(slow)
                let id = try await site.log.enqueue(slow, key: "a", 1)
                try await eventually { starts.value == 1 }
                await first.stop()
                try await site.log.resolve(id, step: "run", as: resolution, by: "operator", note: "checked")
                try await site.coordinate(slow, as: "second")
                switch try await site.log.result(of: slow, key: "a") {
                case .cancelled: #expect(resolution == .undone)
                case .succeededWithoutResult: #expect(resolution == .done())
                case let state: #expect(state == .succeeded(7) && resolution != .undone && resolution != .done())
                }
                #expect(starts.value == 1)
                let later = try await site.log.enqueue(slow, key: "a", 1, at: tomorrow)
                #expect((later != id) == (resolution == .undone))
            }
        }

        @Test
        func anotherProcessRepeatsAnInterruptedJobUnderItsID() async throws {
            try await Store.sqlite.withSite { site in
                let ids = Shared<[SagaID]>([])
                // A shutdown uses no attempt.
                let slow = try DelayedJob("slow", retryPolicy: SagaRetryPolicy(attempts: 1)) {
                    (job: JobContext<Int>) -> Void in
                    ids.change { $0.append(job.id) }
                    if ids.value.count == 1 { try await Task.sleep(for: .seconds(3_600)) }
                }
                let first = try await site.coordinate(slow)
                let id = try await site.log.enqueue(slow, key: "a", 1)
                try await eventually { ids.value.count == 1 }
                await first.stop()
                // The attempt may have had its effect, although no coordinator is left.
                #expect(try await errorCode { try await site.log.cancel(slow, key: "a") } == .notCancellable)
                try await site.coordinate(slow, as: "second")
                #expect(try await site.end(of: id) == .completed)
                #expect(ids.value == [id, id])
            }
        }
    }
#endif
