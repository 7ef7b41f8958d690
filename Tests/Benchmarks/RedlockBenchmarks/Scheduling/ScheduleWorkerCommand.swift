// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import ArgumentParser
    import Foundation
    import LocalRedis
    import Redlock
    import Synchronization
    import TaskScheduling

    /// Measures one worker with scheduled tasks, in a process that does nothing else.
    struct ScheduleWorkerCommand: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "schedule-worker",
            abstract: "Measures once and prints a line of JSON; the coordinator starts it.",
            shouldDisplay: false
        )

        @Option(help: "The directory of the lock nodes.")
        var nodes: String
        @Option(help: "The port of PostgreSQL, or the directory of a Redis server.")
        var ledger: LedgerServer
        @Option(help: "When the tasks are due.")
        var workload: ScheduleRow.Workload
        @Option(help: "How many tasks.")
        var tasks: Int
        @Option(help: "For how long it measures.")
        var seconds: Double

        func run() async throws {
            let redlock = try RedlockClient(nodes: LocalRedisSet.load(directory: nodes).urls)
            let name = "benchmark-\(MonotonicClock.now)"
            // As many transactions at a time as tasks, as the limit has them; and as many as a worker has by default at least.
            let ledger = try await ledger.ledger(connectionCount: max(4, min(tasks, 16)), isCounted: workload == .idle)
            let scheduler = try TaskScheduler(redlock, name: name, ledger: ledger, worker: "worker")
            let tally = RunTally()
            for number in 0..<tasks {
                try scheduler.add(
                    ScheduledTask("task-\(number)", schedule: schedule(ofTask: number)) { run in
                        tally.count(run)
                        try await Task.sleep(for: .milliseconds(1))
                    }
                )
            }
            let events = scheduler.events.subscribe()
            let telling = Task { for await event in events { tell(event) } }
            defer { telling.cancel() }
            let work = Task { try await scheduler.run() }
            try await waitUntilAllAreKnown(ledger, name)
            if workload == .rate { try await fillWithWork(ledger, name) }
            let measurement = try await measure(tally)
            scheduler.drain()
            try await work.value
            await redlock.shutdown()
            print(String(decoding: try JSONEncoder().encode(measurement), as: UTF8.self))
        }

        /// Tells why nothing runs, which the coordinator shows if this process fails.
        private func tell(_ event: ScheduleEvent) {
            guard case .standingAside(_, let reason) = event else { return }
            FileHandle.standardError.write(Data("\(reason)\n".utf8))
        }

        private func schedule(ofTask number: Int) -> Schedule {
            switch workload {
            // Seldom due by itself: what runs are times of the past.
            case .rate: .every(.seconds(3_600))
            // Intervals that differ, so that the tasks are not due at the same moment.
            case .lateness: .every(.milliseconds(250 + 13 * number))
            case .idle: .at(Date.now + 86_400)
            }
        }

        private func waitUntilAllAreKnown(_ ledger: ScheduleLedger, _ scheduler: String) async throws {
            for _ in 0..<240 {
                if try await ledger.status(of: scheduler).count == tasks { return }
                try await Task.sleep(for: .milliseconds(250))
            }
            throw BenchmarkError("the scheduler did not add its \(tasks) tasks to the ledger within a minute")
        }

        /// Has each task run again for every hour since 2000, one after the other: none ever waits until it is due.
        private func fillWithWork(_ ledger: ScheduleLedger, _ scheduler: String) async throws {
            let start = Date(timeIntervalSince1970: 946_684_800)
            for number in 0..<tasks {
                try await ledger.backfill(
                    "task-\(number)",
                    in: scheduler,
                    key: "benchmark",
                    from: start,
                    through: Date.now - 3_600
                )
            }
        }

        private func measure(_ tally: RunTally) async throws -> ScheduleMeasurement {
            // What was asked at the beginning has its answers by then.
            try await Task.sleep(for: .seconds(1))
            var measurement = ScheduleMeasurement(seconds: seconds, runs: 0)
            let queries = try await ledger.queries {
                tally.clear()
                let usage = ProcessUsage.now
                let begin = MonotonicClock.now
                try await Task.sleep(for: .seconds(seconds))
                measurement.seconds = Double(MonotonicClock.now - begin) / 1e9
                measurement.processorSeconds = ProcessUsage.now.processorSeconds - usage.processorSeconds
                (measurement.runs, measurement.lateness) = (tally.state.count, tally.state.lateness.latency)
            }
            if workload == .idle { measurement.queries = queries }
            return measurement
        }
    }

    /// How many runs there were, and how late they started.
    private final class RunTally: Sendable {
        struct State {
            var count = 0
            var lateness = LatencyRecord()
        }

        private let counted = Mutex(State())

        var state: State { counted.withLock(\.self) }

        func clear() { counted.withLock { $0 = State() } }

        func count(_ run: Run) {
            let lateness = Date.now.timeIntervalSince(run.occurrence.scheduledFor)
            counted.withLock { state in
                state.count += 1
                state.lateness.record(nanoseconds: Int64(lateness * 1e9))
            }
        }
    }

    extension ScheduleRow.Workload: ExpressibleByArgument {}

#endif
