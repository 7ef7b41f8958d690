// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// A conversion of records from earlier formats.
///
/// In version 1, tasks were keyed by name and a rename copied the record. Version 2 remembered replaced lines.
struct LedgerUpgrade: Sendable {
    /// A version 1 record, with only the fields that the conversion needs.
    private struct Record: Decodable {
        struct Source: Decodable {
            let file: String, line: Int, command: String, user: String?, hasLocalZone: Bool
        }

        struct Retirement: Decodable {
            struct Successor: Decodable {
                let name: String, isSameJob: Bool
            }

            let time: UnixTime
            let successor: Successor?
            /// The runs that have yet to move to the successor, or nil once they have moved.
            let pendingRuns: [RunRecord]?
        }

        let definition: TaskDefinition, revision: Int?, adoptionWish: UnixTime?, cursor: SchedulePosition
        let open: [RunRecord], tokens: [Int: FencingToken], pause: TaskRecord.Pause?, backfills: [TaskRecord.Backfill]
        let last: RunRecord?, previousSuccess: UnixTime?, failuresInARow: Int, incidents: [ScheduleIncident]?
        let source: Source?, retirement: Retirement?, endedPauses: [ClosedRange<UnixTime>]?
        /// The time at which the line gave up each previous name, which another line may have taken since.
        let renameTimes: [String: UnixTime]?

        var successor: String? { retirement?.successor.flatMap { $0.isSameJob ? $0.name : nil } }
        /// Whether the pause marks a retirement, which older releases stored as a pause with this note.
        var isPausedByRetirement: Bool { pause?.note == "no longer in the crontab" }
    }

    private struct Definition: Decodable {
        struct Context: Decodable { let skipsThrough: UnixTime? }

        let digest: String, pendingSince: UnixTime?, loadContext: Context?
    }

    static let incidentsName: String = "[incidents]"

    private(set) var records: [String: TaskRecord] = [:]
    private(set) var incidents: [ScheduleIncident] = []
    private(set) var firstOffers: [String: [String: SchedulerState.FirstOffer]] = [:]
    /// The run histories that tasks inherit from their previous names.
    private(set) var histories: [(name: String, heir: String, end: UnixTime)] = []
    private var version1Records: [String: Record] = [:]

    static func version(of text: String) -> Int? {
        struct Version: Decodable { let version: Int }
        return (try? StoredJSON.value(Version.self, of: text))?.version
    }

    init(_ tasks: LedgerTasks, _ workers: [WorkerHeartbeat], _ timetables: TimetableCache) throws {
        var version2Records: [String: String] = [:]
        for (name, text) in tasks.outdatedRecords {
            if Self.version(of: text) == 2 {
                version2Records[name] = text
            } else {
                version1Records[name] = try text.ledgerValue(Record.self, named: "the task \"\(name)\"")
            }
        }
        incidents = version1Records.removeValue(forKey: Self.incidentsName)?.incidents ?? []
        for (name, record) in version1Records {
            records[name] = try Self.convert(record, named: name, at: tasks.now, timetables)
        }
        for (name, record) in version1Records.sorted(by: {
            ($0.value.retirement?.time ?? tasks.now, $0.key) < ($1.value.retirement?.time ?? tasks.now, $1.key)
        }) {
            for (previousName, time) in (record.renameTimes ?? [:]).sorted(by: { $0.value < $1.value })
            where finalSuccessor(of: name) == name {
                inheritHistory(previousName, until: time, as: name)
            }
            if record.successor != nil { mergeRenamedTask(name, record, at: tasks.now) }
        }
        for (name, record) in records {
            records[name]?.completeUpdate(at: tasks.now, by: try? timetables.timetable(of: name, by: record.definition))
        }
        records.merge(try Self.convert(version2: version2Records, beside: tasks)) { $1 }
        for text in workers.compactMap(\.firstFormat) { importFirstOffers(from: text) }
    }

