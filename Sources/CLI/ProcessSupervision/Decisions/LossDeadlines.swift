// SPDX-License-Identifier: Apache-2.0

import CommandSupport

/// The times by which a command whose lock ends must be told, and killed.
package struct LossDeadlines: Equatable, Sendable {
    /// How long before the end of validity the command is told.
    package let margin: Duration
    /// How long before the end of the maximum hold the command is told; the lease is renewed meanwhile.
    package let limitMargin: Duration
    /// How long before the end of validity it is killed at the latest: time for the system to do it.
    let safety: Duration
    /// How often to look whether the end of validity has moved.
    let checkInterval: Duration
    /// How long the command may take between the two, if there is that much.
    package let killAfter: Duration

    /// More than a third of the TTL is never taken: renewal needs room to fail once and succeed.
    package init(ttl: Duration, killAfter: Duration, maximumHold: Duration? = nil) {
        let largest = min(ttl, maximumHold ?? ttl) / 3
        safety = min(.milliseconds(100), largest / 4)
        margin = min(killAfter + safety, largest)
        limitMargin = min(killAfter + safety, (maximumHold ?? .zero) / 3)
        // Renewal moves it on at a third of the TTL.
        checkInterval = ttl / 6
        self.killAfter = killAfter
    }

    /// What is told of a time that was asked for between the signal and KILL, and that there is not.
    package func warning(killAfter wanted: Duration?) -> String? {
        let most = margin - safety
        guard let wanted, most < wanted else { return nil }
        return
            "--kill-after is \(wanted.readable), but if the lock is lost, the command gets only \(most.readable) between the signal "
            + "and KILL; a longer --ttl gives it more"
    }

}
