// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import ArgumentParser
    import Foundation
    import Redlock
    import TaskScheduling

    /// Measures how fast the next time of a schedule is found, beside croniter, a library for Python.
    ///
    /// A second is one of processor time, so that the figures survive a busy machine.
    struct TimetablesCommand: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "timetables",
            abstract: "Measures how many times of schedules are found in a second, beside croniter of Python."
        )

        @Option(help: "How often everything is measured; what is told is the median.")
        var rounds: Int = 3
        @Option(help: "How long one measurement of one expression goes on.")
        var seconds: Double = 0.5
        @Flag(help: "Fails if an expression is too slow, or croniter is not there.")
        var check = false

        /// What every expression has to reach.
        private static let target = (timesPerSecond: 1e6, ratio: 20.0)

        /// From times that follow on each other to those that are years apart.
        private static let expressions = [
            "* * * * *", "*/10 8-17 * * 1-5", "30 2 * * *", "0 0 1 * *", "0 9 13 * 5", "0 0 29 2 *",
        ]

        private static let timeZone = "Europe/Berlin"

        func validate() throws {
            guard rounds > 0 else { throw ValidationError("--rounds must be 1 at least") }
            guard seconds > 0 else { throw ValidationError("--seconds must be above 0") }
        }

        func run() async throws {
            var own = Array(repeating: [Double](), count: Self.expressions.count)
            var ratios = own
            for _ in 1...rounds {
                let croniter = try await measureCroniter()
                for (place, expression) in Self.expressions.enumerated() {
                    let timesPerSecond = try measure(expression)
                    own[place].append(timesPerSecond)
                    if let croniter { ratios[place].append(timesPerSecond / croniter[place]) }
                }
            }
            try show(own.map { $0.median ?? 0 }, ratios.map(\.median))
        }

        /// How many times are found in a second, each behind the one before.
        private func measure(_ expression: String) throws -> Double {
            let timetable = try Timetable(.cron(expression, timeZone: Self.timeZone), task: "benchmark")
            let start = timetable.position(at: UnixTime(Date(timeIntervalSince1970: 1_767_225_600)))
            let (begin, end) = (ProcessUsage.now.processorSeconds, MonotonicClock.now + Int64(seconds * 1e9))
            var (place, count) = (start, 0)
            while MonotonicClock.now < end {
                for _ in 0..<1_000 { place = timetable.next(after: place) ?? start }
                count += 1_000
            }
            return Double(count) / (ProcessUsage.now.processorSeconds - begin)
        }

        /// The same with croniter, for each expression; nil if it is not there.
        private func measureCroniter() async throws -> [Double]? {
            guard let python = ChildProcess.inPath("python3") else { return nil }
            let arguments = ["-c", Self.program, Self.timeZone, "\(seconds)"] + Self.expressions
            let output = try await ChildProcess(executable: python, arguments: arguments).run().output
            let timesPerSecond = output.split(separator: "\n").compactMap { Double($0) }
            return timesPerSecond.count == Self.expressions.count ? timesPerSecond : nil
        }

        private static let program = """
            import datetime, sys, time, zoneinfo
            try:
                from croniter import croniter
            except ImportError:
                sys.exit()
            start = datetime.datetime(2026, 1, 1, tzinfo=zoneinfo.ZoneInfo(sys.argv[1]))
            end = start.replace(year=2150).timestamp()
            for expression in sys.argv[3:]:
                search, count, begin = croniter(expression, start), 0, time.process_time()
                last = time.monotonic() + float(sys.argv[2])
                while time.monotonic() < last:
                    for _ in range(10):
                        found = search.get_next()
                    count += 10
                    if found > end:
                        search = croniter(expression, start)
                print(count / (time.process_time() - begin))
            """

        /// Prints a line for each expression.
        ///
        /// - Throws: `ExitCode` if a target is missed, and that is to be checked.
        private func show(_ timesPerSecond: [Double], _ ratios: [Double?]) throws {
            var table = TextTable(columns: ["next times in \(Self.timeZone)", "times/s", "to croniter", ""])
            var isMet = true
            for (place, expression) in Self.expressions.enumerated() {
                let (own, ratio) = (timesPerSecond[place], ratios[place])
                let isFastEnough = own >= Self.target.timesPerSecond && ratio ?? 0 >= Self.target.ratio
                isMet = isMet && isFastEnough
                table.add([
                    expression,
                    NumberText.grouped(own),
                    ratio.map { NumberText.grouped($0) } ?? "-",
                    isFastEnough ? "met" : ratio == nil ? "not compared" : "MISSED",
                ])
            }
            print(table.lines.joined(separator: "\n"))
            if ratios.contains(nil) { print("croniter is not there: install it with pip for the python3 in PATH") }
            if check, !isMet { throw ExitCode.failure }
        }
    }

#endif
