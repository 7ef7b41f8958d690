// SPDX-License-Identifier: Apache-2.0

package import RedlockSupport

extension SQLTransaction {
    /// What the clock of the database shows.
    package func time() throws(StorageError) -> UnixTime { UnixTime(milliseconds: try clockMilliseconds()) }
}

extension UnixTime: SQLConvertible {
    /// Milliseconds.
    package var sqlValue: SQLValue { .integer(milliseconds) }

    /// Reads milliseconds; nil for a number that is no time, with which sums would overflow.
    package init?(_ value: SQLValue) {
        guard case .integer(let milliseconds) = value, milliseconds.magnitude < 1 << 62 else { return nil }
        self.init(milliseconds: milliseconds)
    }
}
