// SPDX-License-Identifier: Apache-2.0

package import FoundationSubset

/// A moment by the clock of a store, in whole milliseconds since 1970.
package struct UnixTime: Hashable, Sendable {
    package let milliseconds: Int64

    package init(milliseconds: Int64) {
        self.milliseconds = milliseconds
    }

    /// The moment of a date; fractions of a millisecond are cut off.
    ///
    /// A date that is infinite, or more than 100,000 years away, counts as that far. NaN counts as the farthest future.
    package init(_ date: Date) {
        let farthestSeconds = 100_000.0 * 365 * 86_400
        let seconds = Double.maximum(-farthestSeconds, .minimum(date.timeIntervalSince1970, farthestSeconds))
        milliseconds = Int64((seconds * 1_000).rounded(.down))
    }

    package var date: Date { Date(timeIntervalSince1970: Double(milliseconds) / 1_000) }

    /// The whole second in which it lies.
    package var second: Int64 {
        let (quotient, remainder) = milliseconds.quotientAndRemainder(dividingBy: 1_000)
        return remainder < 0 ? quotient - 1 : quotient
    }

    package static func + (time: UnixTime, duration: Duration) -> UnixTime {
        UnixTime(milliseconds: Int64(clamping: Int128(time.milliseconds) + Int128(duration.milliseconds)))
    }

    package static func - (time: UnixTime, duration: Duration) -> UnixTime {
        UnixTime(milliseconds: Int64(clamping: Int128(time.milliseconds) - Int128(duration.milliseconds)))
    }

    package static func - (later: UnixTime, earlier: UnixTime) -> Duration {
        .milliseconds(later.milliseconds - earlier.milliseconds)
    }
}

extension UnixTime: Comparable {
    package static func < (one: UnixTime, other: UnixTime) -> Bool { one.milliseconds < other.milliseconds }
}

extension UnixTime: Codable {
    /// Reads the number.
    package init(from decoder: any Decoder) throws {
        milliseconds = try decoder.singleValueContainer().decode(Int64.self)
    }

    /// Writes the number.
    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(milliseconds)
    }
}

extension UnixTime: CustomStringConvertible {
    /// The date and the time of day in UTC.
    package var description: String { Duration.milliseconds(milliseconds).timeText }
}
