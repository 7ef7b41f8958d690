// SPDX-License-Identifier: Apache-2.0

import Redlock

extension TaskDefinition {
    /// The maximum length of a name in bytes, chosen so that a lock name can hold both a scheduler's and a task's.
    static let maximumNameBytes = 128

    /// Checks that the name and all policies are valid and consistent with each other.
    ///
    /// - Returns: The timetable of the schedule.
    func validated(as name: String) throws(ScheduleError) -> Timetable {
        try Self.validate(name, "the name of a task")
        func require(_ condition: Bool, _ message: @autoclosure () -> String) throws(ScheduleError) {
            guard condition else { throw ScheduleError(.invalidArgument, message()) }
        }
        try require(delivery.attempts ?? 1 > 0, "there must be at least one attempt")
        try require(
            delivery.firstPause >= 0 && delivery.firstPause <= delivery.longestPause,
            "the first backoff delay must not exceed the longest one"
        )
        switch whileRunning.rule {
        case .skip: break
        case .buffer: try require(1...100 ~= whileRunning.limit, "1 to 100 occurrences can wait while a task runs")
        case .allow:
            try require(2...100 ~= whileRunning.limit, "2 to 100 occurrences of a task can be allowed to run at a time")
        case .cancelOther:
            try require(whileRunning.grace >= 0, "the grace of a run that is cancelled cannot be negative")
        }
        try require(
            catchUp.age > 0 && 1...1_000 ~= catchUp.count,
            "1 to 1,000 occurrences can be caught up, and they must be allowed to be late"
        )
        try require(timeLimit ?? 1 > 0, "the time limit must be longer than 0")
        try require(
            lock.map { 1...256 ~= $0.utf8.count && !$0.containsControlCharacters } ?? true,
            "the name of a task's lock has 1 to 256 bytes, and no control characters"
        )
        if let placement { try Self.validate(placement, "a tag") }
        if let predecessor { try Self.validate(predecessor, "the name of a task") }
        try require(
            predecessor == nil || schedule == .manual,
            "a task that runs after another has no times of its own: use the schedule @manual, or .manual in Swift"
        )
        let timetable = try Timetable(schedule, task: name, jitter: jitter)
        try require(
            !timetable.isFixedDelay || whileRunning.rule == .skip,
            "a task with a fixed delay never overlaps itself: omit whileRunning"
        )
        return timetable
    }

    static func validate(_ name: String, _ what: String) throws(ScheduleError) {
        guard !name.isEmpty, name.utf8.count <= maximumNameBytes, !name.containsControlCharacters,
            !name.utf8.contains(where: { "*?[\\/".utf8.contains($0) })
        else {
            throw ScheduleError(
                .invalidArgument,
                "\(what) has 1 to \(maximumNameBytes) bytes, and neither control characters nor *, ?, [, \\ or / among them"
            )
        }
    }
}
