// SPDX-License-Identifier: Apache-2.0

internal import Hiredis

/// A command of the server that deletes a key if it has a value, in place of the release script of the compatible profile.
///
/// The standard profile keeps its script, which wakes the next waiter atomically.
package enum NativeDelete: Int64, Sendable {
    /// Redis 8.4 and later.
    case delex = 2
    /// Valkey 9.0 and later.
    case delifeq = 3

    /// Returns the raw value of the command that the server has, or 1.
    static let probe: String =
        "return (redis.VALKEY_VERSION_NUM or 0) >= 0x090000 and \(delifeq.rawValue) or (redis.REDIS_VERSION_NUM or 0) >= 0x080400 and \(delex.rawValue) or 1"

    func encode(_ release: Release, into encoder: inout CommandEncoder) {
        encoder.append(self == .delex ? "DELEX" : "DELIFEQ")
        release.keys.append(.lock, to: &encoder)
        if self == .delex { encoder.append("IFEQ") }
        encoder.append(release.ownerToken.secretText)
    }
}
