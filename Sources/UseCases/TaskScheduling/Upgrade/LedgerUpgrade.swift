// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// Converts the records of the first format, in which each name was a task of its own and a rename copied it.
struct LedgerUpgrade: Sendable {
    /// The fields that the second format has kept.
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
            /// Nil once the successor has them.
            let pendingRuns: [RunRecord]?
        }

        let definition: TaskDefinition, revision: Int?, adoptionWish: UnixTime?, cursor: SchedulePosition
        let open: [RunRecord], tokens: [Int: FencingToken], pause: TaskRecord.Pause?, backfills: [TaskRecord.Backfill]
        let last: RunRecord?, previousSuccess: UnixTime?, failuresInARow: Int, incidents: [ScheduleIncident]?
        let source: Source?, retirement: Retirement?, endedPauses: [ClosedRange<UnixTime>]?
        /// When its line left each former name, which another line may have taken since.
        let renameTimes: [String: UnixTime]?

        var successor: String? { retirement?.successor.flatMap { $0.isSameJob ? $0.name : nil } }
        /// Retirement was a pause with this note.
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
    /// The history that a task inherits from its former names.
    private(set) var histories: [(name: String, heir: String, end: UnixTime)] = []
    private var old: [String: Record] = [:]

    static func isFirstFormat(_ text: String) -> Bool {
        struct Version: Decodable { let version: Int }
        return (try? StoredJSON.value(Version.self, of: text))?.version == 1
    }

    init(_ tasks: LedgerTasks, _ workers: [WorkerReport], _ timetables: Timetables) throws {
        for (name, text) in tasks.firstFormat {
            old[name] = try text.ledgerValue(Record.self, named: "the task \"\(name)\"")
        }
        incidents = old.removeValue(forKey: Self.incidentsName)?.incidents ?? []
        for (name, record) in old {
            records[name] = try Self.convert(record, named: name, at: tasks.now, timetables)
        }
        for (name, record) in old.sorted(by: {
            ($0.value.retirement?.time ?? tasks.now, $0.key) < ($1.value.retirement?.time ?? tasks.now, $1.key)
        }) {
            for (former, time) in (record.renameTimes ?? [:]).sorted(by: { $0.value < $1.value })
            where heir(of: name) == name {
                inherit(former, until: time, as: name)
            }
            if record.successor != nil { fold(name, record, at: tasks.now) }
        }
        for (name, record) in records {
            records[name]?.conclude(at: tasks.now, by: try? timetables.timetable(of: name, by: record.definition))
        }
        for text in workers.compactMap(\.firstFormat) { takeFirstOffers(from: text) }
    }

    private static func convert(_ old: Record, named name: String, at now: UnixTime, _ timetables: Timetables) throws
        -> TaskRecord
    {
        let timetable: Timetable? = try? timetables.timetable(of: name, by: old.definition)
        var new: TaskRecord = TaskRecord(
            old.definition,
            revision: old.revision,
            at: now,
            by: try Timetable(.never, task: name)
        )
        (new.adoptionWish, new.cursor, new.tokens, new.backfills) = (
            old.adoptionWish, old.cursor, old.tokens, old.backfills
        )
        (new.last, new.previousSuccess, new.failuresInARow) = (old.last, old.previousSuccess, old.failuresInARow)
        (new.open, new.news, new.incidents) = (old.open + (old.retirement?.pendingRuns ?? []), [], old.incidents ?? [])
        (new.pause, new.settled) = (old.isPausedByRetirement ? nil : old.pause, UnixTime(milliseconds: 0))
        if let time = old.retirement?.time ?? (old.isPausedByRetirement ? old.pause?.since : nil) {
            new.retirement = TaskRecord.Retirement(time: time, version: 0)
        }
        let parts: [Substring] = name.split(separator: "@")
        let isDerived: Bool = Crontab.showsSource(of: name)
        if old.source != nil || isDerived {
            new.source = TaskSource(
                file: old.source?.file ?? "",
                line: old.source?.line ?? 0,
                command: old.source?.command ?? "",
                user: old.source?.user,
                host: parts.count > 1 && old.definition.schedule == .never ? parts.last.map(String.init) : nil,
                commandHash: isDerived ? Int(parts[0].suffix(8), radix: 16) : nil,
                hasLocalZone: old.source?.hasLocalZone ?? true
            )
        }
        for range in old.endedPauses ?? [] {
            new.settled = max(new.settled, range.upperBound)
            guard let timetable, range.upperBound > new.cursor.time else { continue }
            new.queueDue(at: range.lowerBound, by: timetable)
            new.leaveOutDue(because: .paused, at: range.upperBound, by: timetable)
        }
        return new
    }

    /// The record that continues a line; the name itself if no record has taken over from it.
    private func heir(of name: String, visited: Set<String> = []) -> String {
        guard let record = old[name], let next = record.successor, !visited.contains(name) else { return name }
        let time: UnixTime? = record.retirement?.time
        // The time identifies the line, because another one may have taken the successor's name since.
        let heirs: [String] = old.filter { $0.key != name && $0.value.renameTimes?[name] == time }.keys.sorted()
        let isTakenOver: Bool =
            old[next].map {
                record.retirement?.pendingRuns == nil || records[next]?.isRetired == false && $0.successor == nil
            } ?? false
        return (heirs.first ?? (isTakenOver ? next : nil)).map { heir(of: $0, visited: visited.union([name])) } ?? name
    }

    private mutating func inherit(_ name: String, until time: UnixTime, as heir: String) {
        guard name != heir else { return }
        histories.append((name, heir, time))
        if records[heir]?.formerNames.contains(name) == false { records[heir]?.formerNames.append(name) }
    }

    /// Passes a renamed task to its heir, or completes the rename if there is none yet.
    private mutating func fold(_ name: String, _ former: Record, at now: UnixTime) {
        let heir: String = heir(of: name)
        guard var record = records[name], let successor = former.successor else { return }
        defer { records[name] = record }
        guard heir != name, var target = records[heir] else {
            guard former.retirement?.pendingRuns != nil else { return }
            (record.name, record.retirement) = (successor, nil)
            return record.formerNames.append(name)
        }
        if former.retirement?.pendingRuns != nil, old[heir]?.renameTimes?[name] != former.retirement?.time {
            target.open += record.open.filter { target.unfinishedRun($0.occurrence.identifier) == nil }
            (target.pause, target.backfills) = (target.pause ?? record.pause, record.backfills + target.backfills)
        }
        target.incidents = (record.incidents + target.incidents).suffix(10)
        records[heir] = target
        for (earlier, time) in former.renameTimes ?? [:] { inherit(earlier, until: time, as: heir) }
        inherit(name, until: Schedule.endOfTime, as: heir)
        // Its row stays until a purge, so that a frozen worker of the first format cannot add the name again.
        record.forget(in: 0, at: former.retirement?.time ?? now)
        (record.name, record.formerNames, record.source) = ("", [], nil)
    }

    /// Redis has the definitions within the report, and SQL alone.
    private mutating func takeFirstOffers(from text: String) {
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
