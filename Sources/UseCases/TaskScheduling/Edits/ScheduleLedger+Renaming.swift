// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Keeps an operator's change from being lost in a concurrent rename.
extension ScheduleLedger {
    private struct Renamed: Error {
        let record: TaskRecord
    }

    /// As `decide`, but for the task that continues the line.
    ///
    /// The transaction of the decision also checks that the task has not been renamed.
    ///
    /// - Parameter identifier: of an occurrence; if its run is recorded under a former name, the decision applies there.
    @discardableResult
    func change<Answer: Sendable>(
        _ task: String,
        _ scheduler: String,
        lookingUp identifier: String? = nil,
        _ decision: @escaping @Sendable (inout TaskRecord, LedgerReading, () throws -> Timetable) throws -> Answer
    ) async throws -> Answer {
        var name: String = task
        // If the same rename is encountered twice, its successor was deleted, so the change applies to the old name.
        var followed: [String: UnixTime] = [:]
        var mustSearch: Bool = identifier != nil
        while true {
            do {
                return try await decide(name, scheduler, lookingUp: identifier) {
                    [seen = followed[name], mustSearch] record, reading, timetable in
                    if mustSearch, record.renameTimes != nil { throw Renamed(record: record) }
                    if record.currentName != nil, let retirement = record.retirement,
                        retirement.pendingRuns != nil || reading.former == nil && retirement.time != seen
                    {
                        throw Renamed(record: record)
                    }
                    return try decision(&record, reading, timetable)
                }
            } catch let renamed as Renamed {
                let retirement: TaskRecord.Retirement? = renamed.record.retirement
                if retirement?.pendingRuns != nil {
                    // The worker that began the rename may have died.
                    try await storage.createSuccessor(of: TaskKey(scheduler: scheduler, task: name), renamed.record)
                    try await decide(name, scheduler) { record, _, _ in record.completeRename(retirement) }
                }
                (followed[name], mustSearch) = (retirement?.time, false)
                name = try await self.name(of: name, in: scheduler, withRun: identifier)
            }
        }
    }
}

extension LedgerStorage {
    /// The second step of a rename, which is idempotent.
    func createSuccessor(of task: TaskKey, _ old: TaskRecord) async throws {
        guard let successor = old.retirement?.successor else { return }
        let key = TaskKey(scheduler: task.scheduler, task: successor.name)
        var fulfilled: Set<String> = []
        // While two versions of a line were independent tasks, each could accept the same key.
        if successor.isSameJob, let existing = try await tasks(of: key.scheduler, named: [key.task]).records[key.task],
            existing.currentName == nil, !old.isTwin(of: existing)
        {
            fulfilled = try await requests(of: old, runBy: key, existing).union(
                requests(of: existing, runBy: task, old)
            )
        }
        do {
            try await decide(about: key, lookingUp: nil) { [fulfilled] record, _ in
                record = old.renamed(from: task.task, replacing: record, dropping: fulfilled)
            }
        } catch let error as ScheduleError where error.code == .newerSchema {
            // A newer worker has registered the successor.
        }
    }

    private func requests(of requester: TaskRecord, runBy task: TaskKey, _ record: TaskRecord) async throws -> Set<
        String
    > {
        let (names, times): ([String], [String: UnixTime]) = (
            record.formerNames + [task.task], record.renameTimes ?? [:]
        )
        var found: Set<String> = []
        for identifier in requester.requests(absentFrom: record) {
            guard let run = try await result(of: identifier, among: names, times, in: task.scheduler)?.run else {
                continue
            }
            let isRetry: Bool = requester.unfinishedRun(identifier)?.attempt ?? 1 > 1
            if !isRetry || run.state == .succeeded { found.insert(identifier) }
        }
        return found
    }
}
