// SPDX-License-Identifier: Apache-2.0

#if GRDB && PostgreSQL && os(Linux)

    import TestSupport
    import TrialSupport

    @testable import ScheduleWorker

    /// In what the hosts of workers differ: the clocks of half of them are 2 s off, and half of them have another edition of the
    /// time zone database, in which the clocks of a region show a second more.
    struct TrialHosts {
        private let clocks: [ClockShim?]
        private let timeZones: [TestDatabase]

        /// - Parameter log: is told how far each clock is ahead of that of the ledger.
        init(_ count: Int, log: TrialLog) throws {
            clocks = try (0..<count).map { number in
                let distance = [Duration.zero, .seconds(2), .zero, .seconds(-2)][number % 4]
                log.insert([Int64(distance / .microseconds(1))], of: number, into: "clock")
                guard distance != .zero else { return nil }
                let clock = try ClockShim()
                clock.jumpWallClock(by: distance)
                return clock
            }
            timeZones = try (0...1).map { secondsAhead in
                // Without a rule for later times, the last offset stays.
                try TestDatabase([WorkerPlan.timeZone: TestFile(changes: [(0, secondsAhead)], footer: "")])
            }
        }

        /// What a process on a host has in its environment.
        func environment(of number: Int) -> [String: String] {
            var environment = clocks[number]?.environment ?? [:]
            environment["TZDIR"] = timeZones[number / 2 % 2].path
            return environment
        }
    }

#endif
