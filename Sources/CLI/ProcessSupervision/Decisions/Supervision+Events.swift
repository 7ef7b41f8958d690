// SPDX-License-Identifier: Apache-2.0

import CommandSupport

extension Supervision {
    typealias Instant = ContinuousClock.Instant

    /// The time of an event, and the state of the lease at that time.
    struct LeaseSnapshot {
        var now: Instant
        var validUntil: Instant
        /// Whether the lease is neither lost nor released.
        var isHeld: Bool
        /// Whether the lock still excludes other holders, as it does for a while after a request to stop.
        var isExclusive: Bool
    }

    enum Event {
        case acquired
        case startFailed(CommandFailure)
        /// A signal that is meant for the job.
        case signal(Int32)
        /// The lease is lost, or must be given up.
        case stopRequested
        /// The supervised process no longer needs the lock.
        case workEnded
        /// The result of a search for a process of the job that may not be signalled.
        case permissionsChecked(unkillable: String?)
        case commandEnded(CommandEnd)
        case guardianDied(ownsOrphans: Bool)
        /// The result of a `stop` action, with the names of the targeted processes.
        case signalled(Int32, Job.Delivery, processes: String?)
        /// The awaited processes have ended; `lastKill` is the time at which the guardian last killed one.
        case jobEnded(lastKill: Instant?)
        case tick
    }

    struct CommandEnd {
        var status: ChildExitStatus
        /// Whether the command was in the foreground, where the terminal could signal it directly.
        var hadTerminal: Bool = false
        /// The guardian's deadline, if the guardian killed the command.
        var killedAtDeadline: Instant?
        /// Whether the guardian began to kill the job before it had seen the command end.
        var isTimeUnknown: Bool = false
    }

    enum Action: Equatable {
        case cancelWaiting
        case start
        case forward(Int32, to: Job.Scope)
        /// Sends a termination signal, and resumes any suspended processes so that they receive it.
        case stop(Int32, Job.Scope)
        case announceStop(LossReason, SignalName, killAfter: Duration)
        case announceBackgroundProcesses
        case announceStopFailure(String, keepsLock: Bool, lockEndsAfter: Duration)
        case announceOverrun
        case warn(String)
        /// Tells the lease whether the job can be stopped for a forced release.
        case setCanStop(Bool)
        case release
        /// Releases the lock without waiting for any remaining cleanup.
        case expediteRelease
    }
}
