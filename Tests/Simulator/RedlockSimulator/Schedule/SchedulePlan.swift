// SPDX-License-Identifier: Apache-2.0

import RedlockSimulation
import RedlockTesting
import TaskScheduling

/// The scheduled tasks of a world, and when its workers get another edition of the code.
struct SchedulePlan: Sendable {
    /// When the workers are replaced, one after the other, and by which edition of the code.
    struct Deploy: Sendable {
        let time: Int64
        let edition: Int
    }

    let tasks: [PlannedTask]
    let deploys: [Deploy]
    /// Whether a worker that begins again has another name than before.
    let isNamedByProcess: Bool
    /// How often a worker tells the ledger that it is alive.
    let reportInterval: Int64

    init(until end: Int64, _ random: inout SeededRandom) {
        tasks = (0..<Int.random(in: 1...3, using: &random)).map { PlannedTask(number: $0, &random) }
        var deploys: [Deploy] = []
        if Int.random(in: 0..<3, using: &random) == 0 {
            deploys.append(Deploy(time: Int64.random(in: 0...end / 2, using: &random), edition: 1))
            if Int.random(in: 0..<4, using: &random) == 0 {
                deploys.append(Deploy(time: Int64.random(in: end / 2...end, using: &random), edition: 0))
            }
        }
        self.deploys = deploys
        isNamedByProcess = Bool.random(using: &random)
        reportInterval = Int64.random(in: 1...5, using: &random) * .second
    }

    /// The newest edition of the code at a time.
    func edition(at time: Int64) -> Int { deploys.last { $0.time <= time }?.edition ?? 0 }

    func task(_ name: String) -> PlannedTask? { tasks.first { $0.name == name } }
}

/// A task, in both editions of the code.
struct PlannedTask: Sendable {
    enum Kind: Sendable {
        /// Due at times of a cron expression, which are seconds on the clocks of a region.
        case cron
        case every
        /// Due some time after the end of the last run.
        case after
    }

    let name: String
    let kind: Kind
    /// Milliseconds from one time to the next, by editions.
    let intervals: [Int64]
    /// Whether the code says which definition is newer; otherwise the workers find out.
    let hasRevisions: Bool
    /// How many attempts an occurrence has; nil if it runs once at most.
    let attempts: Int?
    let whileRunning: WhileRunning
    let mostAtATime: Int
    let catchUp: CatchUp
    let longestWork: Int64

    init(number: Int, _ random: inout SeededRandom) {
        name = "t\(number)"
        kind = random.pick([.cron, .cron, .every, .every, .every, .after])
        // Only these are as far apart at the end of a minute.
        intervals =
            kind == .cron
            ? random.pick([[2, 3], [3, 2], [3, 5], [4, 3]]).map { $0 * 1_000 }
            : [Int64.random(in: 500...4_000, using: &random), Int64.random(in: 500...4_000, using: &random)]
        hasRevisions = Bool.random(using: &random)
        attempts = random.pick([nil, nil, 2, 5])
        let rules: [(WhileRunning, Int)] = [
            (.skip, 1), (.skip, 1), (.bufferOne, 1), (.buffer(atMost: 3), 1), (.allow(2), 2), (.cancelOther(), 1),
        ]
        (whileRunning, mostAtATime) = kind == .after ? rules[0] : random.pick(rules)
        catchUp = random.pick([.none, .latest(within: .seconds(60)), .all(within: .seconds(60), atMost: 3)])
        longestWork = random.pick([intervals[0] / 10, intervals[0] / 2, intervals[0] * 2]) * .millisecond
    }

    func schedule(inEdition edition: Int) -> Schedule {
        switch kind {
        case .cron: .cron("*/\(intervals[edition] / 1_000) * * * * *", dialect: .spring)
        case .every: .every(.milliseconds(intervals[edition]))
        case .after: .after(.milliseconds(intervals[edition]))
        }
    }

    func revision(inEdition edition: Int) -> Int? { hasRevisions ? edition + 1 : nil }

    /// The task as the code of an edition has it.
    func scheduled(inEdition edition: Int, _ body: @escaping @Sendable (Run) async throws -> Void) throws
        -> ScheduledTask
    {
        try ScheduledTask(
            name,
            revision: revision(inEdition: edition),
            schedule: schedule(inEdition: edition),
            delivery: attempts.map { .atLeastOnce(attempts: $0, backoff: .constant(.milliseconds(200))) }
                ?? .atMostOnce,
            whileRunning: whileRunning,
            catchUp: catchUp,
            body
        )
    }

    /// What the locks of its runs are called.
    func locks(of scheduler: String) -> [String] {
        let name = "schedule/\(scheduler)/\(name)"
        return mostAtATime == 1 ? [name] : (0..<mostAtATime).map { "\(name)/\($0)" }
    }
}
