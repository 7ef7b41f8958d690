// SPDX-License-Identifier: Apache-2.0

extension Duration {
    /// Whole nanoseconds, the rest cut off; at the ends of what 64 bits hold if the duration lies beyond, as of 292 years.
    package var nanoseconds: Int64 {
        // 128-bit division is a library call, and each lock call converts several durations.
        let count: Int128 = attoseconds
        if count >= 0, let short = Int64(exactly: count >> 9) { return short / (1_000_000_000 >> 9) }
        return Int64(clamping: count / 1_000_000_000)
    }

    /// Whole milliseconds, the rest cut off; at the ends of what 64 bits hold if the duration lies beyond.
    package var milliseconds: Int64 {
        Int64(clamping: attoseconds / 1_000_000_000_000_000)
    }
}
