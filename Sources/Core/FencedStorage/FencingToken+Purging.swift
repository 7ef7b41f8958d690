// SPDX-License-Identifier: Apache-2.0

package import RedlockSupport

extension FencingToken {
    /// The time by which a token can be behind the clock when it is granted.
    package static let maximumLag: Duration = .seconds(14 * 86_400)
    /// The lowest age at which stores purge tokens.
    package static let minimumPurgeAge: Duration = maximumLag + .seconds(86_400)
    /// The name under which a store keeps the highest token that it has purged; no valid resource has it.
    static let purgeFloorKey: String = "\u{1F}purged"

    static func requirePurgeable(age: Duration) throws(StorageError) {
        guard age < minimumPurgeAge else { return }
        throw StorageError(.invalidArgument, "tokens of the last 15 days may be in use and cannot be purged")
    }
}
