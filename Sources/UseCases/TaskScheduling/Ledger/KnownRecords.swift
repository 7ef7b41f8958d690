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
    let doubts = Mutex<Set<TaskKey>>([])
    /// The workers of one deploy share their offer.
    private let offers: Mutex<[String: Offer]> = Mutex([:])
    private let lastState: Mutex<(text: String, value: SchedulerState)?> = Mutex(nil)
    private let clock = Mutex(LedgerClock())
    let updatesInFlight: Atomic<Int> = Atomic(0)

    /// What the ledger's clock shows now, at least; nil before its first answer.
    var time: UnixTime? { clock.withLock { $0.time(at: .now) } }

    func offer(_ text: String, of worker: String) throws(ScheduleError) -> Offer {
        if let known = offers.withLock({ $0[text] }) { return known }
        let offer: Offer = try text.ledgerValue(Offer.self, named: "the heartbeat of the worker \"\(worker)\"")
        offers.withLock { offers in
            if offers.count > 20 { offers.removeAll() }
            offers[text] = offer
        }
        return offer
    }

    /// - Parameter text: nil if the scheduler has no state yet.
    func state(_ text: String?) throws(ScheduleError) -> SchedulerState {
        guard let text else { return SchedulerState() }
        if let known = lastState.withLock(\.self), known.text == text { return known.value }
        let state: SchedulerState = try text.ledgerValue(SchedulerState.self, named: "the state of the scheduler")
        lastState.withLock { $0 = (text, state) }
        return state
    }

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
            guard let known = entries[task], known.text.hasSameBytes(as: text) else { return nil as TaskRecord? }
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
        var tasks: LedgerTasks = LedgerTasks(now: now)
        tasks.records.reserveCapacity(texts.count)
        for (task, text, version) in texts {
            do throws(ScheduleError) {
                tasks.records[task] = try record(text, of: TaskKey(scheduler: scheduler, task: task), version)
            } catch {
                if LedgerUpgrade.isFirstFormat(text) {
                    tasks.firstFormat[task] = text
                } else {
                    tasks.problems[task] = error
                }
            }
        }
        return tasks
    }
}
