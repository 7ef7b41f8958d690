// SPDX-License-Identifier: Apache-2.0

import Redlock
import Synchronization

/// The last record of each task that this process has read or written.
///
/// The same text is not read again: most of the time no other worker has changed it, and reading JSON takes longer than all else
/// that a decision computes. Where the ledger tells versions apart, the next decision may begin with the last one.
final class KnownRecords: Sendable {
    /// What tells a record from those before and after it, as the ledger had it at a moment.
    struct Version: Sendable {
        let identifier: String
        var moment = ContinuousClock.now
    }

    private struct Entry {
        var text: String
        var record: TaskRecord
        var version: Version?
    }

    private let entries = Mutex<[TaskKey: Entry]>([:])
    /// The tasks of which the ledger may still get what this process has decided: no answer came.
    private let doubts = Mutex<Set<TaskKey>>([])
    private let definitions = Mutex<[String: (text: String, value: [String: WorkerReport.Definition])]>([:])
    private let clock = Mutex(LedgerClock())
    let updatesInFlight: Atomic<Int> = Atomic(0)

    /// What the ledger's clock shows now, at least; nil before its first answer.
    var time: UnixTime? { clock.withLock { $0.time(at: .now) } }

    /// The definitions that a worker has told as a text: with every report the same, until its next deploy.
    ///
    /// - Throws: ``ScheduleError`` with `newerSchema`.
    func definitions(_ text: String, of worker: String) throws(ScheduleError) -> [String: WorkerReport.Definition] {
        if let known = definitions.withLock({ $0[worker] }), known.text == text { return known.value }
        // The workers of one deploy share their definitions, and the ledger lists those of the last hour.
        let shared = definitions.withLock { $0.values.first { $0.text == text } }
        let subject: String = "the heartbeat of the worker \"\(worker)\""
        let value: [String: WorkerReport.Definition] =
            if let shared { shared.value } else {
                try text.ledgerValue([String: WorkerReport.Definition].self, named: subject)
            }
        definitions.withLock { definitions in
            // Workers that are gone are not missed.
            if definitions.count > 1_000 { definitions.removeAll() }
            definitions[worker] = shared ?? (text, value)
        }
        return value
    }

    /// Notes that a decision about a task may still come to the ledger.
    func doubt(_ task: TaskKey) { doubts.withLock { _ = $0.insert(task) } }

    func isInDoubt(_ task: TaskKey) -> Bool { doubts.withLock { $0.contains(task) } }

    /// Notes that a later decision has taken the place of what was in doubt.
    func settle(_ task: TaskKey) { doubts.withLock { _ = $0.remove(task) } }

    /// Takes the time that stood in an answer.
    func observe(_ time: UnixTime, asked: ContinuousClock.Instant) {
        clock.withLock { _ = $0.observe(time, asked: asked, answered: .now) }
    }

    /// The record that a ledger has kept as a text.
    ///
    /// - Parameter version: of the record, where the ledger tells it.
    /// - Throws: ``ScheduleError`` with `newerSchema`.
    func record(_ text: String, of task: TaskKey, _ version: Version? = nil) throws(ScheduleError) -> TaskRecord {
        let known = entries.withLock { entries in
            guard let known = entries[task], known.text == text else { return nil as TaskRecord? }
            entries[task]?.version = version
            return known.record
        }
        if let known { return known }
        let record = try TaskRecord(ledgerText: text, task: task.task)
        note(record, as: text, of: task, version)
        return record
    }

    /// Notes what a text says; it does not matter whether the ledger keeps it.
    func note(_ record: TaskRecord, as text: String, of task: TaskKey, _ version: Version? = nil) {
        let entry = Entry(text: text, record: record, version: version)
        // The former one is destroyed behind the lock, which others may wait for.
        _ = entries.withLock { $0.updateValue(entry, forKey: task) }
    }

    /// The record of a task as the ledger had it a moment ago; nil if this process did not see it then.
    func recent(
        _ task: TaskKey,
        within age: Duration = .seconds(1)
    ) -> (record: TaskRecord, version: Version)? {
        guard let entry = entries.withLock({ $0[task] }), let version = entry.version,
            ContinuousClock.now - version.moment < age
        else { return nil }
        return (entry.record, version)
    }

    /// The records of a scheduler's tasks that a ledger has kept as texts.
    func tasks(
        _ texts: [(task: String, text: String, version: Version?)],
        of scheduler: String,
        at now: UnixTime
    ) -> LedgerTasks {
        var records: [String: TaskRecord] = Dictionary(minimumCapacity: texts.count)
        var problems: [String: ScheduleError] = [:]
        for (task, text, version) in texts {
            do throws(ScheduleError) {
                records[task] = try record(text, of: TaskKey(scheduler: scheduler, task: task), version)
            } catch {
                problems[task] = error
            }
        }
        return LedgerTasks(now: now, records: records, problems: problems)
    }
}
