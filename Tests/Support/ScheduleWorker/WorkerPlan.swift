// SPDX-License-Identifier: Apache-2.0

import Foundation
import TaskScheduling

/// What a worker is told by a file; another edition of its code is another file.
struct WorkerPlan: Codable {
    /// What all workers of a trial belong to.
    static let scheduler = "trial"
    /// A region that only the time zone databases of a trial have, each with an offset of its own.
    static let timeZone = "Trial/Clock"

    /// The nodes that grant locks.
    var nodes: [String]
    /// The PostgreSQL server with the ledger.
    var database: String
    var lockTTL: Duration
    var reportInterval: Duration
    /// Whether a process that takes the place of another has a name of its own, as the containers of a deployment do.
    var isNamedByProcess: Bool
    var tasks: [TaskPlan]
}

/// A task of a worker.
struct TaskPlan: Codable {
    var name: String
    /// The rest of a derived name, which an edit of a crontab line changes.
    var suffix = ""
    var revision: Int?
    /// Milliseconds from one time to the next; the first was in 1970.
    var interval: Int64
    /// Whether the times are those of a cron expression for ``WorkerPlan/timeZone``; the interval has whole seconds then.
    var isCron = false
    var delivery = Delivery.atMostOnce
    var whileRunning = WhileRunning.skip
    var catchUp = CatchUp.latest(within: .seconds(3_600))
    /// How long a run takes.
    var work = Duration.milliseconds(5)
    /// Whether a run writes a row into `booked`, in one transaction with the record of its success.
    var isBooked = false

    var schedule: Schedule {
        guard isCron else { return .every(.milliseconds(interval)) }
        return .cron("*/\(interval / 1_000) * * * * *", dialect: .spring, timeZone: WorkerPlan.timeZone)
    }

    /// Whether a run throws an error: one of forty occurrences, at the first attempt.
    func isToFail(_ occurrence: Occurrence, attempt: Int) -> Bool {
        attempt == 1 && occurrence.scheduledFor.milliseconds / interval % 40 == 0
    }
}

extension Date {
    /// Since 1970, to the nearest.
    var milliseconds: Int64 { Int64((timeIntervalSince1970 * 1_000).rounded()) }
}
