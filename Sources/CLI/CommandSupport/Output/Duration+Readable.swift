// SPDX-License-Identifier: Apache-2.0

import Redlock

extension Duration {
    /// Short for people: `850ms`, `2.3s`, `5m 10s`.
    package var readable: String { briefText }

    /// As people count down.
    package var wholeSecondsRoundedUp: Int64 { (milliseconds + 999) / 1_000 }
}
