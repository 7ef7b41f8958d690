// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// A single scheduled, triggered or backfilled execution of a task.
public struct Occurrence: Hashable, Sendable, Codable {
    /// The source of an occurrence.
    @nonexhaustive public enum Origin: String, Hashable, Sendable, Codable {
        /// The schedule of the task.
        case schedule
        /// ``ScheduleLedger/trigger(_:in:key:note:)``, or `redlock schedule trigger`.
        case trigger
        /// A backfill of a past range.
        case backfill
        /// A success of the task that this task runs after.
        case predecessor
    }

    /// The identifier of the occurrence within its task, such as `2026-10-25T02:30:00[Europe/Berlin]`.
    ///
    /// For a cron schedule it is the local time, followed by `/2` for the second pass of a repeated time, and the zone.
    /// Different versions of the time zone database therefore cause no duplicates.
    public let identifier: String

    /// The source of this occurrence.
    public let origin: Origin

    let time: UnixTime

    /// The scheduled time without jitter, even for a late run; for a trigger, the time of the request.
    public var scheduledFor: Date { time.date }

    init(_ identifier: String, _ origin: Origin, _ time: UnixTime) {
        self.identifier = identifier
        self.origin = origin
        self.time = time
    }
}

extension Occurrence: CustomStringConvertible {
    /// The identifier of the occurrence.
    public var description: String { identifier }
}
