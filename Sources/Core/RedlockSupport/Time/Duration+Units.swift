// SPDX-License-Identifier: Apache-2.0

extension Duration {
    /// Whole nanoseconds, the rest cut off; at the ends of what 64 bits hold if the duration lies beyond, as of 292 years.
    package var nanoseconds: Int64 {
        Int64(clamping: attoseconds / 1_000_000_000)
    }

    /// Whole milliseconds, the rest cut off; at the ends of what 64 bits hold if the duration lies beyond.
    package var milliseconds: Int64 {
        Int64(clamping: attoseconds / 1_000_000_000_000_000)
    }
}
