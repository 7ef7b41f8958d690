// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import FencedStorage
    import Redlock
    import TaskScheduling

    /// Schedulers as they are often written, each with one mistake that a trial must find, and one without.
    ///
    /// Each has one task, named like it, that is due every three seconds and takes 200 ms. Nothing of the module is in them but the
    /// time zones.
    enum MakeshiftScheduler: String, CaseIterable {
        /// A row stands for each time, which is due by the clock of the database. It works while no process fails.
        case rows
        /// Nothing tells one time from another but a lock with the name of the task, which is free again after the work.
        case nameLock
        /// A row stands for the instant of each time: hosts with other editions of the time zone database find another one.
        case instants
        /// The rows are deleted a second after the work, and nothing else remembers it.
        case purgedRows
        /// A time is due by the clock of the worker's host.
        case hostClock

        /// Seconds from one time to the next: clocks that are 2 s off, and time zones that are 1 s apart, never meet at one.
        static let interval: Int64 = 3

        /// Runs all of them until the process is killed.
        static func runAll(_ redlock: RedlockClient, _ database: PostgreSQLDatabase) async throws {
            // Rather behind the clock of the database than ahead of it.
            let clock = try await database.read { try $0.clockMilliseconds() }
            let distance = clock - redlock.runtime.wallTime().milliseconds - 2
            try await withThrowingTaskGroup(of: Void.self) { group in
                for scheduler in allCases {
                    let ahead = scheduler.usesHostClock ? 0 : distance
                    group.addTask { try await scheduler.run(redlock, database, clockAhead: ahead) }
                }
                try await group.waitForAll()
            }
        }

        private var usesHostClock: Bool { [.nameLock, .purgedRows, .hostClock].contains(self) }

        private func run(_ redlock: RedlockClient, _ database: PostgreSQLDatabase, clockAhead: Int64) async throws {
            func now() -> Int64 { redlock.runtime.wallTime().milliseconds + clockAhead }
            let rules = try self == .instants ? TimeZoneRules(WorkerPlan.timeZone) : .utc
            var time = (now() / 1_000 / Self.interval + 1) * Self.interval
            while true {
                let due = (time - Int64(rules.offset(atSecondsSince1970: time))) * 1_000
                try await Task.sleep(for: .milliseconds(max(0, due - now())))
                if self == .nameLock {
                    try await withLock(redlock) { [time] in try await work(at: time, due: due, redlock) }
                } else if try await take(due, in: database) {
                    try await work(at: time, due: due, redlock)
                }
                time += Self.interval
            }
        }

        private func work(at time: Int64, due: Int64, _ redlock: RedlockClient) async throws {
            let clock = Int64(redlock.runtime.wallTime() / .microseconds(1))
            ScheduleWorker.tell("started \(rawValue) \(LocalDateTime(secondsSince1970: time)) \(due) 1 0 \(clock)")
            try await Task.sleep(for: .milliseconds(200))
        }

        /// Runs the body unless another worker has the lock of the task.
        private func withLock(_ redlock: RedlockClient, _ body: @escaping @Sendable () async throws -> Void)
            async throws
        {
            do {
                try await redlock.withLock(rawValue, options: LockOptions(ttl: .seconds(1), wait: .never)) { _ in
                    try await body()
                }
            } catch let error as RedlockError where error.code == .timedOut {
                // Another worker runs it.
            }
        }

        /// Whether this worker is the first that comes for a time, as far as the rows tell.
        private func take(_ time: Int64, in database: PostgreSQLDatabase) async throws -> Bool {
            try await database.write { transaction in
                if self == .purgedRows {
                    let clock = transaction.dialect.clock
                    try transaction.run(
                        "DELETE FROM taken WHERE scheduler = \(rawValue) AND taken_ms < \(sql: clock) - 1000"
                    )
                }
                let count = try transaction.run(
                    """
                    INSERT INTO taken (scheduler, time, taken_ms)
                    VALUES (\(rawValue), \(time), \(sql: transaction.dialect.clock)) ON CONFLICT DO NOTHING
                    """
                )
                return count == 1
            }
        }
    }

#endif
