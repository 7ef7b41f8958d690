// SPDX-License-Identifier: Apache-2.0

import Redlock

/// What stands between us and a lock, as far as it can be seen.
package struct Obstacle: Sendable {
    package var holder: LockStatus.Holder?
    /// The holders of the other slots, if one of several slots is wanted.
    package var otherHolders: [LockStatus.Holder] = []
    /// Whether readers share the lock, and a waiting writer comes before this client.
    package var isKeptForWriter = false
    /// The nodes without a vote, if too few votes count for any client to get the lock.
    package var missingVotes: MissingVotes?
    /// Why units of a pool are not to be had.
    package var units: String?
    /// What to report if the nodes have other data in place of the lock.
    package var notALock: String?
    /// The requested names that are held until this process has ended.
    var outerNames: [String]

    package init(holder: LockStatus.Holder? = nil, units: String? = nil, outerNames: [String] = []) {
        self.holder = holder
        self.units = units
        self.outerNames = outerNames
    }
}
