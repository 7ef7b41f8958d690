// SPDX-License-Identifier: Apache-2.0

#if SQLite
    import FencedStorage
    import Foundation
    import Redlock
    import TestSupport
    import Testing

    @testable import TaskScheduling

    @Suite(.timeLimit(.minutes(2)))
    struct OneLedgerTests {
        private func task(_ book: RunBook) throws -> ScheduledTask {
            try ScheduledTask(
                "t",
                schedule: .every(.milliseconds(100)),
                catchUp: .all(within: .seconds(600), atMost: 1_000)
            ) { book.note($0) }
        }

        @Test func anotherLedgerStartsNothingUntilItIsPutIntoUse() async throws {
            try await withSite(nodes: 3, ledger: ScheduleLedger(MemoryLedger())) { site in
                let other = Site(redis: site.redis, ledger: ScheduleLedger(MemoryLedger()))
                let (first, second) = (try site.worker("first"), try other.worker("second"))
                let books = [RunBook(), RunBook()]
                try first.scheduler.add(task(books[0]))
                try second.scheduler.add(task(books[1]))
                try await first.run {
                    try await eventually { books[0].count > 0 }
                    try await second.run {
                        try await eventually {
                            second.events.reasonsToStandAside.contains { $0.contains("after-restore") }
                        }
                        try await eventually {
                            try await other.ledger.incidents(of: "s").contains { $0.incident.kind == .ledger }
                        }
                        #expect(books[1].count == 0)

                        try await other.ledger.afterRestore("s")
                        try await eventually { books[1].count > 0 }
                        try await eventually {
                            first.events.reasonsToStandAside.contains { $0.contains("another ledger") }
                        }
                    }
                }
                #expect(Set(books[0].runs.map(\.occurrence)).isDisjoint(with: books[1].runs.map(\.occurrence)))
            }
        }

        @Test func aLedgerSkipsWhatRanBetweenAfterRestoreAndItsFirstWorker() async throws {
            try await withSite(nodes: 3, ledger: ScheduleLedger(MemoryLedger())) { site in
                let other = Site(redis: site.redis, ledger: ScheduleLedger(MemoryLedger()))
                let workers = [try site.worker("first"), try other.worker("blocked"), try other.worker("second")]
                let books = [RunBook(), RunBook(), RunBook()]
                for (worker, book) in zip(workers, books) { try worker.scheduler.add(task(book)) }
                try await workers[0].run {
                    try await eventually { books[0].count > 0 }
                    try await workers[1].run {
                        try await eventually { try await !other.ledger.status(of: "s").isEmpty }
                    }
                    try await other.ledger.afterRestore("s")
                    let count = books[0].count
                    try await eventually { books[0].count > count + 3 }
                }
                try await workers[2].run { try await eventually { books[2].count > 3 } }
                #expect(Set(books[0].runs.map(\.occurrence)).isDisjoint(with: books[2].runs.map(\.occurrence)))
            }
        }

        @Test func anEmptiedLedgerRefusesAWorkerThatHasOnlyJustStarted() async throws {
            try await withSite(ledger: ScheduleLedger(MemoryLedger())) { site in
                let (worker, book) = (try site.worker("w", configuration: .withoutReports), RunBook())
                let emptied = Site(redis: site.redis, ledger: ScheduleLedger(MemoryLedger()))
                try await emptied.know(task(book), for: .seconds(10))
                try worker.scheduler.add(task(book))
                try await worker.run {
                    try await eventually { book.count > 0 }
                    worker.link.state.change { $0.replacement = emptied.ledger.storage }
                    let requests = worker.link.state.value.reserveCount
                    // The first request may still have gone to the original ledger. A worker that rereads a record
                    // notices the replacement by itself, and stops asking.
                    try await eventually {
                        worker.link.state.value.reserveCount > requests + 2
                            || !worker.events.reasonsToStandAside.isEmpty
                    }
                }
                #expect(try await emptied.account(of: "t").isEmpty)
            }
        }

        @Test(arguments: [false, true])
        func aWorkerNoticesThatItsLedgerIsEmptiedOrRestored(isRestored: Bool) async throws {
            let database = try await SQLiteDatabase.inMemory()
            let tables = [
                "schedule_tasks", "schedule_state", "schedule_workers", "schedule_runs", "schedule_omissions",
            ]
            try await withSite(ledger: try await .sql(database)) { site in
                let (worker, book) = (try site.worker("w"), RunBook())
                try worker.scheduler.add(task(book))
                try await worker.run {
                    try await eventually { book.count > 0 }
                    let counter = try await database.write { transaction in
                        for table in tables {
                            try transaction.run(
                                "CREATE TABLE \(identifier: "copy_" + table) AS SELECT * FROM \(identifier: table)"
                            )
                        }
                        return try transaction.row("SELECT counter FROM schedule_state")?.get("counter") ?? Int64.max
                    }
                    try await eventually { worker.scheduler.view.dispatchState.counter > counter + 2 }
                    try await database.write { transaction in
                        for table in tables {
                            try transaction.run("DELETE FROM \(identifier: table)")
                            guard isRestored else { continue }
                            try transaction.run(
                                "INSERT INTO \(identifier: table) SELECT * FROM \(identifier: "copy_" + table)"
                            )
                        }
                    }
                    try await eventually {
                        try await site.ledger.incidents(of: "s").contains { $0.incident.kind == .ledger }
                    }
                    let count = book.count
                    guard isRestored else {
                        try await eventually { try await !site.ledger.undecided(of: "t", in: "s").isEmpty }
                        return #expect(book.count == count)
                    }
                    try await eventually { book.count > count + 2 }
                    #expect(try await site.account(of: "t").contains { $0.omission?.reason == .restored })
                }
                #expect(Set(book.runs.map(\.occurrence)).count == book.count)
            }
        }
    }
#endif
