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
