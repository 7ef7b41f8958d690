// SPDX-License-Identifier: Apache-2.0

import PlatformLibc

extension String {
    /// Whether it has a NUL byte, which PostgreSQL cannot store; much faster than a search of `utf8`.
    var containsNUL: Bool { withCString { strlen($0) } != utf8.count }
}
