// SPDX-License-Identifier: Apache-2.0

import Redlock

/// A task of a ``TaskScheduler``: when it is due, by which rules, and what it does.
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
    /// What the task is called; no other task of its scheduler has the name.
    public let name: String

    /// The number of this definition; nil if the workers find out by themselves which one is the newest.
    public let revision: Int?

    private(set) var definition: TaskDefinition
    private var digest: String
    private(set) var timetable: Timetable
    let body: @Sendable (Run) async throws -> Void

    /// Nil unless it is a crontab line.
    package var source: TaskSource?

    var offer: Offer.Entry { Offer.Entry(digest: digest, revision: revision, line: source?.digest) }

    /// A task.
    ///
    /// - Parameters:
    ///   - name: what it is called: 1 to 128 bytes, without control characters and `*`, `?`, `[`, `\` and `/`.
    ///   - revision: a number that is raised with every change of what follows, so that workers with the old code stand aside
    ///     during a deploy. Without one, a change counts as soon as all workers have it.
    ///   - schedule: when it is due.
    ///   - delivery: how often one occurrence may run.
    ///   - whileRunning: what becomes of the times at which it is due while it runs.
    ///   - catchUp: what becomes of the times at which no worker could start it.
    ///   - timeLimit: after which time an attempt is cancelled, and counts as failed; without a limit by default.
    ///   - jitter: each occurrence is due up to so much later than its schedule says, by a number that its name and its time
    ///     decide: the same on every worker. Less than the shortest time between two occurrences.
    ///   - body: what it does; it must end when its task is cancelled.
    /// - Throws: ``ScheduleError``, which says what cannot be used, and what to write instead.
    public init(
        _ name: String,
        revision: Int? = nil,
        schedule: Schedule,
        delivery: Delivery = .atMostOnce,
        whileRunning: WhileRunning = .skip,
        catchUp: CatchUp = .latest(within: .seconds(3_600)),
        timeLimit: Duration? = nil,
        jitter: Duration = .zero,
        _ body: @escaping @Sendable (Run) async throws -> Void
    ) throws(ScheduleError) {
        let definition = TaskDefinition(
            schedule: schedule,
            delivery: delivery,
            whileRunning: whileRunning,
            catchUp: catchUp,
            timeLimit: timeLimit?.milliseconds,
            jitter: jitter.milliseconds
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
