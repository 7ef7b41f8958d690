// SPDX-License-Identifier: Apache-2.0

/// The intervals that a task has had, in milliseconds by the ledger's clock.
struct ScheduleHistory {
    /// Each interval applies after its start, up to and including the next start.
    var periods: [(start: Int64, interval: Int64)] = []

    /// The first due time after another; nil if the history does not reach back that far.
    func next(after time: Int64) -> Int64? {
        guard let first = periods.first, first.start <= time else { return nil }
        for (period, end) in zip(periods, periods.dropFirst().map(\.start) + [.max]) {
            let due: Int64 = (max(time, period.start) / period.interval + 1) * period.interval
            if due <= end { return due }
        }
        return nil
    }
}
