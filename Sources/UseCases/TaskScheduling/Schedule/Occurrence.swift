// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// One time at which a task is to run: by its schedule, or because it was asked for.
public struct Occurrence: Hashable, Sendable, Codable {
    /// Why there is this occurrence.
    @nonexhaustive public enum Origin: String, Hashable, Sendable, Codable {
        /// The schedule of the task.
        case schedule
        /// ``ScheduleLedger/trigger(_:in:key:note:)``, or `redlock schedule trigger`.
        case trigger
        /// A range of times that was asked for again.
        case backfill
    }

    /// What tells it from the others of its task, such as `2026-10-25T02:30:00[Europe/Berlin]`.
    ///
    /// For a cron expression it is the time that the clocks show, with `/2` behind it if they show it for the second time, and
    /// the region. So it is the same on hosts whose time zone databases differ.
    public let identifier: String

    /// Why there is this occurrence.
    public let origin: Origin

    let time: UnixTime

    /// The time by the schedule, without jitter; for a trigger, when it was asked for.
    public var scheduledFor: Date { time.date }

    init(_ identifier: String, _ origin: Origin, _ time: UnixTime) {
        self.identifier = identifier
        self.origin = origin
        self.time = time
    }
}

extension Occurrence: CustomStringConvertible {
    /// What tells it from the others of its task.
    public var description: String { identifier }
}
