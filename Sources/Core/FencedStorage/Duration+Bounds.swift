// SPDX-License-Identifier: Apache-2.0

extension Duration {
    /// The duration, or three weeks if it is longer: servers and clocks can count no further.
    var bounded: Duration { min(max(self, .zero), .seconds(21 * 86_400)) }
}
