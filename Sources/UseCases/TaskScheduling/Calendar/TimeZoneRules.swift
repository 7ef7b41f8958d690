// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
import PlatformLibc
import Redlock
import Synchronization

/// The past and planned UTC offsets of a time zone.
///
/// They come from the time zone database of the machine: the folder that the variable `TZDIR` names, or else
/// `/usr/share/zoneinfo`. They are read once: a value does not change when the database does.
public struct TimeZoneRules: Hashable, Sendable {
    /// The name in the database, such as `Europe/Berlin`.
    public let identifier: String

    /// From the first one, which has no beginning, to the last; neighbours have different offsets.
    ///
    /// They are listed through the last year in which a schedule can be due.
    let periods: [OffsetPeriod]

    /// Lets tasks share the rules of a zone, for as long as its file is unchanged.
    private static let parsed: Mutex<[String: (content: Data, rules: TimeZoneRules)]> = Mutex([:])

    /// Universal time; needs no database.
    public static let utc = TimeZoneRules("UTC", offset: 0)

    /// Loads the rules of a time zone.
    ///
    /// - Parameter identifier: a name of the time zone database, such as `Europe/Berlin`. Old names that are links, such
    ///   as `US/Pacific`, lead to the same rules.
    /// - Throws: `ScheduleError` with the code `unknownTimeZone` if the database has no such region, if its file is
    ///   damaged, or if there is no database.
    public init(_ identifier: String) throws(ScheduleError) {
        let folder = getenv("TZDIR").map { String(cString: $0) } ?? ""
        try self.init(identifier, database: folder.isEmpty ? "/usr/share/zoneinfo" : folder)
    }

    /// The rules of a region, from the database in the given folder.
    package init(_ identifier: String, database: String) throws(ScheduleError) {
        if identifier == Self.utc.identifier {
            self = .utc
            return
        }
        guard Self.isName(identifier), let content = FileManager.default.contents(atPath: "\(database)/\(identifier)")
        else {
            let hasDatabase = FileManager.default.fileExists(atPath: database)
            throw ScheduleError(
                .unknownTimeZone,
                hasDatabase
                    ? "there is no time zone \(identifier.debugDescription): write a region, such as `Europe/Berlin`"
                    : "there is no time zone database in \(database): install the package tzdata, or set TZDIR to its folder"
            )
        }
        if let known = Self.parsed.withLock({ $0[identifier] }), known.content == content {
            self = known.rules
            return
        }
        do {
            self.init(identifier: identifier, file: try TimeZoneFile([UInt8](content)))
            Self.parsed.withLock { [self] in $0[identifier] = (content, self) }
        } catch {
            let message =
                switch error {
                case .damaged: "the file of the time zone `\(identifier)` is damaged: install the package tzdata again"
                case .countsLeapSeconds: "the time zone `\(identifier)` counts leap seconds: write it without `right/`"
                }
            throw ScheduleError(.unknownTimeZone, message)
        }
    }

    /// The rules of a region whose clocks are always as far ahead of UTC, in seconds.
    package init(_ identifier: String, offset: Int) {
        self.init(identifier: identifier, periods: [OffsetPeriod(start: .min, offset: offset)])
    }

    /// Whether the database may have such a name: it has no dots, and so never leads out of the folder.
    private static func isName(_ identifier: String) -> Bool {
        // This link exists on some machines, and leads to another region on each.
        guard identifier != "localtime" else { return false }
        return identifier.split(separator: "/", omittingEmptySubsequences: false).allSatisfy { part in
            !part.isEmpty && part.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber) || "_+-".contains($0) }
        }
    }

}

/// A time in which the clocks of a region have the same offset from UTC, until the next one starts.
struct OffsetPeriod: Hashable {
    /// Seconds since 1970.
    var start: Int64
    /// Seconds east of UTC.
    var offset: Int

    /// More than 25 hours west and 26 hours east do not occur (RFC 9636, section 3.2).
    static let possibleOffsets = -89_999...93_599
}

// MARK: - Lookups

extension TimeZoneRules {
    /// The instants at which the clocks show a time, in seconds since 1970.
    package enum Reading: Hashable {
        /// They show it at one instant.
        case once(Int64)
        /// They leave it out, as they are set forward.
        ///
        /// Before: the instant that it would be, had they not been set. They show a later time then: 03:30 for 02:30.
        /// After: the instant that it would be, had they been set earlier already. They show an earlier time then: 01:30.
        case never(before: Int64, after: Int64)
        /// They show it again, as they are set back.
        case twice(Int64, Int64)
    }

    /// How far the clocks are ahead of UTC, in seconds; negative west of it.
    package func offset(atSecondsSince1970 instant: Int64) -> Int { periods[period(at: instant)].offset }

    /// What the clocks show.
    package func local(atSecondsSince1970 instant: Int64) -> LocalDateTime {
        let (sum, overflow) = instant.addingReportingOverflow(Int64(offset(atSecondsSince1970: instant)))
        return LocalDateTime(secondsSince1970: overflow ? instant : sum)
    }

    /// When the clocks show a time.
    package func reading(of local: LocalDateTime) -> Reading {
        let shown = local.secondsSince1970
        func instant(in index: Int) -> Int64 { shown - Int64(periods[index].offset) }
        func end(of index: Int) -> Int64 { index + 1 < periods.count ? periods[index + 1].start : .max }

        // The first period that does not end before its clocks show the time.
        var index = period(at: shown - Int64(OffsetPeriod.possibleOffsets.upperBound))
        while instant(in: index) >= end(of: index) { index += 1 }

        let first = instant(in: index)
        if first < periods[index].start {
            return .never(before: instant(in: index - 1), after: first)
        }
        if index + 1 < periods.count, instant(in: index + 1) >= periods[index + 1].start {
            return .twice(first, instant(in: index + 1))
        }
        return .once(first)
    }

    /// The index of the period in which the instant lies.
    func period(at instant: Int64) -> Int { periods.lastIndex(whileSorted: { $0.start <= instant }) ?? 0 }
}

// MARK: - From a file to periods

extension TimeZoneRules {
    init(identifier: String, file: TimeZoneFile) {
        var periods = file.periods
        if let footer = file.footer {
            // The footer holds from the last transition on, so it also says what that changes to.
            let last = periods.removeLast().start
            periods.append(OffsetPeriod(start: last, offset: footer.standardOffset))
            // From the year before, which has the change that the last transition follows.
            let firstYear = max(1, LocalDateTime(secondsSince1970: last).year - 1)
            for change in stride(from: firstYear, through: CronYears.all.upperBound + 1, by: 1).flatMap(footer.changes)
            {
                let start = max(change.start, last)
                // Where daylight saving time lasts all year, it ends at the instant at which it begins again.
                while let previous = periods.last, previous.start >= start { periods.removeLast() }
                periods.append(OffsetPeriod(start: start, offset: change.offset))
            }
        }
        self.init(identifier: identifier, periods: periods)
    }

    private init(identifier: String, periods: [OffsetPeriod]) {
        self.identifier = identifier
        // Some transitions change only the name of the time.
        let changes = periods.indices.dropFirst().filter { periods[$0].offset != periods[$0 - 1].offset }
        self.periods = [periods[0]] + changes.map { periods[$0] }
    }
}
