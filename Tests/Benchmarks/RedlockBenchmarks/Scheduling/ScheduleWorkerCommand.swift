// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import ArgumentParser
    import Foundation
    import LocalRedis
    import Redlock
    import Synchronization
    import TaskScheduling

    /// Measures workers with scheduled tasks, in a process that does nothing else.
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
            let (name, tally) = ("benchmark-\(MonotonicClock.now)", RunTally())
            var workers: [(scheduler: TaskScheduler, redlock: RedlockClient, work: Task<Void, any Error>)] = []
            for number in 1...(workload == .burst ? 8 : 1) {
                let redlock = try RedlockClient(nodes: LocalRedisSet.load(directory: nodes).urls)
                let scheduler = try await worker("worker-\(number)", of: name, redlock, tally)
                workers.append((scheduler, redlock, Task { try await scheduler.run() }))
            }
            let ledger = try await ledger.ledger(connectionCount: 1, isCounted: false)
            try await waitUntilAllAreKnown(ledger, name)
            if workload == .rate { try await fillWithWork(ledger, name) }
            let measurement = try await measure(tally)
            for worker in workers { worker.scheduler.drain() }
            for worker in workers {
                try await worker.work.value
                await worker.redlock.shutdown()
            }
            print(String(decoding: try JSONEncoder().encode(measurement), as: UTF8.self))
        }

        private func worker(_ worker: String, of name: String, _ redlock: RedlockClient, _ tally: RunTally) async throws
            -> TaskScheduler
        {
            // As many transactions at a time as tasks, as the limit has them; and as many as a worker has by default at least.
            let connections = workload == .burst ? 4 : max(4, min(tasks, 16))
            let ledger = try await ledger.ledger(connectionCount: connections, isCounted: workload == .idle)
            let scheduler = try TaskScheduler(redlock, name: name, ledger: ledger, worker: worker)
            for number in 0..<tasks {
                try scheduler.add(
                    ScheduledTask("task-\(number)", schedule: schedule(ofTask: number)) { run in
                        tally.count(run)
                        try await Task.sleep(for: .milliseconds(1))
                    }
                )
            }
            let events = scheduler.events.subscribe()
            Task { for await event in events { tell(event) } }
            if workload == .burst {
                let lockEvents = redlock.events.subscribe()
                Task { for await event in lockEvents { tally.count(event) } }
            }
            return scheduler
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
            case .burst: .every(.seconds(2))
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
                if workload == .burst { measurement.lockAttempts = tally.state.lockAttempts }
            }
            if workload == .idle { measurement.queries = queries }
            return measurement
        }
    }

    /// How many runs there were, and how late they started.
    private final class RunTally: Sendable {
        struct State {
            var count = 0
            var lockAttempts: Int = 0
            var lateness = LatencyRecord()
        }

        private let counted = Mutex(State())

        var state: State { counted.withLock(\.self) }

        func clear() { counted.withLock { $0 = State() } }

        func count(_ event: RedlockEvent) {
            switch event {
            case .granted, .contended: counted.withLock { $0.lockAttempts += 1 }
            default: break
            }
        }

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
