// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import Redlock

/// The state machine for one job under one lease, which turns events into actions without performing I/O.
struct Supervision {
    enum Phase {
        case waiting
        /// A signal has interrupted the wait for the lock; the supervisor waits for cleanup until `giveUpAt`.
        case interrupted(giveUpAt: Instant)
        case running
        /// The command has exited normally, and the lock is held until its background processes exit.
        case awaitingBackgroundProcesses(announceAt: Instant?)
        case stopping(Termination)
        case finished
    }

    /// The delay before background processes are reported, which is longer than a daemon needs to detach.
    private static let backgroundNoticeDelay: Duration = .milliseconds(500)

    let plan: JobPlan
    private(set) var phase: Phase = .waiting
    private(set) var record: JobRecord = JobRecord()
    /// The latest termination signal sent to the command; SIGHUP, which may mean a reload, never replaces another.
    private var groupSignal: GroupSignal?
    private var hasReportedUnkillableProcess: Bool = false

    init(_ plan: JobPlan) { self.plan = plan }

    mutating func handle(_ event: Event, at snapshot: LeaseSnapshot) -> [Action] {
        switch (event, phase) {
        case (.acquired, .waiting):
            phase = .running
            record.start = snapshot.now
            return [.start] + (plan.continuesAfterLoss ? [.setCanStop(false)] : [])
        case (.acquired, _):
            return [.release]
        case (.startFailed(let failure), _):
            phase = .finished
            record.startFailure = failure
            return [.release]
        case (.signal(let number), _):
            return receive(signal: number, at: snapshot)
        case (.stopRequested, _):
            return stop(because: .lost, at: snapshot)
        case (.workEnded, .running):
            phase = .finished
            return [.release]
        case (.workEnded, _):
            return []
        case (.permissionsChecked(let process), _):
            return permissionsChecked(unkillable: process)
        case (.commandEnded(let end), _):
            return commandEnded(end, at: snapshot)
        case (.guardianDied(let ownsOrphans), _):
            if case .awaitingBackgroundProcesses = phase { record.interruptingSignal = SIGKILL }
            phase = .stopping(Termination(of: .all, killAt: snapshot.now))
            let escape: String = ownsOrphans ? "" : "; processes outside the command's process group may continue"
            return [.warn("the guardian process was killed, which ends the job\(escape)"), .stop(SIGKILL, .all)]
        case (.signalled(let number, let delivery, let processes), .stopping(let termination)):
            return signalled(number, delivery, processes, during: termination, at: snapshot)
        case (.signalled, _):
            return []
        case (.jobEnded(let lastKill), _):
            return jobEnded(lastKill: lastKill, at: snapshot)
        case (.tick, _):
            return tick(at: snapshot)
        }
    }

    // MARK: Conditions and deadlines

    /// Whether a job has been started, and has not ended.
    var hasJob: Bool {
        switch phase {
        case .running, .awaitingBackgroundProcesses, .stopping: true
        case .waiting, .interrupted, .finished: false
        }
    }

    /// The processes that must exit before the lock is released, or nil while the command runs.
    var awaitedScope: Job.Scope? {
        switch phase {
        case .awaitingBackgroundProcesses: .session
        case .stopping(let termination) where record.commandExitStatus != nil: termination.scope
        default: nil
        }
    }

    /// Returns the time by which every process of the job must be killed, which advances with each renewal.
    func deadline(at snapshot: LeaseSnapshot) -> Instant {
        let never: Instant = (record.start ?? snapshot.now) + .seconds(100 * 365 * 86_400)
        return min(endOfMaximumHold ?? never, plan.continuesAfterLoss ? never : snapshot.validUntil)
            - plan.deadlines.killMargin
    }

    /// Returns the time at which the next `tick` is due.
    func nextTick(after snapshot: LeaseSnapshot) -> Instant? {
        var times: [Instant?] = [snapshot.now + plan.deadlines.checkInterval]
        switch phase {
        case .waiting, .finished: return nil
        case .interrupted(let giveUpAt): return giveUpAt
        case .running: break
        case .awaitingBackgroundProcesses(let announceAt): times += [announceAt, snapshot.now + .milliseconds(100)]
        case .stopping(let termination):
            times += [
                killTime(of: termination, at: snapshot), snapshot.validUntil > snapshot.now ? snapshot.validUntil : nil,
            ]
            // While a daemon remains, the guardian does not report the end of the other processes.
            return (times + [awaitedScope.map { _ in snapshot.now + .milliseconds(20) }]).compactMap(\.self).min()
        }
        return (times + [stopTimeForMaximumHold, stopTimeForLease(at: snapshot)]).compactMap(\.self).min()
    }

    private var endOfMaximumHold: Instant? { plan.maximumHold.flatMap { record.start?.advanced(by: $0) } }

    private var stopTimeForMaximumHold: Instant? { endOfMaximumHold.map { $0 - plan.deadlines.maximumHoldMargin } }

    /// Returns the time at which to stop the job if its lease has not been renewed.
    ///
    /// This is a fallback: the library normally reports the loss earlier, even with a reduced margin.
    private func stopTimeForLease(at snapshot: LeaseSnapshot) -> Instant? {
        plan.continuesAfterLoss ? nil : snapshot.validUntil - min(plan.deadlines.signalMargin / 2, .seconds(2))
    }

