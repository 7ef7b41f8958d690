// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import FencedStorage
    import Foundation
    import Redlock
    import RedlockTesting
    import Synchronization
    import TestSupport
    import Testing

    @testable import TaskScheduling

    /// The ledger in SQLite and in PostgreSQL.
    @Suite(.timeLimit(.minutes(3)))
    struct SQLLedgerTests {
        enum Kind: CaseIterable, Sendable {
            case sqliteFile, sqliteMemory, postgreSQL

            /// - Parameter body: is given what opens the database, as each process does.
            func withDatabase(_ body: (_ open: () async throws -> any SQLDatabase) async throws -> Void) async throws {
                switch self {
                case .sqliteFile:
                    try await withFolder { folder in
                        try await body { try await SQLiteDatabase(path: folder.path + "/ledger.sqlite") }
                    }
                case .sqliteMemory:
                    let database = try await SQLiteDatabase.inMemory()
                    try await body { database }
                case .postgreSQL:
                    try await withPostgreSQL { server in try await body { try await PostgreSQLDatabase(server.url) } }
                }
            }
        }

        static let task = TaskKey(scheduler: "s", task: "t")
        private static let start = UnixTime(milliseconds: 1_800_000_000_000)

        @Test(arguments: Kind.allCases)
        func passesTheLedgerConformanceChecks(_ kind: Kind) async throws {
            try await kind.withDatabase { open in
                // The second time in the same tables.
                for _ in 0..<2 { try await LedgerConformance.check { try await SQLLedger(open()) } }
            }
        }

        // MARK: Decisions at the same time

        @Test(arguments: Kind.allCases)
        func noDecisionIsLost(_ kind: Kind) async throws {
            #expect(try await Self.countTogether(kind, SQLLedger.unchangedCondition) == 200)
        }

        @Test
        func withoutVersionsDecisionsAreLost() async throws {
            #expect(try await Self.countTogether(.postgreSQL) { _, _ in "true" } < 200)
        }

        /// Eight workers raise a number 25 times each.
        ///
        /// - Parameter isUnchanged: how PostgreSQL tells whether a record is as a worker has seen it.
        private static func countTogether(
            _ kind: Kind,
            _ isUnchanged: @escaping @Sendable (RecordCache.Version, UnixTime) -> SQL
        ) async throws -> Int {
            let count = Shared(0)
            try await kind.withDatabase { open in
                var ledgers = [try await SQLLedger(open()), try await SQLLedger(open())]
                for place in ledgers.indices { ledgers[place].unchangedCondition = isUnchanged }
                #expect(try await claim("a", token: 1, in: ledgers[0]))
                try await withThrowingTaskGroup(of: Void.self) { [ledgers] group in
                    for worker in 0..<8 {
                        group.addTask {
                            for _ in 0..<25 {
                                try await ledgers[worker % 2].decide(about: task, lookingUp: nil) { record, _ in
                                    record?.failuresInARow += 1
                                }
                            }
                        }
                    }
                    try await group.waitForAll()
                }
                let record = try await ledgers[0].tasks(of: "s", .all).records["t"]
                count.change { $0 = record?.failuresInARow ?? 0 }
            }
            return count.value
        }

        /// What a connection that has ended still brings to the server was decided before all that was decided since.
        @Test
        func staleWritesAreRefused() async throws {
            try await Kind.postgreSQL.withDatabase { open in
                let (ledger, other) = (try await SQLLedger(open()), try await SQLLedger(open()))
                #expect(try await Self.claim("a", token: 1, in: ledger))
                let (record, version) = try #require(ledger.recordCache.recent(Self.task, within: .seconds(60)))
                func keepLate() async throws -> Bool {
                    var late = record
                    late.failuresInARow = 99
                    let change = try RecordChange(late, of: Self.task, isNew: false, at: Self.start)
                    let isUnchanged = SQLLedger.unchangedCondition(
                        version,
                        try await other.database.read { try $0.time() }
                    )
                    return try await !other.database.run(change.statement(where: isUnchanged)).isEmpty
                }
                // It changes nothing.
                other.recordCache.tasksWithUnknownOutcome.withLock { _ = $0.insert(Self.task) }
                try await other.decide(about: Self.task, lookingUp: nil) { _, _ in }
                #expect(try await !keepLate())
                try await other.delete(Self.task)
                #expect(try await !keepLate())
                #expect(try await Self.claim("a", token: 1, in: other))
                #expect(try await !keepLate())
                #expect(try await other.tasks(of: "s", .all).records["t"]?.failuresInARow == 0)
            }
        }

        /// The clock of the ledger decides, also where a worker takes it to show something else.
        @Test
        func aDecisionBasedOnAWrongTimeIsRetried() async throws {
            try await Kind.postgreSQL.withDatabase { open in
                let ledger = try await SQLLedger(open())
                #expect(try await Self.claim("a", token: 1, in: ledger))
                let now = try await ledger.tasks(of: "s", .all).now
                for error in [Duration.seconds(-3_600), .seconds(3_600)] {
                    _ = try await ledger.tasks(of: "s", .all)
                    ledger.recordCache.observe(now + error, asked: .now)
                    let time = try await ledger.decide(about: Self.task, lookingUp: nil) { _, reading in reading.now }
                    #expect(abs((time - now).milliseconds) < 600_000)
                }
            }
        }

        // MARK: Runs and their effects

        /// What a run does in the database of the ledger is kept with its end, or not at all.
        @Test(arguments: Kind.allCases)
        func aRunEndsInTheTransactionOfItsEffect(_ kind: Kind) async throws {
            try await kind.withDatabase { open in
                let database = try await open()
                let ledger = try await SQLLedger(database)
                try await database.write { try $0.run("CREATE TABLE effects (place bigint NOT NULL)") }
                #expect(try await Self.claim("a", token: 1, in: ledger))
                for isUndone in [true, false] {
                    do {
                        try await database.write { transaction in
                            try transaction.run("INSERT INTO effects VALUES (\(1))")
                            let isTaken = try SQLLedger.decide(about: Self.task, in: transaction) { record, reading in
                                try Self.finish("a", &record, at: reading.now)
                            }
                            #expect(isTaken)
                            if isUndone { throw Undo() }
                        }
                    } catch is Undo {}
                    let effects = try await database.read { try $0.rows("SELECT place FROM effects").count }
                    let runs = try await ledger.runHistory(of: Self.task, since: nil, through: nil, limit: 10).filter(
                        \.hasEnded
                    ).count
                    #expect((effects, runs) == (isUndone ? (0, 0) : (1, 1)))
                }
            }
        }

        /// PostgreSQL knows no text with a zero byte, which the message of an error may have.
        @Test(arguments: Kind.allCases)
        func aRunEndsWhateverItsErrorSays(_ kind: Kind) async throws {
            try await kind.withDatabase { open in
                let ledger = try await SQLLedger(open())
                #expect(try await Self.claim("a", token: 1, in: ledger))
                let isTaken = try await ledger.decide(about: Self.task, lookingUp: nil) { record, reading in
                    try Self.finish("a", &record, as: .failed(reason: "zero: \0, and more"), at: reading.now)
                }
                #expect(isTaken)
                let account = try await ledger.runHistory(of: Self.task, since: nil, through: nil, limit: 10)
                guard case .run(let run) = account.first(where: \.hasEnded) else {
                    Issue.record("the end is not in the account")
                    return
                }
                #expect(run.detail == "zero: \u{FFFD}, and more")
            }
        }

        // MARK: Versions

        @Test(arguments: Kind.allCases)
        func aRecordOfANewerVersionIsLeftAlone(_ kind: Kind) async throws {
            try await kind.withDatabase { open in
                let database = try await open()
                let ledger = try await SQLLedger(database)
                #expect(try await Self.claim("a", token: 1, in: ledger))
                func replace(_ text: String, by other: String) async throws {
                    let count = try await database.write { transaction in
                        try transaction.run(
                            """
                            UPDATE schedule_tasks SET record = replace(record, \(text), \(other))
                            WHERE record LIKE \("%" + text + "%")
                            """
                        )
                    }
                    try #require(count == 1, "no record has \(text)")
                }
                // What newer code adds and older code need not know.
                try await replace(#""version":3"#, by: #""version":3,"weather":{"isNice":true}"#)
                #expect(try await ledger.tasks(of: "s", .all).records["t"]?.open.count == 1)
                try await replace(#""version":3"#, by: #""version":4"#)
                let error = await #expect(throws: ScheduleError.self) {
                    try await Self.claim("b", token: 2, in: ledger)
                }
                #expect(error?.code == .newerSchema)
                #expect(error?.message.contains("\"t\"") == true && error?.message.contains("update") == true)
                // Workers go on with the other tasks.
                let tasks = try await ledger.tasks(of: "s", .all)
                #expect(tasks.records.isEmpty && tasks.problems.mapValues(\.code) == ["t": .newerSchema])
                // It can be forgotten.
                #expect(try await ScheduleLedger(ledger).forget("t", in: "s"))
                #expect(try await Self.claim("b", token: 2, in: ledger))
            }
        }

        @Test(arguments: Kind.allCases)
        func newerTablesAreRefused(_ kind: Kind) async throws {
            try await kind.withDatabase { open in
                let database = try await open()
                _ = try await SQLLedger(database)
                try await database.write { transaction in
                    try transaction.run("UPDATE schema_versions SET version = 99 WHERE component = 'schedule'")
                }
                let error = await #expect(throws: StorageError.self) { try await SQLLedger(database) }
                #expect(error?.code == .newerSchema)
            }
        }

        // MARK: What grows

        @Test(arguments: Kind.allCases)
        func aLongHistoryIsPurgedInSteps(_ kind: Kind) async throws {
            try await kind.withDatabase { open in
                let database = CrashPointStore(try await open(), failingAt: [])
                var ledger = try await SQLLedger(database)
                ledger.purgeBatchSize = 3
                #expect(try await Self.claim("a", token: 1, in: ledger))
                try await ledger.decide(about: Self.task, lookingUp: nil) { record, _ in
                    // Five at the same time, and one after the other.
                    record?.news = (0..<20).map { number in
                        let time = Self.start + .seconds(max(0, number - 4))
                        var run = RunRecord(Occurrence("\(number)", .schedule, time), due: time)
                        run.endTime = time
                        return .run(run)
                    }
                }
                let countBefore = database.transactionCount
                // The last one ended at 15 s.
                #expect(try await ledger.purge(Self.task, endedBefore: Self.start + .seconds(15)) == 19)
                #expect(database.transactionCount - countBefore > 4)
                #expect(
                    try await ledger.runHistory(of: Self.task, since: nil, through: nil, limit: 100).filter(\.hasEnded)
                        .count == 1
                )
            }
        }

        @Test(arguments: Kind.allCases)
        func workersThatAreGoneLeaveNoRow(_ kind: Kind) async throws {
            try await kind.withDatabase { open in
                let database = try await open()
                let ledger = try await SQLLedger(database)
                func report(_ worker: String) async throws -> [String] {
                    let report = WorkerHeartbeat(worker)
                    return try await ledger.storeHeartbeat(report, of: "s", counter: nil).reports.map(\.worker)
                }
                for worker in ["a", "b", "c"] { _ = try await report(worker) }
                try await database.write { transaction in
                    try transaction.run("UPDATE schedule_workers SET seen_ms = seen_ms - 86400001 WHERE worker <> 'c'")
                }
                #expect(try await report("b") == ["b", "c"])

                #expect(try await database.read { try $0.rows("SELECT worker FROM schedule_workers").count } == 2)
            }
        }

        // MARK: What is decided

        /// Begins an attempt of a task that is due each second, and is added if it is not there.
        static func claim(_ attempt: String, token: Int64, in ledger: SQLLedger) async throws -> Bool {
            try await ledger.decide(about: task, lookingUp: nil) { record, _ in
                let timetable = try definition.validated(as: task.task)
                var known = record ?? TaskRecord(definition, revision: nil, at: start, by: timetable)
                let holder = RunRecord.Holder(
                    attemptIdentifier: attempt,
                    worker: "w",
                    token: FencingToken(rawValue: token),
                    slot: nil
                )
                let answer = known.claim(holder, at: start + .seconds(token), by: timetable)
                record = known
                if case .run = answer { return true }
                return false
            }
        }

        static func finish(_ attempt: String, in ledger: SQLLedger) async throws {
            _ = try await ledger.decide(about: task, lookingUp: nil) { record, _ in
                // Before the next time at which it is due.
                try finish(attempt, &record, at: start)
            }
        }

        private static func finish(
            _ attempt: String,
            _ record: inout TaskRecord?,
            as ending: RunEnding = .succeeded,
            at now: UnixTime
        ) throws -> Bool {
            try record?.finish(attempt, as: ending, at: now, by: definition.validated(as: task.task)) ?? false
        }

        private static let definition = TaskDefinition(.every(.seconds(1)))
    }

    private struct Undo: Error {}

    extension AccountEntry {
        fileprivate var hasEnded: Bool {
            if case .run(let run) = self { run.endTime != nil } else { false }
        }
    }

#endif
