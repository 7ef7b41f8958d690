// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Protects the jobs whose line leaves without an exact match: any new command of the same deploy may be such a job.
struct Doubts {
    private let pairing: LinePairing
    private let records: [String: TaskRecord]
    private let paused: LineIndex
    /// By the name of their file.
    private let running: [Substring?: LineIndex]
    /// The leavers, in descending order of progress.
    private let progressed: LineIndex
    /// The same of the lines that stay and may have left their times.
    private let rescheduled: LineIndex
    private let unexplained: Set<String>
    private let leavers: Set<String>
    private let progressedBySchedule: [Schedule: LineIndex]
    /// The same of the leavers that no arrival continues.
    private let discontinued: LineIndex
    /// By name, and by the hash of the command.
    private var departures: [[String]: TaskRecord.Departure] = [:]

    init(_ pairing: LinePairing, _ rescheduled: [LinePairing.Line], _ records: [String: TaskRecord]) {
        (self.pairing, self.records) = (pairing, records)
        func sorted(_ lines: [LinePairing.Line]) -> [LinePairing.Line] {
            lines.sorted { Self.progress(of: records[$0.key]) > Self.progress(of: records[$1.key]) }
        }
        let leavers: [LinePairing.Line] = sorted(pairing.unexplainedLeavers)
        (self.rescheduled, unexplained) = (LineIndex(sorted(rescheduled)), Set(pairing.unexplainedArrivals.map(\.key)))
        self.leavers = Set(leavers.map(\.key))
        paused = LineIndex(leavers.filter { records[$0.key]?.pause != nil })
        running = Dictionary(grouping: leavers.filter { records[$0.key]?.isRunning == true }, by: \.source?.fileName)
            .mapValues(LineIndex.init)
        progressed = LineIndex(leavers)
        let continued: Set<String> = Set(pairing.identifiers.values)
        discontinued = LineIndex(leavers.filter { !continued.contains($0.key) })
        progressedBySchedule = Dictionary(grouping: leavers, by: \.schedule).mapValues(LineIndex.init)
        let departures: [TaskRecord.Departure] = records.values.flatMap { record in
            record.departures
                + (record.pause.flatMap { _ in record.retirement }.map { [.init(record, in: $0.version)] } ?? [])
        }
        for departure in departures.sorted(by: { ($0.version, $0.name) < ($1.version, $1.name) }) {
            self.departures[[departure.name]] = departure
            if let hash = departure.commandHash { self.departures[["", "\(hash)"]] = departure }
        }
    }

    func isUnexplained(_ line: LinePairing.Line) -> Bool { unexplained.contains(line.key) }

    /// No later occurrence of the task has been decided.
    private static func progress(of record: TaskRecord?) -> UnixTime {
        let cursor: UnixTime = record?.cursor.time ?? UnixTime(milliseconds: 0)
        return record?.retirement.map { $0.isForgotten ? max($0.time, cursor) : cursor } ?? cursor
    }

    /// A line of the same file whose run the arrival could overlap; a line that it continues shares its lock.
    func running(beside line: LinePairing.Line) -> LinePairing.Line? {
        guard !continuesLeaver(line) else { return nil }
        return running[line.source?.fileName]?.relatives(of: line).first
    }

    /// Skips the occurrences of a new schedule that an old line may have run.
    func skip(
        for line: LinePairing.Line,
        _ id: String,
        _ record: inout TaskRecord,
        offered: UnixTime,
        at now: UnixTime,
        by timetable: Timetable
    ) {
        // A line that keeps its place can only have been mistaken for a neighbour, or for a line that has no successor.
        let keepsPlace: Bool = continuesLeaver(line) && records[id]?.definition.schedule.inZone("") == line.schedule
        let rivals: [LineIndex?] =
            keepsPlace
            ? [progressedBySchedule[line.schedule], discontinued]
            : [progressed, isUnexplained(line) ? rescheduled : nil]
        let times: [UnixTime] =
            rivals.flatMap { $0?.relatives(of: line, except: id) ?? [] }.map { Self.progress(of: records[$0.key]) }
            + (departure(of: line).map { [$0.cursor] } ?? [])
        guard let progress = times.max() else { return }
        record.skip(through: keepsPlace || progress <= offered ? progress : max(progress, now), at: now, by: timetable)
    }

    /// Pauses an arrival that may be a paused job.
    func passPause(to line: LinePairing.Line, _ record: inout TaskRecord, at now: UnixTime) {
        let old: (name: String, pause: TaskRecord.Pause?)? =
            paused.relatives(of: line).first.map { ($0.names[0], records[$0.key]?.pause) }
            ?? departure(of: line).map { ($0.name, $0.pause) }
        guard let name = old?.name, let pause = old?.pause else { return }
        record.pause(note: record.pause?.note ?? pause.note, at: now)
        let reason: String =
            "it is paused, because it may be the job of the paused \(name); run `redlock schedule resume \(record.name)`"
        record.add(ScheduleIncident(kind: .blocked, subject: record.name, time: now, reason: reason))
    }

    private func departure(of line: LinePairing.Line) -> TaskRecord.Departure? {
        guard isUnexplained(line), let hash = line.source?.commandHash,
            let departure = departures[[line.key]] ?? departures[["", "\(hash)"]]
        else { return nil }
        // Its own record knows better if it has had the line since.
        let own: TaskRecord? =
            pairing.newCommands.contains(line.key) ? nil : pairing.identifiers[line.key].flatMap { records[$0] }
        return departure.version >= own?.retirement?.version ?? 0 && own?.pause == nil ? departure : nil
    }

    /// Whether it takes over the record of a line that had another command.
    func continuesLeaver(_ line: LinePairing.Line) -> Bool {
        pairing.identifiers[line.key].map(leavers.contains) == true
    }
}