    private func killTime(of termination: Termination, at snapshot: LeaseSnapshot) -> Instant {
        termination.firstKill == nil ? min(termination.killAt, deadline(at: snapshot)) : termination.killAt
    }

    private func reasonForStop(at time: Instant) -> LossReason {
        stopTimeForMaximumHold.map { time >= $0 } == true ? .maximumHold : .lost
    }

    // MARK: Signals

    private mutating func permissionsChecked(unkillable process: String?) -> [Action] {
        guard !plan.continuesAfterLoss else { return [] }
        let update: Action = .setCanStop(process == nil)
        guard let process, !exchange(&hasReportedUnkillableProcess, with: true) else { return [update] }
        let remedy: String = "run redlock as that user, as in `sudo redlock …`"
        return [
            update, .warn("\(process) runs as another user, so it cannot be stopped if the lock is lost; \(remedy)"),
        ]
    }

    private mutating func receive(signal number: Int32, at snapshot: LeaseSnapshot) -> [Action] {
        let isEnding: Bool =
            SignalWatcher.terminationSignals.contains(number) && !(number == SIGHUP && plan.reloadsOnHangUp)
        if isEnding, record.start != nil { record.terminationSignal = record.terminationSignal ?? number }
        switch phase {
        case .waiting, .interrupted:
            guard isEnding else { return [] }
            // A second signal shortens the wait for cleanup, but does not skip it, because timeout(1) sends every
            // signal twice.
            let end: Instant = snapshot.now + (record.interruptingSignal == nil ? plan.queueExitTimeout : .seconds(1))
            phase =
                if case .interrupted(let earlier) = phase { .interrupted(giveUpAt: min(earlier, end)) } else {
                    .interrupted(giveUpAt: end)
                }
            record.interruptingSignal = record.interruptingSignal ?? number
            return [.cancelWaiting]
        case .awaitingBackgroundProcesses where isEnding && number != SIGHUP:
            // The signal is not forwarded, because a shell's background processes ignore SIGINT and SIGQUIT.
            record.interruptingSignal = number
            return terminate(.session, signalling: .session, grace: plan.deadlines.killAfter, at: snapshot)
        case .running, .awaitingBackgroundProcesses, .stopping:
            if isEnding, number != SIGHUP || [nil, SIGHUP].contains(groupSignal?.number) {
                groupSignal = GroupSignal(number, sentAt: snapshot.now)
            }
            return [.forward(number, to: awaitedScope ?? .group)]
        case .finished:
            return isEnding ? [.expediteRelease] : []
        }
    }

    // MARK: Job completion

    private mutating func commandEnded(_ end: CommandEnd, at snapshot: LeaseSnapshot) -> [Action] {
        record.commandExitStatus = end.status
        record.isEndTimeUnknown = end.isTimeUnknown
        var actions: [Action] = end.killedAtDeadline.map { recordKillByGuardian(at: $0) } ?? []
        if case .stopping(let termination) = phase {
            // A shell exits immediately, but its children keep their grace period unless another holder may be running.
            let isSafe: Bool = snapshot.isExclusive || plan.continuesAfterLoss
            if !isSafe { actions.append(.stop(SIGKILL, termination.scope)) }
            return actions
        }
        // A command that survived SIGHUP for the whole grace period has treated it as a reload.
        if let signal = groupSignal, signal.number == SIGHUP, snapshot.now - signal.sentAt > plan.deadlines.killAfter {
            groupSignal = nil
        }
        // The terminal signals only the command, at an unknown time; the command may trap Ctrl-C and exit with 130.
        if end.hadTerminal, [nil, SIGHUP].contains(groupSignal?.number),
            let typed = [SIGINT, SIGQUIT].first(where: { end.status.exitCode == ExitStatus.killed(by: $0) })
        {
            groupSignal = GroupSignal(typed, sentAt: snapshot.now - .seconds(1))
        }
        // SIGPIPE is the normal way to end in a pipeline, and services reload on SIGHUP.
        let wasInterrupted: Bool =
            ![nil, SIGPIPE].contains(end.status.signal)
            || groupSignal.map { $0.number != SIGHUP || end.status != .exited(0) } == true
        let grace: Duration = plan.killsBackground ? .zero : plan.deadlines.killAfter
        if wasInterrupted {
            return terminate(
                .all,
                signalling: groupSignal.map { .unreached(by: $0) } ?? .all,
                grace: grace,
                at: snapshot
            )
        }
        if plan.killsBackground { return terminate(.session, signalling: .session, grace: .zero, at: snapshot) }
        phase = .awaitingBackgroundProcesses(announceAt: snapshot.now + Self.backgroundNoticeDelay)
        return []
    }

    private mutating func jobEnded(lastKill: Instant?, at snapshot: LeaseSnapshot) -> [Action] {
        var actions: [Action] = []
        if let lastKill {
            if case .awaitingBackgroundProcesses = phase { actions += recordKillByGuardian(at: lastKill) }
            if record.stopReason != nil { record.wasKilled = true }
            if lastKill > snapshot.validUntil { actions += recordOverrun() }
        }
        phase = .finished
        return actions + [.release]
    }

