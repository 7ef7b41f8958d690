// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import Redlock

/// Stops a job: when its hold ends, and when its command leaves processes that must not continue without the lock.
extension Supervisor {
    /// Signals every process of the job, and schedules their kill.
    func stopCommand(because reason: LossReason) {
        // A command that has already ended needs no stop.
        runningChild?.receiveReports()
        if runningChild?.hasCommandEnded == true { childChanged() }
        guard let child = awaitedChild, let grant, stopReason == nil else { return }
        if childEnd != nil, let termination, termination.obstacle == nil {
            // Nothing is left, or only background processes that KILL is already ending.
            guard termination.scope != .session, child.hasProcesses(in: termination.scope) else { return }
        }
        let now = ContinuousClock.now
        let latestKill = plan.deadlines.killTime(toldAt: now, validUntil: endOfHold(grant))
        let killTime = min(latestKill, termination?.killAt ?? latestKill)
        stopReason = reason
        if reason == .maximumHold { grant.planRelease("stopped at the end of --max-hold") }
        child.setDeadline(killTime)
        let signal: SignalName = killTime > now ? plan.signal : SignalName(number: SIGKILL)
        reporter.report(.lost(reason: reason, signal: signal, killAfter: max(.zero, killTime - now)))
        guard termination != nil else { return terminate(child, signalling: .all, killAt: killTime) }
        // The job is already being stopped, and a second signal would abort its cleanup.
        termination = Termination(of: .all, killAt: killTime)
    }

    func handleRemainingProcesses(of child: Job, after end: ChildEnd) {
        if child.wasGuardianKilled {
            warnOfSurvivors(
                "the guardian process was killed, which ends the job"
                    + (child.ownsOrphans ? "" : "; processes outside the command's process group may continue")
            )
        } else if stopReason == nil, child.wasKilledAtDeadline {
            warnOfSurvivors("the command's remaining processes were killed, because redlock was suspended or stalled")
        }
        // The terminal signals only the command, which may trap Ctrl-C and exit with 130.
        let typedSignal: Int32? = [SIGINT, SIGQUIT].first {
            jobControl.terminalIsGiven && [nil, SIGHUP].contains(lastEndingSignal?.number)
                && end.exitCode == ExitStatus.killed(by: $0)
        }
        // The time of the key press is unknown.
        let groupSignal: GroupSignal? =
            typedSignal.map { GroupSignal($0, sentAt: .now - .seconds(1)) } ?? lastEndingSignal
        // PIPE is the usual end in a pipeline, and services reload on HUP.
        let wasInterrupted: Bool =
            child.wasGuardianKilled || ![nil, SIGPIPE].contains(end.signal)
            || groupSignal.map { $0.number != SIGHUP || end != .exited(0) } == true
        if stopReason != nil {
            // A shell dies at once; its steps keep their time to clean up, unless another holder may already run.
            if grant?.isHeld() != true, child.hasProcesses(in: .all) { kill(child) }
        } else if wasInterrupted {
            let grace: Duration = plan.endsGroup || child.wasGuardianKilled ? .zero : plan.deadlines.killAfter
            terminate(child, signalling: groupSignal.map { .unreached(by: $0) } ?? .all, killAt: .now + grace)
        } else if plan.endsGroup {
            termination = Termination(of: .session, killAt: .now)
            kill(child)
        } else {
            if child.hasProcesses(in: .session) {
                let names: String = child.describeProcesses(in: .session).map { " (\($0))" } ?? ""
                if names.isEmpty, child.hasLingeringZombie { return commandIsOver() }
                warnOfSurvivors(
                    "background processes of the command continue without the lock\(names); --kill-background stops them"
                )
            }
            commandIsOver()
        }
    }

    private func warnOfSurvivors(_ warning: String) {
        survivorWarning = warning
        reporter.report(.warning(warning))
    }

    private func terminate(_ child: Job, signalling scope: Job.Scope, killAt killTime: ContinuousClock.Instant) {
        termination = Termination(of: .all, killAt: killTime)
        guard killTime > .now else { return kill(child) }
        send(plan.signal.number, to: scope, of: child)
        child.resume(.all)
    }

    private func kill(_ child: Job) {
        if let termination { send(SIGKILL, to: termination.scope, of: child, isKill: true) }
    }

    /// Sends a signal, and reports at once if the job cannot be stopped.
    private func send(_ number: Int32, to scope: Job.Scope, of child: Job, isKill: Bool = false) {
        let delivery: Job.Delivery = child.signal(number, to: scope)
        let now = ContinuousClock.now
        let isUnstoppable: Bool? = termination?.sent(number, isKill: isKill, delivery, at: now) {
            child.describeProcesses(in: scope)
        }
        guard let grant, isUnstoppable == true else { return }
        let left = grant.validUntil() - now
        reporter.report(
            .unstoppable(
                reason: termination?.obstacle ?? "",
                keepsLock: grant.isHeld() && left > plan.deadlines.margin / 2,
                lockEndsAfter: max(.zero, left)
            )
        )
    }

