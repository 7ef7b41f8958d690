// SPDX-License-Identifier: Apache-2.0

import Redlock

extension TaskRecord {
    /// What the account will say of the times that are due by now and are not in it yet: the next claim, or the end of the run or of
    /// the pause that is in the way, writes it down.
    func undecided(at now: UnixTime, by timetable: Timetable) -> [AccountEntry] {
        guard !isRetired else { return [] }
        var record = self
        if pause != nil {
            record.leaveOutDue(because: .paused, at: now, by: timetable)
        } else if !isFull {
            record.takeDue(at: now, by: timetable)
        } else if !timetable.countsFromEnd, let run = open.first(where: { $0.state == .running || $0.attempt > 1 }) {
            record.takeOverlapped(by: run, at: now, by: timetable)
        }
        return record.news + record.open.filter { !open.contains($0) }.map { .run($0) }
    }
}
