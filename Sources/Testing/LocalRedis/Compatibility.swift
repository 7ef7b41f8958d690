// SPDX-License-Identifier: Apache-2.0

// The API of 0.1.0 that later releases renamed or replaced.

extension LocalRedisPersistence {
    /// The former name of `off`.
    @available(*, deprecated, renamed: "off")
    public static var none: Self { .off }
}
