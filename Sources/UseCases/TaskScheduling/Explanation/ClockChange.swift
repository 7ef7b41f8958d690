// SPDX-License-Identifier: Apache-2.0

import Redlock

/// A moment at which the clocks of a region are set forward or back, and what becomes of a schedule then.
package struct ClockChange: Hashable, Sendable {
    /// What becomes of the times that the clocks leave out or show twice; the names are stable.
    package enum Effect: String, Sendable {
        /// The schedule has no such time.
        case unaffected
        /// The task is due at the same distances as before and after.
        case steady
        /// They are left out.
        case leftOut
        /// They come as much later as the clocks are set.
        case later
        /// They count when the clocks show them first.
        case firstShowing
        /// They count when the clocks show them again.
        case secondShowing
        /// They count twice.
        case bothShowings
    }

    /// When that is.
    package let time: UnixTime
    /// What the clocks would show then.
    package let from: LocalDateTime
    /// What they show instead.
    package let to: LocalDateTime
    package let effect: Effect
    /// The times of the schedule that the clocks leave out or show twice.
    package let affected: [LocalDateTime]
    /// What the clocks show when the first of them is due, if it is due later.
    package let replacement: LocalDateTime?
    /// Whether one run stands for all affected times.
    var isDueOnce: Bool = false

    package var isForward: Bool { from < to }

    /// Whether the task is not simply due as on other days.
    package var isOdd: Bool { effect != .unaffected && effect != .steady }

    /// What becomes of the schedule: `02:30 does not exist: due at 03:30`.
    package var words: String {
        let isOne = affected.count == 1
        return switch effect {
        case .unaffected: isForward ? "no time is skipped" : "no time comes twice"
        case .steady: "the distance between the times stays the same"
        case .leftOut: "\(affectedTimes) \(isOne ? "is" : "are") skipped"
        case .later:
            "\(affectedTimes) \(isOne ? "does" : "do") not exist: due \(isOne ? "at" : isDueOnce ? "once, at" : "from")"
                + " \(replacement?.clockText ?? "")\(isOne || isDueOnce ? "" : " on")"
        case .firstShowing: "\(affectedTimes) \(isOne ? "comes" : "come") twice: due the first time"
        case .secondShowing: "\(affectedTimes) \(isOne ? "comes" : "come") twice: due the second time"
        case .bothShowings: "\(affectedTimes) \(isOne ? "comes" : "come") twice: due both times"
        }
    }

    private var affectedTimes: String {
        guard affected.count > 3 else { return affected.map(\.clockText).joinedByAnd }
        return "\(affected.count) times from \(affected[0].clockText) to \(affected[affected.count - 1].clockText)"
    }
}

/// Finds out what a schedule does when clocks change.
struct ClockChanges {
    let expression: CronExpression
    let timetable: Timetable
    let timeZone: TimeZoneRules

    /// The changes up to `end` at which the schedule does something odd.
    ///
    /// If there is none forward, or none back, the next one of that kind is told as well: within five years the first odd one,
    /// or else the first one of all.
    func changes(after start: UnixTime, through end: UnixTime) -> [ClockChange] {
        let horizon = max(end, start + .seconds(5 * 366 * 86_400))
        let all = (timeZone.period(at: start.second)..<timeZone.period(at: horizon.second)).map {
            change(from: timeZone.periods[$0], to: timeZone.periods[$0 + 1])
        }
        var changes = all.filter { $0.isOdd && $0.time <= end }
        for isForward in [true, false] where !changes.contains(where: { $0.isForward == isForward }) {
            let ofThisKind = all.filter { $0.isForward == isForward }
            if let next = ofThisKind.first(where: \.isOdd) ?? ofThisKind.first { changes.append(next) }
        }
        return changes.sorted { $0.time < $1.time }
    }

    private func change(from before: OffsetPeriod, to after: OffsetPeriod) -> ClockChange {
        let from = LocalDateTime(secondsSince1970: after.start + Int64(before.offset))
        let to = LocalDateTime(secondsSince1970: after.start + Int64(after.offset))
        let affected = times(from: min(from, to), until: max(from, to))
        func change(_ effect: ClockChange.Effect, replacement: LocalDateTime? = nil) -> ClockChange {
            ClockChange(
                time: UnixTime(milliseconds: after.start * 1_000),
                from: from,
                to: to,
                effect: effect,
                affected: affected,
                replacement: replacement
            )
        }
        if affected.isEmpty { return change(.unaffected) }
        if isSteady(at: after.start) { return change(.steady) }

        let due = positions(of: affected, around: after.start)
        guard let first = due.first else { return change(.leftOut) }
        if from < to {
            var later: ClockChange = change(.later, replacement: timeZone.local(atSecondsSince1970: first.time.second))
            later.isDueOnce = due.count == 1
            return later
        }
        if !due.contains(where: \.isRepeated) { return change(.firstShowing) }
        return change(first.isRepeated ? .secondShowing : .bothShowings)
    }

    /// What the expression matches on clocks that are never set.
    private func times(from start: LocalDateTime, until end: LocalDateTime) -> [LocalDateTime] {
        var times: [LocalDateTime] = []
        var last = LocalDateTime(secondsSince1970: start.secondsSince1970 - 1)
        while let next = expression.next(after: last), next < end {
            times.append(next)
            last = next
        }
        return times
    }

    /// Where these times are on the time line of the schedule: none, one for each, or two.
    private func positions(of times: [LocalDateTime], around instant: Int64) -> [SchedulePosition] {
        // No clock was ever set by more than a day.
        let end = UnixTime(milliseconds: (instant + 86_400) * 1_000)
        var positions: [SchedulePosition] = []
        var last = timetable.place(at: UnixTime(milliseconds: (instant - 86_400) * 1_000 - 1))
        while let next = timetable.next(after: last), next.time < end {
            if let local = next.local, times[0] <= local, local <= times[times.count - 1] { positions.append(next) }
            last = next
        }
        return positions
    }

    /// Whether the last time before the change and the first one after it are as far apart as on other days.
    private func isSteady(at instant: Int64) -> Bool {
        guard expression.followsElapsedTime,
            let next = timetable.next(after: timetable.place(at: UnixTime(milliseconds: instant * 1_000 - 1))),
            let last = timetable.previous(before: next), let local = last.local,
            let usual = expression.next(after: local)
        else { return false }
        return next.time - last.time == .seconds(usual.secondsSince1970 - local.secondsSince1970)
    }
}
