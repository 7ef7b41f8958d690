// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation

/// The command to run under a lock, and the settings for stopping it.
package struct JobPlan: Sendable {
    /// The names of the locks.
    package var names: [String]
    var arguments: [[UInt8]]
    /// The running process that takes the place of a command, if any.
    package var supervisedProcess: WatchedProcess?
    /// Whether background processes under `nohup` outlive the job, like daemons.
    package var sparesNohup: Bool = false
    package var deadlines: LossDeadlines
    package var signal: SignalName
    package var maximumHold: Duration?
    package var conflictExitCode: Int32 = ExitStatus.conflict
    /// The phrase that describes the loss of the lock in messages.
    package var lossText: String = "the lock was lost"
    /// Whether background processes, other than daemons, are killed instead of awaited when the command exits normally.
    package var killsBackground: Bool = false
    /// The time allowed for leaving the wait queue after a signal interrupts the wait.
    package var queueExitTimeout: Duration = .seconds(2)
    /// Whether the job may finish without the lock.
    package var continuesAfterLoss: Bool = false
    /// Whether HUP only asks the command to reload, and never ends the supervision.
    package var reloadsOnHangUp: Bool = false
    /// The command's environment, to which the variables that describe its lock are added.
    package var environment: [[UInt8]] = ChildEnvironment.inherited
    package var childConfiguration: ChildConfiguration = ChildConfiguration()

    package init(
        names: [String],
        arguments: [[UInt8]],
        deadlines: LossDeadlines,
        signal: SignalName,
        maximumHold: Duration? = nil
    ) {
        self.names = names
        self.arguments = arguments
        self.deadlines = deadlines
        self.signal = signal
        self.maximumHold = maximumHold
    }

    var resource: String { names.joined(separator: ", ") }
}
