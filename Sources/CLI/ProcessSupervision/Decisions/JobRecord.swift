// SPDX-License-Identifier: Apache-2.0

import CommandSupport

/// What has happened to a job; the exit code follows from it.
package struct JobRecord {
    /// When the job was started; nil if it was not.
    var start: ContinuousClock.Instant?
    package internal(set) var startFailure: CommandFailure?
    var commandEnd: ChildEnd?
    /// Whether the command may have ended after the guardian's deadline.
    var isEndTimeUnknown: Bool = false
    /// The signal that ended the wait for the lock, or for the command's background processes.
    var interruption: Int32?
    /// The first signal that asked the job to end.
    var endingSignal: Int32?
    /// Why the hold ended before the job did.
    package internal(set) var stopReason: LossReason?
    /// Whether a process that was asked to stop had to be killed.
    package internal(set) var wasKilled: Bool = false
    /// Why the job could not be stopped.
    var obstacle: String?
    /// Whether the job may have run without the lock.
    var isOverrun: Bool = false

    /// How the job ended: a successful command whose background processes were interrupted has not succeeded.
    package var end: ChildEnd? {
        commandEnd == .exited(0) ? interruption.map(ChildEnd.killed) ?? commandEnd : commandEnd
    }
}
