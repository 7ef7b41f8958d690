// SPDX-License-Identifier: Apache-2.0

import CSpawn
import CommandSupport
import Foundation
import Redlock

/// A command and all its descendants, as reported by the guardian process that enforces their deadline.
///
/// Only the main thread may use a job.
final class Job {
    enum Change: Equatable {
        case ended(ChildExitStatus)
        case stopped(by: Int32)
        /// The program never ran.
        case failedToStart(errno: Int32, isDirectoryError: Bool)
    }

    /// The jobs whose orphans this process must still be able to adopt.
    nonisolated(unsafe) private static var activeJobs: Set<ObjectIdentifier> = []

    /// The process ID of the command, which is also the ID of its process group.
    let processID: pid_t
    let session: pid_t
    /// Whether every orphan that this process adopts comes from a guardian that was killed.
    let ownsOrphans: Bool
    /// The `cfamily` of a process that this one did not start, which then stands for the command; otherwise nil.
    private(set) var family: OpaquePointer?
    /// The guardian process, or nil once it has been dismissed or killed.
    private(set) var guardian: cguardian?
    /// The time at which the guardian kills the job.
    private(set) var deadline: ContinuousClock.Instant
    private(set) var hasCommandEnded: Bool = false
    /// Whether the guardian began to kill the job before it had seen the command end.
    private(set) var wasUnreapedAtKill: Bool = false
    private(set) var wasGuardianKilled: Bool = false
    private var hasUnreportedGuardianDeath: Bool = false
    /// The time at which the guardian last killed a process.
    private(set) var lastKill: ContinuousClock.Instant?
    /// Whether KILL was sent to the command's group, after which no member can fork.
    var wasGroupKilled: Bool = false
    /// Whether the lock still protects the job.
    var isProtected: () -> Bool = { true }
    /// Whether the guardian has yet to report that no process is left in the command's session.
    var awaitsEmptySession: Bool { isSessionWatched && !isSessionEmpty && guardian != nil }
    private var isSessionWatched: Bool = false
    private(set) var isSessionEmpty: Bool = false
    private var pendingChange: Change?

    init(command: pid_t, session: pid_t, guardian: cguardian, deadline: ContinuousClock.Instant, ownsOrphans: Bool) {
        processID = command
        self.session = session
        self.guardian = guardian
        self.deadline = deadline
        self.ownsOrphans = ownsOrphans
        Self.activeJobs.insert(ObjectIdentifier(self))
        ChildProcess.guardians.insert(guardian.process)
    }

    /// Starts a guardian for a process that is already running.
    convenience init(guarding process: WatchedProcess, until deadline: ContinuousClock.Instant) throws {
        var head: cprocess = process.entry
        var guardian: cguardian = cguardian()
        guard let family = cfamily_guard(&head, Self.guardianTime(of: deadline), &guardian) else {
            throw CommandFailure(systemError: errno, "process \(process.id) cannot be supervised")
        }
        self.init(command: head.id, session: head.session, guardian: guardian, deadline: deadline, ownsOrphans: true)
        self.family = family
    }

    /// Returns the command's latest state change since the previous call, if any.
    func nextChange() -> Change? {
        receiveReports()
        return pendingChange.take()
    }

    func receiveReports() {
        var report = cguardian_report()
        while var guardian {
            switch cguardian_receive(&guardian, &report) {
            case 0: return
            case 1:
                if report.status != -1 {
                    record(Change(report))
                    wasUnreapedAtKill = report.was_unreaped_at_kill
                }
                if report.is_session_empty != 0 { isSessionEmpty = true }
                if report.last_kill != 0 { lastKill = .now - .nanoseconds(cguardian_now() - report.last_kill) }
                if report.is_empty != 0 { endGuardian() }
            default:
                wasGuardianKilled = true
                hasUnreportedGuardianDeath = true
                // Without the guardian's report, assume that the command ran until this moment.
                if !hasCommandEnded { lastKill = .now }
                endGuardian()
                // The command receives the parent-death signal.
                if !hasCommandEnded { record(.ended(.killed(by: SIGKILL))) }
            }
        }
    }

    private func record(_ change: Change) {
        pendingChange = change
        switch change {
        case .ended, .failedToStart: hasCommandEnded = true
        case .stopped: break
        }
    }

    /// Returns true once, after the guardian was killed.
    func consumeGuardianDeath() -> Bool { exchange(&hasUnreportedGuardianDeath, with: false) }

    /// Asks the guardian to report when only daemons are left.
    func watchSession() {
        guard var guardian, !exchange(&isSessionWatched, with: true) else { return }
        cguardian_watch_session(&guardian)
    }

    /// Moves the time at which the guardian kills the job.
    func setDeadline(_ new: ContinuousClock.Instant) {
        guard var guardian, new != deadline else { return }
        deadline = new
        cguardian_set_deadline(&guardian, Self.guardianTime(of: new))
    }

    /// Asks the guardian to kill the processes that fork and exit too quickly for a scan to find.
    func killGroups(onlyInSession: Bool) {
        guard var guardian else { return }
        if onlyInSession { watchSession() }
        cguardian_kill_groups(&guardian, onlyInSession)
    }

    private func endGuardian(with end: (UnsafePointer<cguardian>) -> Void = { cguardian_end($0) }) {
        guard var guardian = guardian.take() else { return }
        end(&guardian)
        ChildProcess.guardians.remove(guardian.process)
    }

    /// Dismisses the guardian, leaving any remaining processes running unsupervised.
    func dismissGuardian() {
        Self.activeJobs.remove(ObjectIdentifier(self))
        if !Self.activeJobs.isEmpty, var retiring = guardian, cguardian_retire(&retiring) { guardian = nil }
        endGuardian { cguardian_dismiss($0) }
    }

    /// Converts an instant to nanoseconds on the guardian's clock.
    static func guardianTime(of deadline: ContinuousClock.Instant) -> Int64 {
        // Read the guardian's clock first, so that a suspension between the readings can only shorten the deadline.
        let guardianNow: Int64 = cguardian_now()
        return guardianNow + (deadline - .now).nanoseconds
    }
}

extension Job.Change {
    fileprivate init(_ report: cguardian_report) {
        let status: Int32 = report.status
        if report.start_error.number != 0 {
            self = .failedToStart(
                errno: report.start_error.number,
                isDirectoryError: report.start_error.is_about_directory
            )
        } else if cspawn_stopped(status) {
            self = .stopped(by: cspawn_stop_signal(status))
        } else if cspawn_signaled(status) {
            self = .ended(.killed(by: cspawn_termination_signal(status)))
        } else {
            self = .ended(.exited(cspawn_exit_code(status)))
        }
    }
}
