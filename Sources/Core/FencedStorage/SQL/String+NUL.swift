// SPDX-License-Identifier: Apache-2.0

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

extension String {
    /// Whether it has a NUL byte, which PostgreSQL cannot store; much faster than a search of `utf8`.
    var containsNUL: Bool { withCString { strlen($0) } != utf8.count }
}
