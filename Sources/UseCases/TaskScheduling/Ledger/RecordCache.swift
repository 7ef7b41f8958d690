// SPDX-License-Identifier: Apache-2.0

import Redlock
import Synchronization

/// A cache of the last record of each task that this process has read or written.
///
/// It avoids decoding unchanged JSON, which is the most expensive part of an update. If the ledger has row versions,
/// the next update can also start from the cached record without reading it.
final class RecordCache: Sendable {
    /// The ledger's version of a record, and the instant at which this process saw it.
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
    /// The tasks with a write that received no response, and so may still reach the ledger.
    let tasksWithUnknownOutcome = Mutex<Set<TaskKey>>([])
    /// The decoded offers by their JSON, which the workers of one deploy share.
    private let offers: Mutex<[String: Offer]> = Mutex([:])
    private let lastState: Mutex<(text: String, value: SchedulerState)?> = Mutex(nil)
    private let clock = Mutex(LedgerClock())
    let updatesInFlight: Atomic<Int> = Atomic(0)

    /// A lower bound on the ledger's current time, or nil before its first response.
    var ledgerTime: UnixTime? { clock.withLock { $0.time(at: .now) } }

    func offer(_ text: String, of worker: String) throws(ScheduleError) -> Offer {
        if let known = offers.withLock({ $0[text] }) { return known }
        let offer: Offer = try text.ledgerValue(Offer.self, named: "the heartbeat of the worker \"\(worker)\"")
        offers.withLock { offers in
            if offers.count > 20 { offers.removeAll() }
            offers[text] = offer
        }
        return offer
    }

    /// - Parameter text: The stored JSON, or nil if the scheduler has no state yet.
    func state(_ text: String?) throws(ScheduleError) -> SchedulerState {
        guard let text else { return SchedulerState() }
        if let known = lastState.withLock(\.self), known.text == text { return known.value }
        let state: SchedulerState = try text.ledgerValue(SchedulerState.self, named: "the state of the scheduler")
        lastState.withLock { $0 = (text, state) }
        return state
    }

    /// Updates the estimate of the ledger's clock with the time in a response.
    func observe(_ time: UnixTime, asked: ContinuousClock.Instant) {
        clock.withLock { _ = $0.observe(time, asked: asked, answered: .now) }
    }

    /// Decodes a stored record, or returns the cached one if the text is unchanged.
    ///
    /// - Parameter version: The record's version, if the ledger provides one.
    /// - Throws: ``ScheduleError`` with `newerSchema`.
    func record(_ text: String, of task: TaskKey, _ version: Version? = nil) throws(ScheduleError) -> TaskRecord {
        let known = entries.withLock { entries in
            guard let known = entries[task], known.text.hasSameBytes(as: text) else { return nil as TaskRecord? }
            entries[task]?.version = version
            return known.record
        }
        if let known { return known }
        let record = try TaskRecord(ledgerText: text, task: task.task)
        store(record, as: text, of: task, version)
        return record
    }

    /// Caches a record with its encoded text, whether or not the ledger has committed it.
    func store(_ record: TaskRecord, as text: String, of task: TaskKey, _ version: Version? = nil) {
        let entry = Entry(text: text, record: record, version: version)
        // The previous entry is returned so that it is deallocated outside the lock.
        _ = entries.withLock { $0.updateValue(entry, forKey: task) }
    }

    /// Returns the cached record and its version, if this process saw that version within the given age.
    func recent(
        _ task: TaskKey,
        within age: Duration = .seconds(1)
    ) -> (record: TaskRecord, version: Version)? {
        guard let entry = entries.withLock({ $0[task] }), let version = entry.version,
            ContinuousClock.now - version.moment < age
        else { return nil }
        return (entry.record, version)
    }

    /// Decodes the stored records of a scheduler's tasks.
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
                if LedgerUpgrade.version(of: text).map((1..<TaskRecord.currentVersion).contains) == true {
                    tasks.outdatedRecords[task] = text
                } else {
                    tasks.problems[task] = error
                }
            }
        }
        return tasks
    }
}