    /// Does what is due: begins the stop, kills, tells of a command that goes on without its lock, finds that all of it
    /// has ended.
    ///
    /// The library announces a loss; here are the limits that hold even if it does not.
    func attendToStop() {
        guard let child = awaitedChild, let grant else { return }
        let now = ContinuousClock.now
        // A killed process keeps its devices until it has exited.
        if let termination, childEnd != nil, !child.hasProcesses(in: termination.scope) {
            if child.wasKilled(after: grant.validUntil()) { reportOverrun() }
            return commandIsOver()
        }
        if reachesMaximumHold(now) {
            stopCommand(because: .maximumHold)
        } else if now >= grant.validUntil() - plan.deadlines.margin / 2 {
            stopCommand(because: .lost)
        }
        guard let termination else { return }
        if now >= termination.killAt {
            if stopReason == nil, !plan.endsGroup, termination.firstKill == nil,
                let names = child.describeProcesses(in: .all)
            {
                warnOfSurvivors(
                    "killing \(names), still running \(plan.deadlines.killAfter.readable) after the command ended; "
                        + "for a longer shutdown, start the program with exec, or raise --kill-after and --ttl"
                )
            }
            kill(child)
        }
        if !isOverrun, now >= grant.validUntil(), child.hasProcesses(in: termination.scope) { reportOverrun() }
    }

    private func reportOverrun() {
        if !isOverrun { reporter.report(.overrun) }
        isOverrun = true
    }

    func timeUntilNextStep(of termination: Termination, _ grant: Grant, _ now: ContinuousClock.Instant) -> Duration {
        let untilKill = termination.killAt - now
        // While a daemon remains, the guardian does not report the end of the other processes.
        let untilNextLook: Duration = childEnd == nil ? untilKill : min(untilKill, .milliseconds(20))
        let untilEnd = grant.validUntil() - now
        return untilEnd > .zero ? min(untilNextLook, untilEnd) : untilNextLook
    }

    private func reachesMaximumHold(_ instant: ContinuousClock.Instant) -> Bool {
        plan.maximumHold.map { instant >= acquiredAt + $0 - plan.deadlines.margin } ?? false
    }

    /// Stopped ourselves, we learn of the end of the hold from what the guardian did.
    func noticeKillByGuardian(_ end: ChildEnd) {
        guard let child, stopReason == nil else { return }
        // A wrapper of another user survives the kill, and may then exit with any code.
        guard child.wasUnreapedAtKill || end.signal == SIGKILL && .now >= child.deadline else { return }
        let reason: LossReason = reachesMaximumHold(child.deadline) ? .maximumHold : .lost
        (stopReason, termination) = (reason, Termination(of: .all, killAt: .now))
        reporter.report(.lost(reason: reason, signal: SignalName(number: SIGKILL), killAfter: .zero))
    }

    /// Tells the guardian when to kill the command in our place; `stopCommand` tells it the last time.
    func guardCommand() {
        guard let grant, stopReason == nil else { return }
        awaitedChild?.setDeadline(endOfHold(grant) - plan.deadlines.safety)
    }

    func endOfHold(_ grant: Grant) -> ContinuousClock.Instant {
        let validUntil = grant.validUntil()
        return plan.maximumHold.map { min(acquiredAt + $0, validUntil) } ?? validUntil
    }

    /// What is told at the end of a command that was to be stopped.
    func failure(of stopReason: LossReason, _ error: (any Error)?) -> CommandFailure {
        let cause =
            switch stopReason {
            case .maximumHold: "the maximum hold of \((plan.maximumHold ?? .zero).readable) ended;"
            case .lost: "\(plan.lossText), and"
            }
        // Neither a signal nor KILL is known to have ended it.
        let mayHaveFinished: Bool = childEnd?.signal == nil && child?.wasUnreapedAtKill == true
        let outcome =
            switch (termination?.obstacle, isOverrun) {
            case (nil, _) where mayHaveFinished:
                "the command exited with \(childEnd?.exitCode ?? 0), but was not known to have ended in time"
            case (nil, false): "the command was stopped"
            case (nil, true): "the command was stopped, but may have outlived the lock"
            case (let obstacle?, true): "the command could not be stopped and outlived the lock (\(obstacle))"
            case (let obstacle?, false) where stopReason == .lost: "the command could not be stopped (\(obstacle))"
            case (let obstacle?, false):
                "the command could not be stopped, and the lock was kept until it had ended (\(obstacle))"
            }
        let reason = error.map { ($0 as? RedlockError)?.lossDescription ?? CommandFailure($0).description }
        let detail = stopReason == .lost ? reason.map { ": \($0)" } ?? "" : ""
        return CommandFailure(
            exitCode: ExitStatus.lost,
            code: stopReason.rawValue,
            "\"\(plan.lock.resource)\": \(cause) \(outcome)\(detail)"
        )
    }
}
