// SPDX-License-Identifier: Apache-2.0

/// A hash that is the same on every host and after every start, unlike that of Swift's `Hasher`: FNV-1a with 64 bits.
package struct StableHash: Sendable {
    /// What was hashed so far, as a number.
    package private(set) var state: UInt64 = 0xcbf2_9ce4_8422_2325

    package init() {}

    /// Adds the bytes of the text.
    package mutating func combine(_ text: String) {
        var text: String = text
        text.withUTF8 { bytes in for byte in bytes { combine(byte) } }
    }

    /// Adds one byte.
    package mutating func combine(_ byte: UInt8) {
        state = (state ^ UInt64(byte)) &* 0x100_0000_01b3
    }

    /// Adds the eight bytes of a number, the lowest first.
    package mutating func combine(_ number: Int64) {
        for place in 0..<8 { combine(UInt8(truncatingIfNeeded: number >> (place * 8))) }
    }

    /// A number from 0 up to, not including, `limit`.
    ///
    /// The last bytes reach only some bits of the state; the two steps of mixing spread them over all (SplitMix64), so
    /// that `task-1` and `task-2` get numbers that have nothing to do with each other.
    package func number(below limit: Int) -> Int {
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
        return Int((mixed ^ (mixed >> 31)) % UInt64(limit))
    }
}

extension StableHash {
    /// What two texts decide together.
    package init(_ first: String, _ second: String) {
        self.init()
        combine(first)
        // Keeps `a` and `bc` apart from `ab` and `c`.
        combine(UInt8(0))
        combine(second)
    }
}
