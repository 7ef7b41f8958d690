// SPDX-License-Identifier: Apache-2.0

#if SQLite

    import Dispatch
    import FencedStorage
    import Foundation
    import TestSupport
    import Testing

    /// What an SQLite database promises beyond what all databases do.
    @Suite(.timeLimit(.minutes(1)))
    struct SQLiteDatabaseTests {
        @Test
        func aWriteIsOnTheDiskBeforeItIsConfirmed() async throws {
            try await withFile { path in
                let database = try await SQLiteDatabase(path: path)
                let settings = try await database.write { transaction in
                    try ["journal_mode", "synchronous", "foreign_keys"].map { name in
                        try transaction.row("PRAGMA \(identifier: name)")?.values
                    }
                }
                // 2 is FULL: the log is synchronised at every commit, and not only when it goes into the file.
                #expect(settings == [[.text("wal")], [.integer(2)], [.integer(1)]])
            }
        }

        /// Else a moment that the caller has just read would lie in the future.
        @Test
        func theClockIsNotBehindThatOfTheProcess() async throws {
            try await withFile { path in
                let behindCount = try await SQLiteDatabase(path: path).read { transaction in
                    try (0..<2_000).count { _ in
                        let before = Int64(Date().timeIntervalSince1970 * 1_000 - 0.001)
                        return try transaction.clockMilliseconds() < before
                    }
                }
                #expect(behindCount == 0)
            }
        }

        @Test("Processes that make the file at the same moment, and then write, lose nothing")
        func severalProcesses() async throws {
            try await withFile { path in
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for _ in 0..<8 {
                        group.addTask {
                            let database = try await SQLiteDatabase(path: path)
                            try await database.migrate("counts", [Self.makeCount])
                            for _ in 0..<25 {
                                try await database.write { transaction in
                                    let count = try Self.count(in: transaction)
                                    try transaction.run("UPDATE counts SET count = \(count + 1)")
                                }
                            }
                        }
                    }
                    try await group.waitForAll()
                }
                let count = try await SQLiteDatabase(path: path).read { try Self.count(in: $0) }
                #expect(count == 8 * 25)
            }
        }

        // MARK: Waiting

        @Test
        func aReadDoesNotWaitForAWrite() async throws {
            try await withFile { path in
                let database = try await SQLiteDatabase(path: path)
                try await database.migrate("counts", [Self.makeCount])
                try await whileWriting(to: database) {
                    let count = try await database.read { try Self.count(in: $0) }
                    #expect(count == 0)
                }
                #expect(try await database.read { try Self.count(in: $0) } == 1)
            }
        }

        @Test
        func aWriteWaitsForAnotherProcessNoLongerThanItMay() async throws {
            try await withFile { path in
                let other = try await SQLiteDatabase(path: path)
                try await other.migrate("counts", [Self.makeCount])
                let database = try await SQLiteDatabase(path: path, busyTimeout: .milliseconds(50))
                try await whileWriting(to: other) {
                    let error = await #expect(throws: StorageError.self) {
                        try await database.write { try $0.run("UPDATE counts SET count = 7") }
                    }
                    #expect(error?.code == .conflict)
                }
                try await database.write { try $0.run("UPDATE counts SET count = count + 7") }
                let count = try await database.read { try Self.count(in: $0) }
                #expect(count == 8)
            }
        }

        @Test
        func aListenerIsToldOfTheWritesOfAnotherProcess() async throws {
            try await withFile { path in
                let database = try await SQLiteDatabase(path: path)
                try await database.migrate("counts", [Self.makeCount])
                let other = try await SQLiteDatabase(path: path)
                var count = 0
                for await _ in database.changes(of: "counts") {
                    count = try await database.read { try Self.count(in: $0) }
                    if count == 5 { break }
                    try await other.write { try $0.run("UPDATE counts SET count = count + 1") }
                }
                #expect(count == 5)
            }
        }

        /// A slow disk confirms a commit some time after the files have changed, and only then others see it.
        @Test
        func aListenerIsToldAgainSomeTimeAfterTheFilesHaveChanged() async throws {
            try await withFile { path in
                let database = try await SQLiteDatabase(path: path)
                let lastChange = ContinuousClock.now
                for await _ in database.changes(of: "counts")
                where ContinuousClock.now - lastChange > .milliseconds(300) {
                    return
                }
                Issue.record("there was no such element")
            }
        }

        // MARK: Cancellation

        @Test
        func aCancelledWriteDoesNotWaitForAnotherProcess() async throws {
            try await withFile { path in
                let other = try await SQLiteDatabase(path: path)
                try await other.migrate("counts", [Self.makeCount])
                // Longer than the test may take.
                let database = try await SQLiteDatabase(path: path, busyTimeout: .seconds(3_600))
                try await whileWriting(to: other) {
                    let writing = Task { try await database.write { try $0.run("UPDATE counts SET count = 7") } }
                    try await Task.sleep(for: .milliseconds(20))
                    writing.cancel()
                    await #expect(throws: CancellationError.self) { try await writing.value }
                }
                #expect(try await database.read { try Self.count(in: $0) } == 1)
            }
        }

        @Test("A cancelled statement ends, and the transaction behind it is not harmed")
        func cancelledStatement() async throws {
            let database = try await SQLiteDatabase.inMemory()
            try await database.migrate("counts", [Self.makeCount])
            let isInside = AsyncStream.makeStream(of: Void.self)
            let counting = Task {
                try await database.write { transaction in
                    try transaction.run("UPDATE counts SET count = 7")
                    isInside.continuation.yield()
                    // It counts for ever.
                    try transaction.run(
                        """
                        WITH RECURSIVE number(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM number)
                        SELECT max(n) FROM number
                        """
                    )
                }
            }
            for await _ in isInside.stream { break }
            counting.cancel()
            await #expect(throws: CancellationError.self) { try await counting.value }
            #expect(try await database.read { try Self.count(in: $0) } == 0)
        }

        @Test
        func aCancelledWriteLeavesNothing() async throws {
            let database = try await SQLiteDatabase.inMemory()
            try await database.migrate("counts", [Self.makeCount])
            let writing = Task {
                try await whileWriting(to: database) { withUnsafeCurrentTask { $0?.cancel() } }
            }
            await #expect(throws: CancellationError.self) { try await writing.value }
            #expect(try await database.read { try Self.count(in: $0) } == 0)
        }

        // MARK: Statements

        /// What SQLite would take in another sense than it was meant.
        @Test(arguments: [
            // The second would never run.
            "UPDATE counts SET count = 1; UPDATE counts SET count = 2",
            // Read up to the zero byte, it would change all rows.
            "UPDATE counts SET count = 1\0 WHERE count = 7",
            // A column that is not there would be a text.
            "UPDATE counts SET count = 1 WHERE \"cuont\" <> 7",
            // Without a value, it would stand for NULL.
            "UPDATE counts SET count = ?",
            "",
        ])
        func statementsWithAnotherMeaningAreRefused(_ text: String) async throws {
            let database = try await SQLiteDatabase.inMemory()
            try await database.migrate("counts", [Self.makeCount])
            let error = await #expect(throws: StorageError.self) {
                try await database.write { try $0.run(SQL(stringLiteral: text)) }
            }
            #expect(error?.code == .refused)
            #expect(try await database.read { try Self.count(in: $0) } == 0)
            // A semicolon at the end is none of these.
            try await database.write { try $0.run("UPDATE counts SET count = 1; -- the end") }
        }

        @Test("Behind a statement that ends the transaction, nothing is written without the guard")
        func endedTransaction() async throws {
            let database = try await SQLiteDatabase.inMemory()
            try await database.migrate("counts", [Self.makeCount])
            let error = await #expect(throws: StorageError.self) {
                try await database.write { transaction in
                    try transaction.run("UPDATE counts SET count = 1")
                    _ = try? transaction.run("COMMIT")
                    _ = try? transaction.run("UPDATE counts SET count = 2")
                }
            }
            #expect(error?.code == .outcomeUnknown)
            #expect(try await database.read { try Self.count(in: $0) } == 1)
        }

        @Test
        func emptyValuesAreNotNull() async throws {
            let database = try await SQLiteDatabase.inMemory()
            let row = try await database.read { transaction in
                try transaction.row("SELECT \("") AS text, \([UInt8]()) AS bytes, \("a\0b") AS zero")
            }
            #expect(row?.values == [.text(""), .blob([]), .text("a\0b")])
        }

        @Test("The count of changed rows is that of the statement, and not of one before it")
        func affectedRowCounts() async throws {
            let database = try await SQLiteDatabase.inMemory()
            try await database.migrate("counts", [Self.makeCount])
            let counts = try await database.write { transaction in
                try [
                    transaction.run("UPDATE counts SET count = 1"),
                    transaction.run("CREATE TABLE more (count integer)"),
                    transaction.run("UPDATE counts SET count = 2 WHERE count = 7"),
                ]
            }
            #expect(counts == [1, 0, 0])
        }

        @Test("Errors name the table, and never the values")
        func errorsShowNoValues() async throws {
            let database = try await SQLiteDatabase.inMemory()
            try await database.write { transaction in
                try transaction.run("CREATE TABLE users (name text PRIMARY KEY)")
                try transaction.run("INSERT INTO users VALUES (\("hunter2"))")
            }
            let error = await #expect(throws: StorageError.self) {
                try await database.write { try $0.run("INSERT INTO users VALUES (\("hunter2"))") }
            }
            #expect(error?.message == "UNIQUE constraint failed: users.name")
        }

        @Test
        func whatIsNoDatabaseIsToldWithItsPath() async throws {
            try await withFile { path in
                try Data(repeating: 7, count: 4_096).write(to: URL(filePath: path))
                for place in [path, path + "/missing/data.sqlite"] {
                    let error = await #expect(throws: StorageError.self) { _ = try await SQLiteDatabase(path: place) }
                    #expect(error?.code == .unreachable)
                    #expect(error?.message.contains(place) == true, "\(String(describing: error))")
                }
            }
        }

        // MARK: Support

        private static let makeCount = Migration { transaction in
            try transaction.run("CREATE TABLE counts (count integer NOT NULL)")
            try transaction.run("INSERT INTO counts VALUES (0)")
        }

        private static func count(in transaction: any SQLTransaction) throws -> Int {
            try transaction.row("SELECT count FROM counts")?.get("count") ?? -1
        }

        private func withFile(_ body: (String) async throws -> Void) async throws {
            try await withFolder { try await body($0.path + "/data.sqlite") }
        }

        /// Runs the body while another transaction has set the count to 1 and is not committed yet.
        private func whileWriting(to database: SQLiteDatabase, _ body: () async throws -> Void) async throws {
            let isInside = AsyncStream.makeStream(of: Void.self)
            let mayGoOn = DispatchSemaphore(value: 0)
            async let writing = database.write { transaction in
                try transaction.run("UPDATE counts SET count = 1")
                isInside.continuation.yield()
                mayGoOn.wait()
            }
            for await _ in isInside.stream { break }
            do {
                try await body()
            } catch {
                mayGoOn.signal()
                throw error
            }
            mayGoOn.signal()
            try await writing
        }
    }

#endif