    /// Records a kill by the guardian, from which a supervisor that was suspended learns that the hold has ended.
    private mutating func recordKillByGuardian(at time: Instant) -> [Action] {
        record.wasKilled = true
        guard record.stopReason == nil else { return [] }
        let reason: LossReason = reasonForStop(at: time)
        phase = .stopping(Termination(of: .all, killAt: time))
        record.stopReason = reason
        return [.announceStop(reason, SignalName(number: SIGKILL), killAfter: .zero)]
    }

    private mutating func recordOverrun() -> [Action] {
        exchange(&record.isOverrun, with: true) ? [] : [.announceOverrun]
    }

    // MARK: Stopping the job

    private mutating func tick(at snapshot: LeaseSnapshot) -> [Action] {
        guard hasJob else { return [] }
        var actions: [Action] = []
        if [stopTimeForMaximumHold, stopTimeForLease(at: snapshot)].contains(where: {
            $0.map { snapshot.now >= $0 } == true
        }) {
            actions = stop(because: reasonForStop(at: snapshot.now), at: snapshot)
        }
        switch phase {
        case .awaitingBackgroundProcesses(let announceAt?) where snapshot.now >= announceAt:
            phase = .awaitingBackgroundProcesses(announceAt: nil)
            actions.append(.announceBackgroundProcesses)
        case .stopping(let termination):
            let kill: Action = .stop(SIGKILL, termination.scope)
            if snapshot.now >= killTime(of: termination, at: snapshot), !actions.contains(kill) { actions.append(kill) }
            if snapshot.now >= snapshot.validUntil { actions += recordOverrun() }
        default: break
        }
        return actions
    }

    private mutating func stop(because reason: LossReason, at snapshot: LeaseSnapshot) -> [Action] {
        guard hasJob, record.stopReason == nil else { return [] }
        if reason == .lost, plan.continuesAfterLoss {
            guard !exchange(&record.isOverrun, with: true) else { return [] }
            return [.warn("\(plan.lossText); the command continues without it, and another holder may overlap")]
        }
        var killAt: Instant = snapshot.now + plan.deadlines.killAfter
        var actions: [Action] = []
        if case .stopping(let termination) = phase {
            // The command has succeeded, and KILL is already ending its background processes.
            if plan.killsBackground, termination.scope == .session, termination.stopFailure == nil { return [] }
            // A second signal would abort the cleanup.
            killAt = min(killAt, termination.killAt)
            phase = .stopping(Termination(of: termination.scope, killAt: killAt))
        } else {
            let scope: Job.Scope = awaitedScope ?? .all
            actions = terminate(scope, signalling: scope, grace: plan.deadlines.killAfter, at: snapshot)
        }
        record.stopReason = reason
        // A lease that is still renewed does not shorten the grace period.
        var expected: LeaseSnapshot = snapshot
        if isRenewed(at: snapshot) { expected.validUntil = killAt + plan.deadlines.killMargin }
        let grace: Duration = max(.zero, min(killAt, deadline(at: expected)) - snapshot.now)
        let signal: SignalName = grace > .zero ? plan.signal : SignalName(number: SIGKILL)
        return [.announceStop(reason, signal, killAfter: grace)] + actions
    }

    private func isRenewed(at snapshot: LeaseSnapshot) -> Bool {
        snapshot.isHeld && snapshot.validUntil - snapshot.now > plan.deadlines.signalMargin
    }

    private mutating func terminate(
        _ scope: Job.Scope,
        signalling first: Job.Scope,
        grace: Duration,
        at snapshot: LeaseSnapshot
    )
        -> [Action]
    {
        let termination: Termination = Termination(of: scope, killAt: snapshot.now + grace)
        phase = .stopping(termination)
        return killTime(of: termination, at: snapshot) > snapshot.now
            ? [.stop(plan.signal.number, first)] : [.stop(SIGKILL, scope)]
    }

    private mutating func signalled(
        _ number: Int32,
        _ delivery: Job.Delivery,
        _ processes: String?,
        during termination: Termination,
        at snapshot: LeaseSnapshot
    ) -> [Action] {
        var termination: Termination = termination
        var actions: [Action] = []
        if number == SIGKILL, delivery == .delivered, !exchange(&record.wasKilled, with: true),
            record.stopReason == nil, !plan.killsBackground, let processes
        {
            // After a stop, the result reports the KILL.
            actions.append(
                .warn("killing \(processes); for a longer shutdown, start the program with exec, or raise --kill-after")
            )
        }
        if termination.recordSignal(number, delivery, to: processes, at: snapshot.now),
            let obstacle = termination.stopFailure
        {
            record.stopFailure = obstacle
            let rest: Duration = max(.zero, snapshot.validUntil - snapshot.now)
            actions.append(.announceStopFailure(obstacle, keepsLock: isRenewed(at: snapshot), lockEndsAfter: rest))
        }
        phase = .stopping(termination)
        return actions
    }
}
