// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Redlock

/// An acquired lease, and what the supervisor passes to the job that runs under it.
package struct Grant: Sendable {
    package let lease: any SupervisedLease
    let waitDuration: Duration
    /// The names of the held locks, if they are not known until the grant; overrides `JobPlan.names`.
    package var names: [String]?
    /// Environment variables for the command, in addition to the standard variables that describe a lock.
    package var environment: [(name: String, value: String)] = []
    /// Additional open descriptors for the command to inherit.
    package var descriptors: [Int32] = []
    /// Called once the job is guarded; if it throws, the job is left alone and the lock is released.
    package var onStart: @Sendable () throws -> Void = {}
    /// Called when a signal asks the job to end.
    package var onTermination: @Sendable () -> Void = {}
    /// Called with the command's exit status before ``commandEnded`` opens, unless no command was started.
    package var onCommandExit: @Sendable (ChildExitStatus) -> Void = { _ in }
    /// Called for a signal that arrives after the command has ended, while the release may still wait.
    package var expediteRelease: @Sendable () -> Void = {}
    /// An error that fails the job even if the command succeeded; available after the release.
    package var postReleaseError: @Sendable () -> (any Error)? = { nil }
    /// A gate that opens when the command has ended.
    package let commandEnded = Gate()

    package init(_ lease: any SupervisedLease, waitDuration: Duration) {
        self.lease = lease
        self.waitDuration = waitDuration
    }

    /// Passes the grant to the supervisor, and returns when the command has ended.
    package func hold(_ mailbox: Mailbox<RunEvent>) async {
        mailbox.post(.acquired(self))
        await withTaskCancellationHandler {
            await commandEnded.wait()
        } onCancel: {
            mailbox.post(.leaseAtRisk)
        }
    }
}
