// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation

/// When the processes of a job are killed, and why they survive if they do.
struct Termination {
    /// How often KILL is repeated, because a process may have forked at that moment.
    private static let killInterval: Duration = .milliseconds(100)
    /// The same once it is known to have no effect, unless the process changes its user.
    private static let hopelessKillInterval: Duration = .seconds(1)
    /// How long the system may take to end a process after KILL.
    private static let exitTimeout: Duration = .seconds(1)

    let scope: Job.Scope
    /// When the next KILL is due.
    private(set) var killAt: ContinuousClock.Instant
    private(set) var firstKill: ContinuousClock.Instant?
    /// Why the job cannot be stopped, if it cannot.
    private(set) var obstacle: String?

    init(of scope: Job.Scope, killAt: ContinuousClock.Instant) {
        (self.scope, self.killAt) = (scope, killAt)
    }

    /// Records the result of a signal, and returns whether it is the first to show that the job cannot be stopped.
    mutating func sent(
        _ number: Int32,
        _ delivery: Job.Delivery,
        to processes: String?,
        at now: ContinuousClock.Instant
    ) -> Bool {
        let isKill: Bool = number == SIGKILL
        if isKill { firstKill = firstKill ?? now }
        defer { if isKill { killAt = now + (obstacle == nil ? Self.killInterval : Self.hopelessKillInterval) } }
        guard obstacle == nil else { return false }
        if case .refused(let error) = delivery {
            obstacle = "\(SignalName(number: number)) cannot be sent to \(processes ?? "it"): \(error)"
        } else if delivery == .delivered, let firstKill, now - firstKill >= Self.exitTimeout {
            obstacle = "\(processes ?? "it") did not exit after KILL"
        }
        return obstacle != nil
    }
}
