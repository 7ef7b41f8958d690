// SPDX-License-Identifier: Apache-2.0

import FencedStorage

/// A handle that records a run's success in a transaction that its body has opened.
struct RunCompletion: Sendable {
    let task: TaskKey
    let attemptIdentifier: String
    let clock: RunClock
    let timetables: TimetableCache
    let storage: any LedgerStorage

    func complete(in transaction: any SQLTransaction) throws {
        guard let ledger = storage as? SQLLedger else {
            throw ScheduleError(
                .otherDatabase,
                "the ledger of \"\(task.task)\" is not an SQL database, so a transaction cannot complete a run"
            )
        }
        let isRecorded: Bool
        do {
            isRecorded = try SQLLedger.decide(about: task, in: transaction, known: ledger.recordCache) {
                [self] record, reading in
                guard let stored = record else { throw otherDatabase }
                let timetable = try? timetables.timetable(of: task.task, stored)
                defer { record?.completeUpdate(at: reading.now, by: timetable) }
                return record?.finish(attemptIdentifier, as: .succeeded, at: clock.end(reading.now), by: timetable)
                    ?? false
            }
        } catch let error as StorageError where error.isMissingTableError {
            throw otherDatabase
        }
        guard isRecorded else {
            throw ScheduleError(
                .runIsOver,
                "another worker has taken this run of \"\(task.task)\" over, or it has ended"
            )
        }
    }

    private var otherDatabase: ScheduleError {
        ScheduleError(
            .otherDatabase,
            "the database of this transaction has no task \"\(task.task)\": complete a run in the database of the ledger"
        )
    }
}

extension StorageError {
    fileprivate var isMissingTableError: Bool {
        // SQLite has no specific error code for a missing table.
        code == .refused && (sqlState == "42P01" || message.contains("no such table"))
    }
}
