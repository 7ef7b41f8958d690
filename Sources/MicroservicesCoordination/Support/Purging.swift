// SPDX-License-Identifier: Apache-2.0

import Redlock

extension Runtime {
    /// The time before which sagas are forgotten and refused.
    ///
    /// The earlier of two clocks counts. An epoch never goes back, so one clock that is years ahead would refuse all sagas for years.
    func purgeEpoch(age: Duration, storeTime: UnixTime) throws(SagaError) -> UnixTime {
        guard age > .zero else { throw SagaError(.invalidArgument, "a purge needs an age above 0") }
        return min(storeTime, UnixTime(milliseconds: wallTime().milliseconds)) - age
    }
}

/// Changes many rows in small portions, as others wait for each.
///
/// - Parameter change: changes at most so many, and tells how many there were.
/// - Returns: how many there were in all.
func inPortions(_ change: (_ limit: Int) async throws -> Int) async rethrows -> Int {
    let limit = 250
    var total = 0
    while true {
        let count = try await change(limit)
        total += count
        if count < limit { return total }
    }
}
