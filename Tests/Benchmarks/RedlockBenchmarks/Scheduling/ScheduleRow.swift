// SPDX-License-Identifier: Apache-2.0

/// What is measured of scheduled tasks in every round, and what came of it.
struct ScheduleRow: MeasuredRow {
    enum Workload: String, CaseIterable {
        /// Tasks that take 1 ms and always have another time to run for: how many run in a second.
        case rate
        /// Tasks that are due a few times a second: how much later they start.
        case lateness
        /// Tasks that are not due: what their worker asks the ledger.
        case idle
        /// Tasks that are all due at once, on eight workers: how many locks are tried for each run.
        case burst
    }

    /// The kind of server that has the ledger.
    enum Ledger: String {
        case postgreSQL = "PostgreSQL"
        case redis = "Redis"
    }

    enum Subject: String {
        /// One worker of ours.
        case redlock
        /// The limit: pgbench with the two statements by which ShedLock runs a task once.
        case shedLock = "ShedLock's statements"
        case procrastinate = "Procrastinate"
        case pgQueuer = "PgQueuer"
        case redBeat = "celery-redbeat"

        /// What `schedule-peers` calls it; nil for what needs no Python.
        var peer: String? {
            switch self {
            case .redlock, .shedLock: nil
            case .procrastinate: "procrastinate"
            case .pgQueuer: "pgqueuer"
            case .redBeat: "redbeat"
            }
        }
    }

    let workload: Workload
    let ledger: Ledger
    var subject = Subject.redlock
    let taskCount: Int
    var rounds: [ScheduleMeasurement] = []
    /// Why it was not measured; nil if it was.
    var obstacle: String?

    /// What is measured, for people to read.
    var title: String { "\(subject.rawValue), \(ledger.rawValue), \(taskCount) \(taskCount == 1 ? "task" : "tasks")" }

    func median(_ value: (ScheduleMeasurement) -> Double?) -> Double? { rounds.compactMap(value).median }

    /// How many times as many tasks run as with another subject: the median of the ratios of each round.
    func rate(to other: ScheduleRow) -> Double? {
        zip(rounds, other.rounds).compactMap { $1.runsPerSecond > 0 ? $0.runsPerSecond / $1.runsPerSecond : nil }.median
    }
}

/// What was measured of scheduled tasks in one round; a process that measures prints this as one line of JSON.
struct ScheduleMeasurement: Codable, Sendable {
    var seconds: Double
    /// How many runs were finished.
    var runs: Int
    /// How much later than due they started.
    var lateness: Latency?
    /// Processor time of the worker, in seconds.
    var processorSeconds: Double?
    /// How many queries or commands the server of the ledger was sent.
    var queries: Double?
    /// How many times the workers asked for the lock of a task.
    var lockAttempts: Int?

    var runsPerSecond: Double { Double(runs) / seconds }
    var attemptsPerRun: Double? { lockAttempts.map { Double($0) / Double(runs) } }
    var queriesPerSecond: Double? { queries.map { $0 / seconds } }
    /// Which part of one core the worker used, in percent.
    var processorPercent: Double? { processorSeconds.map { 100 * $0 / seconds } }
}
