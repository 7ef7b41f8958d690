// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation

/// What to run under a lock, and how to stop it.
package struct JobPlan: Sendable {
    /// The names of the locks.
    package var names: [String]
    var arguments: [[UInt8]]
    package var deadlines: LossDeadlines
    package var signal: SignalName
    package var maximumHold: Duration?
    package var conflictExitCode: Int32 = ExitStatus.conflict
    /// How messages describe the end of the hold.
    package var lossText: String = "the lock was lost"
    /// Whether background processes, other than daemons, are killed instead of awaited when the command exits normally.
    package var killsBackground: Bool = false
    /// How long an interrupted wait may take to leave its queue.
    package var withdrawalTime: Duration = .seconds(2)
    /// Whether the job may finish without the lock.
    package var continuesAfterLoss: Bool = false
    /// Whether HUP only asks the command to reload, and never ends the supervision.
    package var reloadsOnHangUp: Bool = false
    /// The variables of the command, besides those that describe its lock.
    package var environment: [[UInt8]] = ChildEnvironment.inherited
    package var place: ChildPlace = ChildPlace()

    package init(
        names: [String],
        arguments: [[UInt8]],
        deadlines: LossDeadlines,
        signal: SignalName,
        maximumHold: Duration? = nil
    ) {
        (self.names, self.arguments, self.deadlines) = (names, arguments, deadlines)
        (self.signal, self.maximumHold) = (signal, maximumHold)
    }

    var resource: String { names.joined(separator: ", ") }
}
