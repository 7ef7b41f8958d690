// SPDX-License-Identifier: Apache-2.0

/// A time in which the clocks of a region have the same offset from UTC, with the offsets before and after it.
///
/// All numbers are seconds. What clocks show is counted since 1970 as well, as if the place had no offset.
struct ClockPeriod {
    let index: Int
    let start: Int64
    let end: Int64
    let offset: Int64
    let offsetBefore: Int64
    let offsetAfter: Int64

    /// What the clocks leave out at the start, as they are set forward.
    var skipped: Range<Int64> { start + offsetBefore..<start + max(offset, offsetBefore) }

    /// What the clocks show for the second time from the start on, as they are set back.
    var repeated: Range<Int64> { start + offset..<start + max(offset, offsetBefore) }

    /// What the clocks show up to the end, and then again.
    var toBeRepeated: Range<Int64> { end + min(offset, offsetAfter)..<end + offset }
}

extension TimeZoneRules {
    /// So far from 1970 that the calendar does not reach it, and sums with it do not overflow.
    private static let endless: Int64 = 1 << 60

    /// The period in which an instant lies.
    func clockPeriod(atSecondsSince1970 instant: Int64) -> ClockPeriod { clockPeriod(period(at: instant)) }

    func clockPeriod(_ index: Int) -> ClockPeriod {
        let period = periods[index]
        let before = index > 0 ? periods[index - 1] : period
        let after = index + 1 < periods.count ? periods[index + 1] : nil
        return ClockPeriod(
            index: index,
            start: index > 0 ? period.start : -Self.endless,
            end: after?.start ?? Self.endless,
            offset: Int64(period.offset),
            offsetBefore: Int64(before.offset),
            offsetAfter: Int64((after ?? period).offset)
        )
    }
}
