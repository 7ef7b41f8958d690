// SPDX-License-Identifier: Apache-2.0

import Redlock

/// A named unit of work with its schedule and policies, run by a ``TaskScheduler``.
///
/// ```swift
/// let invoices = try ScheduledTask(
///     "invoices",
///     schedule: .cron("30 2 * * MON-FRI", timeZone: "Europe/Berlin"),
///     delivery: .atLeastOnce()
/// ) { run in
///     try await sendInvoices(since: run.previousSuccess, until: run.occurrence.scheduledFor)
/// }
/// ```
public struct ScheduledTask: Sendable {
    /// The name of the task, unique within its scheduler.
    public let name: String

    /// The revision of this definition, or `nil` if a change applies once all workers have it.
    public let revision: Int?

    private(set) var definition: TaskDefinition
    private var digest: String
    private(set) var timetable: Timetable
    let body: @Sendable (Run) async throws -> Void

    /// The crontab line that defines the task, or nil for a task that is defined in code.
    package var source: TaskSource?

    var offer: Offer.Entry { Offer.Entry(digest: digest, revision: revision, line: source?.digest) }

    /// Creates a task and validates its schedule and policies.
    ///
    /// - Parameters:
    ///   - name: 1 to 128 bytes, without control characters, `*`, `?`, `[`, `\` or `/`.
    ///   - revision: The version of the definition, from 1. A higher revision applies immediately, and older workers
    ///     leave the task alone; a change under the same revision is reported and ignored. Without a revision, a change
    ///     applies once all workers have it.
    ///   - schedule: The times at which the task is due.
    ///   - delivery: The retry policy; at most once by default.
    ///   - whileRunning: The policy for occurrences that are due during a run; they are skipped by default.
    ///   - catchUp: The policy for missed occurrences; by default the latest runs, up to an hour late.
    ///   - timeLimit: The positive time after which an attempt is cancelled and counts as failed; unlimited by default.
    ///   - jitter: The maximum delay added to each occurrence; none by default. The delay is the same on every worker.
    ///     It must be shorter than the shortest interval of the schedule.
    ///   - lock: The name of an ordinary lock that each run waits for and holds, as with `withLock`. The wait counts
    ///     towards the time limit.
    ///   - tag: A tag that a worker needs to run the task; see ``SchedulerConfiguration/tags``.
    ///   - predecessor: The name of a task whose every success runs this task once, with the same occurrence. It
    ///     requires the schedule ``Schedule/manual``.
    ///   - body: The work, which must return promptly when cancelled.
    /// - Throws: ``ScheduleError`` that names the invalid argument and its correction.
    public init(
        _ name: String,
        revision: Int? = nil,
        schedule: Schedule,
        delivery: Delivery = .atMostOnce,
        whileRunning: WhileRunning = .skip,
        catchUp: CatchUp = .latest(within: .seconds(3_600)),
        timeLimit: Duration? = nil,
        jitter: Duration = .zero,
        lock: String? = nil,
        on tag: String? = nil,
        after predecessor: String? = nil,
        _ body: @escaping @Sendable (Run) async throws -> Void
    ) throws(ScheduleError) {
        let definition = TaskDefinition(
            schedule: schedule,
            delivery: delivery,
            whileRunning: whileRunning,
            catchUp: catchUp,
            timeLimit: timeLimit?.milliseconds,
            jitter: jitter.milliseconds,
            lock: lock,
            placement: tag,
            predecessor: predecessor
        )
        timetable = try definition.validated(as: name)
        guard revision ?? 1 > 0 else { throw ScheduleError(.invalidArgument, "a revision must be at least 1") }
        self.name = name
        self.revision = revision
        self.definition = definition
        digest = definition.digest
        self.body = body
    }

    func inZone(_ zone: String) throws(ScheduleError) -> ScheduledTask {
        var task: ScheduledTask = self
        task.definition.schedule = definition.schedule.inZone(zone)
        task.timetable = try task.definition.validated(as: name)
        task.digest = task.definition.digest
        return task
    }
}