    private static func convert(_ old: Record, named name: String, at now: UnixTime, _ timetables: TimetableCache)
        throws
        -> TaskRecord
    {
        let timetable: Timetable? = try? timetables.timetable(of: name, by: old.definition)
        var new: TaskRecord = TaskRecord(
            old.definition,
            revision: old.revision,
            at: now,
            by: try Timetable(.manual, task: name)
        )
        new.adoptionWish = old.adoptionWish
        new.cursor = old.cursor
        new.tokens = old.tokens
        new.backfills = old.backfills
        new.last = old.last
        new.previousSuccess = old.previousSuccess
        new.failuresInARow = old.failuresInARow
        new.open = old.open + (old.retirement?.pendingRuns ?? [])
        new.news = []
        new.incidents = old.incidents ?? []
        new.ownPause = old.isPausedByRetirement ? nil : old.pause
        new.settled = UnixTime(milliseconds: 0)
        if let time = old.retirement?.time ?? (old.isPausedByRetirement ? old.pause?.since : nil) {
            new.retirement = TaskRecord.Retirement(time: time, version: 0)
        }
        let parts: [Substring] = name.split(separator: "@")
        let isDerived: Bool = Crontab.hasDerivedName(of: name)
        if old.source != nil || isDerived {
            new.source = TaskSource(
                file: old.source?.file ?? "",
                line: old.source?.line ?? 0,
                command: old.source?.command ?? "",
                user: old.source?.user,
                host: parts.count > 1 && old.definition.schedule == .manual ? parts.last.map(String.init) : nil,
                commandHash: isDerived ? Int(parts[0].suffix(8), radix: 16) : nil,
                hasLocalZone: old.source?.hasLocalZone ?? true
            )
        }
        for range in old.endedPauses ?? [] {
            new.settled = max(new.settled, range.upperBound)
            guard let timetable, range.upperBound > new.cursor.time else { continue }
            new.applyCatchUpPolicy(at: range.lowerBound, by: timetable)
            new.omitDueOccurrences(because: .paused, at: range.upperBound, by: timetable)
        }
        return new
    }

    /// Returns the name of the record that continues a task after all renames, or the name itself if there is none.
    private func finalSuccessor(of name: String, visited: Set<String> = []) -> String {
        guard let record = version1Records[name], let next = record.successor, !visited.contains(name) else {
            return name
        }
        let time: UnixTime? = record.retirement?.time
        // The rename time identifies the line, because another line may have taken the successor's name since.
        let heirs: [String] = version1Records.filter { $0.key != name && $0.value.renameTimes?[name] == time }.keys
            .sorted()
        let isTakenOver: Bool =
            version1Records[next].map {
                record.retirement?.pendingRuns == nil || records[next]?.isRetired == false && $0.successor == nil
            } ?? false
        return (heirs.first ?? (isTakenOver ? next : nil)).map {
            finalSuccessor(of: $0, visited: visited.union([name]))
        } ?? name
    }

    private mutating func inheritHistory(_ name: String, until time: UnixTime, as heir: String) {
        guard name != heir else { return }
        histories.append((name, heir, time))
        if records[heir]?.formerNames.contains(name) == false { records[heir]?.formerNames.append(name) }
    }

    /// Merges a renamed task into its final successor, or completes the rename if the successor has no record yet.
    private mutating func mergeRenamedTask(_ name: String, _ legacy: Record, at now: UnixTime) {
        let heir: String = finalSuccessor(of: name)
        guard var record = records[name], let successor = legacy.successor else { return }
        defer { records[name] = record }
        guard heir != name, var target = records[heir] else {
            guard legacy.retirement?.pendingRuns != nil else { return }
            record.name = successor
            record.retirement = nil
            return record.formerNames.append(name)
        }
        if legacy.retirement?.pendingRuns != nil, version1Records[heir]?.renameTimes?[name] != legacy.retirement?.time {
            target.open += record.open.filter { target.unfinishedRun($0.occurrence.identifier) == nil }
            target.ownPause = target.ownPause ?? record.ownPause
            target.backfills = record.backfills + target.backfills
        }
        target.incidents = (record.incidents + target.incidents).suffix(10)
        records[heir] = target
        for (earlier, time) in legacy.renameTimes ?? [:] { inheritHistory(earlier, until: time, as: heir) }
        inheritHistory(name, until: Schedule.endOfTime, as: heir)
        // The row stays until a purge, so that a stalled version 1 worker cannot add the name again.
        record.forget(in: 0, at: legacy.retirement?.time ?? now)
        record.name = ""
        record.formerNames = []
        record.source = nil
    }

    /// Imports the first offers from a version 1 heartbeat.
    ///
    /// Redis nests the definitions in the heartbeat's JSON, whereas SQL stores them on their own.
    private mutating func importFirstOffers(from text: String) {
        struct Report: Decodable { let definitions: [String: Definition] }
        let definitions: [String: Definition]? =
            (try? StoredJSON.value(Report.self, of: text).definitions)
            ?? (try? StoredJSON.value([String: Definition].self, of: text))
        for (name, definition) in definitions ?? [:] {
            guard let since = definition.pendingSince else { continue }
            let time: UnixTime = max(since, definition.loadContext?.skipsThrough ?? since)
            let earlier: UnixTime = firstOffers[name]?[definition.digest]?.time ?? time
            firstOffers[name, default: [:]][definition.digest] = .init(time: min(time, earlier), version: 0)
        }
    }
}
