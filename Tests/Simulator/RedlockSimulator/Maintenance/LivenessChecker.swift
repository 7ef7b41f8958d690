// SPDX-License-Identifier: Apache-2.0

/// Decides from the true outages whether a lost lease or a failed wait was necessary.
struct LivenessChecker {
    /// The periods without a quorum of serving nodes.
    var outages: [ClosedRange<Int64>] = []
    /// The time to resolve a name, connect, inspect the node, refresh its record and renew.
    let reconnection: Int64

    init(longestDelay: Int64, sync: Int64) { reconnection = 150 * .millisecond + 30 * longestDelay + 10 * sync }

    /// How long a node must serve before the next one may fail: a reconnect interval and a keeper tick more.
    var repair: Int64 { reconnection + 350 * .millisecond }

    /// Whether an outage lasted from when the renewal was due until the margin before the loss.
    func excusesLoss(at time: Int64, renewalWindow: Int64) -> Bool {
        outages.contains {
            $0.lowerBound <= time - renewalWindow + reconnection && $0.upperBound >= time - reconnection
        }
    }

    /// Whether a waiter for a free lock lacked a quorum within the margin before its deadline.
    func excusesTimeout(at time: Int64) -> Bool {
        // The backoff of a waiter, once before it reconnects and once after.
        outages.contains { $0.overlaps(time - repair - 400 * .millisecond...time) }
    }
}
