// SPDX-License-Identifier: Apache-2.0

import Redlock

/// One place on the time line of a schedule: a time at which the task is due, or one up to which all are done with.
package struct SchedulePosition: Hashable, Sendable, Codable {
    /// The moment, before jitter.
    var time: UnixTime
    /// What the clocks show at that moment, or would show if they had not been set; nil for intervals.
    ///
    /// Together with `isRepeated` it tells an occurrence from all others. The moment does not: a host with another edition of
    /// the time zone database may find another one for the same time of day.
    var local: LocalDateTime?
    /// Whether the clocks show the time for the second time.
    var isRepeated = false
    /// The latest time of day that is done with, where that is not `local`: for hours before and after the clocks are set.
    var latest: LocalDateTime?
    /// What is still to come, though the clocks have shown later times; nil but in these hours.
    var pending: PendingTimes?
}

/// Times of day that come again or late, because the clocks are set.
struct PendingTimes: Hashable, Sendable, Codable {
    var times: Range<LocalDateTime>
    /// Whether the clocks show them for the second time; otherwise they leave them out, so that they come late.
    var areRepeated: Bool
}

extension SchedulePosition {
    /// What tells it from the other times of its schedule, on every host.
    var identifier: String {
        if let local { return isRepeated ? "\(local)/2" : "\(local)" }
        let fraction = time.milliseconds - time.second * 1_000
        let local = LocalDateTime(secondsSince1970: time.second)
        guard fraction > 0 else { return "\(local)Z" }
        return "\(local).\(String(1_000 + fraction).dropFirst())Z"
    }
}

// MARK: - What is done with

// A host may go on from a place that another one has written, whose time zone database says something else of the same clocks.
// So what is done with is told by what clocks show, and by no moment. Two rules hold, whatever a host believes of the clocks:
//
// - what a place covers is never due behind it;
// - a place that is reached from another one covers itself, and all that the other one covers.
//
// Hence no time of day is due twice. That `local` alone grows would not do. In the hour that is shown twice, a host that knows
// of no change claims 03:00; then another one claims the second 02:10; behind that, 03:00 is later again.

extension SchedulePosition {
    /// Whether a time of the schedule is done with at this place.
    func covers(_ other: SchedulePosition) -> Bool {
        guard let latest = latest ?? local, let local = other.local else { return other.time <= time }
        guard local <= latest else { return false }
        guard let pending, pending.areRepeated == other.isRepeated else { return true }
        return !pending.times.contains(local)
    }

    /// The same place, at which all is done with that an earlier one covers.
    func reached(from place: SchedulePosition) -> SchedulePosition {
        guard let latest = latest ?? local, let latestBefore = place.latest ?? place.local else { return self }
        if pending == nil, latestBefore <= latest { return self }
        var reached = self
        reached.latest = max(latest, latestBefore) == local ? nil : max(latest, latestBefore)
        reached.pending = pending?.left(by: place, latestBefore)
        return reached
    }
}

extension PendingTimes {
    /// Those that a place does not cover; only the later ones, if a part between them is covered.
    fileprivate func left(by place: SchedulePosition, _ latest: LocalDateTime) -> PendingTimes? {
        let start = max(times.lowerBound, LocalDateTime(secondsSince1970: latest.secondsSince1970 + 1))
        if let before = place.pending, before.areRepeated == areRepeated, before.times.contains(times.lowerBound),
            before.times.upperBound >= min(start, times.upperBound)
        {
            return self
        }
        return start < times.upperBound ? PendingTimes(times: start..<times.upperBound, areRepeated: areRepeated) : nil
    }
}
