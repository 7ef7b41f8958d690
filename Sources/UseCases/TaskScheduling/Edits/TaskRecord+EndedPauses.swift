// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Applies pauses to a schedule that a rollout has delayed until after their end.
extension TaskRecord {
    mutating func remember(endedPause range: ClosedRange<UnixTime>) {
        var ended: [ClosedRange<UnixTime>] = (endedPauses ?? []) + [range]
        // The oldest two are merged, so that the record stays small.
        if ended.count > 8 { ended[0...1] = [ended[0].lowerBound...max(ended[0].upperBound, ended[1].upperBound)] }
        endedPauses = ended
    }

    /// Skips the occurrences within the pauses, and queues those around them.
    mutating func skipEndedPauses(at now: UnixTime, by timetable: Timetable) {
        guard let ended = endedPauses else { return }
        var hasSkipped: Bool = false
        for range in ended {
            guard let last = timetable.last(1, after: cursor, dueBy: range.upperBound).last,
                timetable.due(last) > range.lowerBound
            else { continue }
            if isFull {
                takeOverlapped(by: nil, at: range.lowerBound, by: timetable)
            } else {
                queueDue(at: range.lowerBound, by: timetable)
            }
            leaveOutDue(because: .paused, at: range.upperBound, by: timetable)
            hasSkipped = true
        }
        // Otherwise the later ones would count as overlapping those that are now queued.
        if hasSkipped, !isFull { queueDue(at: now, by: timetable) }
        let remaining: [ClosedRange<UnixTime>] = ended.filter { $0.upperBound > cursor.time }
        endedPauses = remaining.isEmpty ? nil : remaining
    }
}
