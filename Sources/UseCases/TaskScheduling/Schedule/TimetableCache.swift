// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// A cache of timetables, because loading a time zone costs more than the ledger update that needs it.
final class TimetableCache: Sendable {
    private struct Key: Hashable {
        let task: String
        let schedule: Schedule
        let jitter: Int64
    }

    private let cachedTimetables = Mutex<[Key: Timetable]>([:])
    /// The rules of each time zone by name, shared between tasks.
    private let zones: Mutex<[String: TimeZoneRules]>

    /// - Parameter zones: Time zone rules by name, which override this machine's time zone database.
    init(zones: [String: TimeZoneRules] = [:]) {
        self.zones = Mutex(zones)
    }

    /// Returns the timetable of a stored task.
    func timetable(of id: String, _ record: TaskRecord) throws(ScheduleError) -> Timetable {
        try timetable(of: record.seed ?? id, by: record.definition)
    }

    /// Returns the timetable for a task's definition.
    ///
    /// - Throws: ``ScheduleError`` if this host cannot evaluate the schedule, such as when it lacks the time zone.
    func timetable(of task: String, by definition: TaskDefinition) throws(ScheduleError) -> Timetable {
        let key = Key(task: task, schedule: definition.schedule, jitter: definition.jitter)
        if let known = cachedTimetables.withLock({ $0[key] }) { return known }
        let zone = definition.schedule.timeZone.flatMap { name in zones.withLock { $0[name] } }
        let timetable = try Timetable(definition.schedule, task: task, jitter: definition.jitter, zone: zone)
        if zone == nil, let read = timetable.zone { zones.withLock { $0[read.identifier] = read } }
        cachedTimetables.withLock { entries in
            // Definitions change only with deploys, so a worker rarely reaches this limit.
            if entries.count > 200_000 { entries.removeAll() }
            entries[key] = timetable
        }
        return timetable
    }
}
