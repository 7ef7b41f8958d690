// SPDX-License-Identifier: Apache-2.0

#if GRDB

    import Foundation
    package import GRDB

    /// Keeps what the processes of a trial tell, in tables of its own, and answers questions about them in SQL.
    ///
    /// A process tells something by a line on its standard output: the name of a table, and a word for each of its columns, such
    /// as `lead 3.1 1767225600000042`. Two more columns say which process it was, and when it was heard (`process`,
    /// `heard_ns`, nanoseconds since the trial began). Lines of no table stand in `other`, and what was done to the processes and
    /// servers in `fault`.
    ///
    /// So a trial is judged by what its processes said, and not by the tables of what is tried.
    package final class TrialLog: Sendable {
        private let database: DatabaseQueue
        /// The columns of each table.
        private let tables: [String: [String]]
        private let began = ContinuousClock.now
        /// When the trial began by the clock of this machine, in microseconds since 1970.
        package let beganMicroseconds = Int64(Date().timeIntervalSince1970 * 1_000_000)

        /// A log without any entries.
        ///
        /// - Parameter tables: the names of the tables, with their columns. What looks like a number is one.
        package init(tables: [String: [String]]) throws {
            self.tables = tables
            database = try Self.database()
            try database.write { database in
                let ownTables = ["other": ["line"], "fault": ["what"]]
                for (table, columns) in tables.merging(ownTables, uniquingKeysWith: { $1 }) {
                    // Without a type, or with one for numbers, a column keeps texts that are none as they are.
                    let columns = columns.map { "\($0) NUMERIC" }.joined(separator: ", ")
                    try database.execute(sql: "CREATE TABLE \(table) (process INTEGER, heard_ns INTEGER, \(columns))")
                }
            }
        }

        /// In the file that `REDLOCK_TRIAL_LOG` names, for questions that no judge asks, also while the trial runs; otherwise in
        /// memory.
        private static func database() throws -> DatabaseQueue {
            guard let path = ProcessInfo.processInfo.environment["REDLOCK_TRIAL_LOG"] else {
                return try DatabaseQueue()
            }
            for suffix in ["", "-wal", "-shm"] { try? FileManager.default.removeItem(atPath: path + suffix) }
            var configuration = Configuration()
            configuration.journalMode = .wal
            configuration.prepareDatabase { try $0.execute(sql: "PRAGMA synchronous = OFF") }
            return try DatabaseQueue(path: path, configuration: configuration)
        }

        /// Nanoseconds since the trial began.
        package var nanoseconds: Int64 { Int64((ContinuousClock.now - began) / .nanoseconds(1)) }

        /// Writes down the lines that a process told, all at once: many processes tell much.
        package func record(_ lines: [String], from process: Int) {
            write { database in
                for line in lines {
                    let words = line.split(separator: " ").map(String.init)
                    if let table = words.first, self.tables[table]?.count == words.count - 1 {
                        try self.insert(Array(words.dropFirst()), of: process, into: table, database)
                    } else {
                        try self.insert([line], of: process, into: "other", database)
                    }
                }
            }
        }

        /// Writes down what is done to a process, or to a server of that number.
        package func note(fault: String, of victim: Int) {
            insert([fault], of: victim, into: "fault")
        }

        /// Writes a row of one of the tables, which the judge found elsewhere.
        package func insert(_ row: [(any DatabaseValueConvertible)?], of process: Int, into table: String) {
            write { try self.insert(row, of: process, into: table, $0) }
        }

        private func insert(
            _ row: [(any DatabaseValueConvertible)?],
            of process: Int,
            into table: String,
            _ database: Database
        ) throws {
            let places = row.map { _ in "?" }.joined(separator: ", ")
            let statement = try database.cachedStatement(sql: "INSERT INTO \(table) VALUES (?, ?, \(places))")
            try statement.execute(arguments: StatementArguments([process, nanoseconds] + row))
        }

        private func write(_ body: (Database) throws -> Void) {
            do { try database.write(body) } catch { fatalError("the log of a trial cannot be written: \(error)") }
        }

        /// The rows that answer a question.
        package func rows(_ question: String, _ arguments: StatementArguments = []) throws -> [Row] {
            try database.read { try Row.fetchAll($0, sql: question, arguments: arguments) }
        }

        /// The first value of the first row; nil if there is none, or it is NULL.
        package func value<Value: DatabaseValueConvertible>(
            _ question: String,
            _ arguments: StatementArguments = []
        ) throws -> Value? {
            try database.read { try Value.fetchOne($0, sql: question, arguments: arguments) }
        }

        /// How many rows answer a question.
        package func count(_ question: String, _ arguments: StatementArguments = []) throws -> Int {
            try value("SELECT count(*) FROM (\(question))", arguments) ?? 0
        }
    }

#endif
