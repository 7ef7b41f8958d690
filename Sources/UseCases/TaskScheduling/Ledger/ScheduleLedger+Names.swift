// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Resolves the names that operators use to the permanent IDs of tasks.
extension ScheduleLedger {
    /// Reads task records, after upgrading any that are in an earlier format.
    func tasks(of scheduler: String, _ selection: TaskSelection = .all) async throws -> LedgerTasks {
        let tasks: LedgerTasks = try await storage.tasks(of: scheduler, selection)
        guard !tasks.outdatedRecords.isEmpty else { return tasks }
        try await upgrade(scheduler)
        return try await storage.tasks(of: scheduler, selection)
    }

    /// Finds a task by its current or a previous name.
    ///
    /// Active tasks take precedence over retired ones, and tasks deleted with `forget` are ignored.
    ///
    /// - Throws: ``ScheduleError`` with `newerSchema` if its record cannot be read.
    func find(_ name: String, in scheduler: String) async throws -> (
        key: TaskKey, record: TaskRecord, snapshot: LedgerTasks
    )? {
        func rank(_ record: TaskRecord) -> Int? {
            guard record.retirement?.isForgotten != true, record.name == name || record.formerNames.contains(name)
            else {
                return nil
            }
            return (record.isRetired ? 2 : 0) + (record.name == name ? 0 : 1)
        }
        var tasks: LedgerTasks = try await tasks(of: scheduler, .only([name]))
        if let problem = tasks.problems[name] { throw problem }
        if tasks.records[name].flatMap(rank) != 0 { tasks = try await self.tasks(of: scheduler) }
        return tasks.records.compactMap { id, record in rank(record).map { (rank: $0, id: id, record: record) } }
            .min { ($0.rank, $1.record.arrival, $0.id) < ($1.rank, $0.record.arrival, $1.id) }
            .map { (TaskKey(scheduler: scheduler, task: $0.id), $0.record, tasks) }
    }

    /// Updates the task with the given current or previous name.
    ///
    /// - Parameter decision: The update. Its last argument returns the timetable, or throws if this host cannot
    ///   evaluate the schedule.
    @discardableResult
    func change<Answer: Sendable>(
        _ task: String,
        _ scheduler: String,
        lookingUp identifier: String? = nil,
        acceptsRetired: Bool = false,
        _ decision: @escaping @Sendable (inout TaskRecord, DecisionContext, () throws -> Timetable) throws -> Answer
    ) async throws -> Answer {
        guard let key = try await find(task, in: scheduler)?.key else { throw Self.unknownTask(task, scheduler) }
        return try await storage.decide(about: key, lookingUp: identifier) { [timetables] record, reading in
            guard var updated = record, updated.retirement?.isForgotten != true else {
                throw Self.unknownTask(task, scheduler)
            }
            guard acceptsRetired || !updated.isRetired else { throw Self.retiredTask(updated.name) }
            let timetable: Result<Timetable, any Error> = Result {
                try timetables.timetable(of: key.task, updated)
            }
            let answer: Answer = try decision(&updated, reading, timetable.get)
            updated.completeUpdate(at: reading.now, by: try? timetable.get())
            record = updated
            return answer
        }
    }

    static func retiredTask(_ task: String) -> ScheduleError {
        ScheduleError(.unknownTask, "the task \"\(task)\" is no longer in a crontab: restore its line first")
    }

    static func unknownTask(_ task: String, _ scheduler: String) -> ScheduleError {
        ScheduleError(.unknownTask, "the scheduler \"\(scheduler)\" has no task \"\(task)\" in this ledger")
    }
}
