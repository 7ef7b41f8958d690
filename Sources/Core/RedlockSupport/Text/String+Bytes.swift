// SPDX-License-Identifier: Apache-2.0

import PlatformLibc

extension String {
    /// Whether the bytes are the same, and not only what they look like.
    package func hasSameBytes(as other: String) -> Bool {
        guard utf8.count == other.utf8.count else { return false }
        var (one, other) = (self, other)
        // As memory: comparing the views of two texts takes many times as long.
        return one.withUTF8 { one in
            other.withUTF8 { other in
                one.baseAddress == other.baseAddress || one.isEmpty
                    || memcmp(one.baseAddress.unsafelyUnwrapped, other.baseAddress.unsafelyUnwrapped, one.count) == 0
            }
        }
    }

    /// Whether the text comes first in the order of the bytes.
    package func precedesByBytes(_ other: String) -> Bool {
        var (one, other): (String, String) = (self, other)
        return one.withUTF8 { one in other.withUTF8 { one.lexicographicallyPrecedes($0) } }
    }

    /// Hashes the bytes, so that texts which are alike by `hasSameBytes(as:)` have one hash.
    package func hashBytes(into hasher: inout Hasher) {
        var text = self
        text.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
    }
}
