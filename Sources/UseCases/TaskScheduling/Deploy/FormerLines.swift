// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The lines that leave in a deploy without a match, summarised for each line that may be an edit of one of them.
struct FormerLines {
    /// The combined state of the lines of which an added line may be an edit.
    struct Summary {
        /// The name of a line that is still running.
        fileprivate(set) var running: String?
        /// The time up to which any of the lines may have done its work.
        fileprivate var progress: UnixTime?
        /// The earliest time at which one of the lines was retired before this update.
        fileprivate var firstRetirement: UnixTime?
        /// The lines that an operator has paused.
        fileprivate var pauses: [(name: String, note: String?)] = []
        /// The seed and the cursor of the most advanced line with the added line's schedule.
        fileprivate(set) var sameSchedule: (seed: String, cursor: UnixTime)?

        mutating func addRetirement(at time: UnixTime?) {
            firstRetirement = [firstRetirement, time].compactMap(\.self).min()
        }
    }

    private struct Group: Hashable {
        /// The name of the file, or nil if the worker no longer has it, so that its lines may have moved to any other.
        let file: Substring?
        let host: String?
        let isNamed: Bool
    }

    private var summaries: [Group: Summary] = [:]
    private var schedules: [Group: [Schedule: (seed: String, cursor: UnixTime)]] = [:]

    /// - Parameters:
    ///   - lines: The removed lines, whose keys are task IDs.
    ///   - files: The names of the worker's files.
    init(_ lines: [LinePairing.Line], _ records: [String: TaskRecord], files: Set<Substring?>) {
        for line in lines {
            guard let source = line.source, let record = records[line.key] else { continue }
            let file: Substring? = files.contains(source.fileName) ? source.fileName : nil
            let group: Group = Group(file: file, host: source.host, isNamed: line.isNamed)
            let progress: UnixTime = record.progress
            var summary: Summary = summaries.removeValue(forKey: group) ?? Summary()
            summary.progress = max(summary.progress ?? progress, progress)
            summary.addRetirement(at: record.retirement?.time)
            if record.isRunning { summary.running = record.name }
            if let pause = record.ownPause { summary.pauses.append((record.name, pause.note)) }
            summaries[group] = summary
            if schedules[group]?[line.schedule]?.cursor ?? progress <= progress {
                schedules[group, default: [:]][line.schedule] = (record.seed ?? line.key, progress)
            }
        }
    }

    /// Summarises the lines of which a line may be an edit; two lines with explicit names are different jobs.
    func summary(for line: LinePairing.Line) -> Summary {
        var result: Summary = Summary()
        guard let source = line.source else { return result }
        for file in [source.fileName, nil] {
            for isNamed in line.isNamed ? [false] : [false, true] {
                let group: Group = Group(file: file, host: source.host, isNamed: isNamed)
                guard let summary = summaries[group] else { continue }
                result.running = result.running ?? summary.running
                result.progress = [result.progress, summary.progress].compactMap(\.self).max()
                result.addRetirement(at: summary.firstRetirement)
                result.pauses += summary.pauses.prefix(10)
                result.sameSchedule = [result.sameSchedule, schedules[group]?[line.schedule]].compactMap(\.self)
                    .max { $0.cursor < $1.cursor }
            }
        }
        return result
    }
}

extension TaskRecord {
    /// The time up to which the task's occurrences may have been handled.
    fileprivate var progress: UnixTime {
        retirement.map { $0.isForgotten ? max($0.time, cursor.time) : cursor.time } ?? cursor.time
    }

    /// Skips the occurrences that a former line may already have run.
    ///
    /// - Parameter keepsSchedule: Whether a former line had the same times. Otherwise, a run since the first offer may
    ///   have done the work of a later occurrence, too.
    mutating func skipWork(
        of former: FormerLines.Summary,
        keepsSchedule: Bool,
        offered: UnixTime,
        at now: UnixTime,
        by timetable: Timetable
    ) {
        guard let progress = former.progress else { return }
        // What a line with the same times has handled is no miss, unless this may be the job of a stopped line.
        if keepsSchedule, let cursor = former.sameSchedule?.cursor {
            supersede(through: min(cursor, former.firstRetirement ?? cursor), by: timetable)
        }
        skip(through: keepsSchedule || progress <= offered ? progress : max(progress, now), at: now, by: timetable)
    }

    /// Pauses a line that may be an edit of a paused job, and opens an incident if it is paused in place of others.
    mutating func takePause(of former: FormerLines.Summary, restoring restoredName: String?, at now: UnixTime) {
        // A restored line has the pause with which it left, although the lines that it replaces may have been resumed.
        let pauses: [(name: String, note: String?)] =
            former.pauses + (former.progress == nil ? [] : ownPause.map { [(restoredName ?? name, $0.note)] } ?? [])
        guard let first = pauses.first else { return }
        pause(note: ownPause?.note ?? first.note, at: now)
        reportPause(takenFrom: pauses, at: now)
    }

    /// Opens the incident of a line that is paused for others.
    mutating func reportPause(takenFrom pauses: [(name: String, note: String?)], at now: UnixTime) {
        let names: String = pauses.map { $0.name + ($0.note.map { " (\"\($0)\")" } ?? "") }.joined(separator: " or ")
        let reason: String =
            "it is paused, because it may be the job of the paused \(names); run `redlock schedule resume \(name)`"
        add(ScheduleIncident(kind: .blocked, subject: name, time: now, reason: reason))
    }
}
