// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import LeaderElection
import Redlock

/// Runs one command while a lock is held: starts it, hands signals and the terminal on, stops it when the lock is lost.
///
/// Lives on the main thread, which does nothing else: a busy concurrency pool cannot delay the kill.
package final class Supervisor {
    package struct Plan {
        package var lock: LockKind
        var arguments: [[UInt8]]
        package var deadlines: LossDeadlines
        package var signal: SignalName
        package var maximumHold: Duration?
        package var conflictExitCode: Int32
        package var nodesAreDefault: Bool
        /// Whether a signal that ends the waiting is the usual end, as of a service.
        var isService: Bool
        /// What is told of a command that was stopped.
        var lossText: String
        /// Whether background processes, other than daemons, are killed when the command exits normally.
        package var endsGroup: Bool
        /// What the command finds besides what it is told of its lock.
        package var environment: [[UInt8]]
        package var place: ChildPlace

        package init(
            lock: LockKind,
            arguments: [[UInt8]],
            deadlines: LossDeadlines,
            signal: SignalName,
            maximumHold: Duration? = nil,
            conflictExitCode: Int32,
            nodesAreDefault: Bool,
            isService: Bool = false,
            lossText: String = "the lock was lost",
            endsGroup: Bool = false,
            environment: [[UInt8]] = InheritedState.ofThisProcess.environment,
            place: ChildPlace = ChildPlace()
        ) {
            self.lock = lock
            self.arguments = arguments
            self.deadlines = deadlines
            self.signal = signal
            self.maximumHold = maximumHold
            self.conflictExitCode = conflictExitCode
            self.nodesAreDefault = nodesAreDefault
            self.isService = isService
            self.lossText = lossText
            self.endsGroup = endsGroup
            self.environment = environment
            self.place = place
        }
    }

    package let plan: Plan
    package let reporter: Reporter
    private let cancelWaiting: () -> Void
    let jobControl: JobControl

    package private(set) var grant: Grant?
    private(set) var acquiredAt = ContinuousClock.now
    private(set) var child: Job?
    package private(set) var childEnd: ChildEnd?
    package private(set) var startFailure: CommandFailure?
    private var interruption: (signal: Int32, giveUpAt: ContinuousClock.Instant)?
    /// The first signal that asked for the end of the command.
    private var endingSignal: Int32?
    /// The latest of those signals; HUP, which may mean a reload, only if there was no other.
    private(set) var lastEndingSignal: GroupSignal?
    /// Why the hold ended before the job did; nil as long as it has not.
    package internal(set) var stopReason: LossReason?
    /// Set while the job is being stopped, or what its command has left behind.
    var termination: Termination?
    /// Whether the lease expired while the job continued.
    var isOverrun: Bool = false

    package init(
        plan: Plan,
        reporter: Reporter,
        cancelWaiting: @escaping () -> Void
    ) {
        self.plan = plan
        self.reporter = reporter
        self.cancelWaiting = cancelWaiting
        jobControl = JobControl(plan.place, reporter: reporter)
    }

    /// Watches all signals that a supervisor cares for, from now on.
    ///
    /// - Returns: the mailbox into which they come.
    /// - Throws: `CommandFailure` if this process cannot supervise anything.
    package static func startWatchingSignals() throws -> Mailbox<RunEvent> {
        try InheritedState.ofThisProcess.requireComplete()
        let mailbox = try Mailbox<RunEvent>()
        let others: [Int32] = [SIGUSR1, SIGUSR2, SIGTSTP, SIGTTIN, SIGTTOU, SIGCONT, SIGCHLD]
        try SignalWatcher.start(SignalWatcher.ending + others) { mailbox.post(.signal($0)) }
        return mailbox
    }

    /// What came of it, once the command has ended and the lock is released, or was never obtained.
    package enum Outcome {
        /// The exit code of `redlock`; everything is told.
        case ended(Int32)
        /// The lock was lost and the command was stopped, which is not reported yet; with the first signal that asked
        /// for the end of the command, if any did.
        case stoppedForLoss(CommandFailure, signal: Int32?)
    }

    /// Runs the command once.
    package func run(_ mailbox: Mailbox<RunEvent>) -> Outcome {
        while true {
            let timeout: Duration? = [timeUntilNextCheck(), jobControl.pollInterval].compactMap(\.self).min()
            let outcome: Outcome? = take(mailbox.next(within: timeout))
            jobControl.pollPipeline()
            if let outcome { return outcome }
        }
    }

    /// Takes what has happened, if anything, and does what is due.
    ///
    /// - Returns: what came of it all, once it is over.
    package func take(_ event: RunEvent?) -> Outcome? {
        switch event {
        case .signal(let number):
            handle(signal: number)
        case .waiting(let obstacle):
            if grant == nil { reporter.reportWaiting(for: obstacle) }
        case .acquired(let grant):
            start(grant)
        case .endangered:
            stopCommand(because: .lost)
        case .warning(let text):
            reporter.report(.warning(text))
        case .finished(let error):
            return conclude(error)
        case nil:
            break
        }
        childChanged()
        attendToStop()
        guardCommand()
        if child == nil, let interruption, .now >= interruption.giveUpAt { return conclude(nil) }
        return nil
    }

    /// Whether a signal has asked this process, or the command, to end.
    package var wasAskedToEnd: Bool { interruption != nil || endingSignal != nil }

    /// Whether this process is to end by the signal of the terminal that ended the command, or the waiting for the lock.
    package var deathBySignal: DeathBySignal? {
        guard let childEnd else { return child == nil ? interruption.flatMap { DeathBySignal($0.signal) } : nil }
        // A signal that came to this process was sent to it, or to its group.
        let isUnheard = jobControl.terminalIsGiven && endingSignal == nil
        return childEnd.signal.flatMap { DeathBySignal($0, isUnheardByOwnGroup: isUnheard) }
    }

    /// The command, while it runs.
    var runningChild: Job? { childEnd == nil ? child : nil }

    /// The job, while the command runs or any process that is to be stopped with it.
    var awaitedChild: Job? { isCommandOver ? nil : child }
    private var isCommandOver = false
    /// What outlived the command, for callers whose reporter omits warnings.
    package internal(set) var survivorWarning: String?

    /// The command, and what is to be stopped with it, has ended: the lock may go.
    func commandIsOver() {
        isCommandOver = true
        child?.dismissGuardian()
        jobControl.jobEnded()
        if let childEnd { grant?.tellEnd(childEnd) }
        grant?.commandEnded.open()
    }

    // MARK: - Start and end of the command

    private func start(_ grant: Grant) {
        self.grant = grant
        acquiredAt = .now
        // Interrupted in the moment of success: the lock goes back unused.
        guard interruption == nil else {
            grant.waiveMinimumHold()
            return grant.commandEnded.open()
        }
        reporter.report(
            .acquired(
                owner: grant.ownerLabel,
                fencingToken: grant.fencingToken,
                slot: grant.slot,
                waited: grant.waited,
                validity: grant.validUntil() - acquiredAt
            )
        )
        let deadline = plan.maximumHold.map { Int64(Date().timeIntervalSince1970 * 1_000) + $0.milliseconds }
        do {
            child = try jobControl.start(
                arguments: plan.arguments,
                environment: ChildEnvironment.entries(
                    inherited: plan.environment,
                    names: grant.names ?? plan.lock.names.map(\.text),
                    grant,
                    deadlineMilliseconds: deadline
                ),
                passingOn: grant.descriptors,
                guardedUntil: endOfHold(grant) - plan.deadlines.safety
            )
            child?.isProtected = { [weak self] in self?.stopReason != .lost && grant.isHeld() }
        } catch {
            failStart(with: CommandFailure(error))
        }
    }

    private func failStart(with failure: CommandFailure) {
        startFailure = failure
        grant?.waiveMinimumHold()
        commandIsOver()
        child = nil
    }

    func childChanged() {
        guard let child = runningChild else { return }
        while let change = child.nextChange() {
            switch change {
            case .stopped(let signal):
                // This report can precede the CONT that ended a suspension of this process.
                stopCommandIfExpired()
                guard runningChild != nil else { return }
                jobControl.childStopped(child, by: signal, isEnding: stopReason != nil)
            case .failedToStart(let error, let isDirectoryError):
                jobControl.childEnded(child, killed: false)
                let cause = StartFailure(error, program: plan.arguments[0], environment: plan.environment)
                return failStart(with: isDirectoryError ? cause.failure(entering: plan.place.folder) : cause.failure)
            case .ended(let end):
                noticeKillByGuardian(end)
                childEnd = end
                jobControl.childEnded(child, killed: end.signal != nil)
                reporter.report(.exited(code: end.exitCode, signal: end.signal.map(SignalName.init(number:))))
                return handleRemainingProcesses(of: child, after: end)
            }
        }
        if jobControl.shouldResume(child) { resume() }
    }

    private func resume() {
        guard let child = awaitedChild else { return }
        // Ctrl-Z also suspended the steps that have outlived the command, and the lock is kept until they end.
        guard childEnd == nil else { return child.resume(.group) }
        stopCommandIfExpired()
        if runningChild != nil { jobControl.resume(child) }
    }

    /// A suspended process cannot renew, and without the lock the command must not run even for a moment.
    private func stopCommandIfExpired() {
        if let grant, .now >= grant.validUntil() - plan.deadlines.safety { stopCommand(because: .lost) }
    }

    // MARK: - Signals

    private func handle(signal number: Int32) {
        switch number {
        case SIGCHLD:
            Self.reapChildren { $0 == child?.guardian?.process ? child : nil }
        case SIGCONT:
            resume()
        case SIGTSTP:
            jobControl.stopRequested(awaitedChild, isLockHeld: grant?.isHeld() == true)
        case SIGTTIN, SIGTTOU:
            jobControl.pipelineStopped(beside: runningChild)
        default:
            if child != nil, SignalWatcher.ending.contains(number) {
                endingSignal = endingSignal ?? number
                if number != SIGHUP || [nil, SIGHUP].contains(lastEndingSignal?.number) {
                    lastEndingSignal = GroupSignal(number)
                }
            }
            if let child = awaitedChild {
                handOn(number, to: child)
            } else if SignalWatcher.ending.contains(number) {
                if child == nil { interrupt(by: number) } else { grant?.hurryRelease() }
            }
        }
    }

    private func handOn(_ number: Int32, to child: Job) {
        switch child.signal(number, to: childEnd == nil ? .group : termination?.scope ?? .group) {
        case .delivered: reporter.report(.signal(SignalName(number: number)))
        case .refused(let error): reporter.report(.notForwarded(number, error))
        case .noProcess: break
        }
        jobControl.signalForwarded(to: child)
    }

    /// Resumes suspended guardians, and passes each guardian that has died to its job.
    ///
    /// Reaps the others: orphans, if this is the first process of a container, and those of a shell that became this process.
    static func reapChildren(jobOfGuardian: (pid_t) -> Job?) {
        ChildProcess.resumeGuardians()
        while let ended = ChildProcess.firstEnded() {
            if let job = jobOfGuardian(ended) { job.receiveReports() } else { ChildProcess.reap(ended) }
        }
    }

    private func interrupt(by number: Int32) {
        // The first asks for an orderly end, which takes a round trip; a second signal asks to end at once.
        let patience: Duration = interruption == nil ? .seconds(2) : .zero
        interruption = (interruption?.signal ?? number, .now + patience)
        cancelWaiting()
    }

    /// How long to wait for the next event; nil for as long as it takes.
    package func timeUntilNextCheck() -> Duration? {
        let now = ContinuousClock.now
        if let interruption, child == nil { return interruption.giveUpAt - now }
        guard awaitedChild != nil, let grant else { return nil }
        // Sending a signal may have consumed the report.
        if runningChild?.hasCommandEnded == true { return .zero }
        if let termination { return timeUntilNextStep(of: termination, grant, now) }
        let untilLate = min(grant.validUntil() - plan.deadlines.margin / 2 - now, plan.deadlines.checkInterval)
        guard let maximumHold = plan.maximumHold else { return untilLate }
        return min(untilLate, acquiredAt + maximumHold - plan.deadlines.margin - now)
    }

    // MARK: - Result

    private func conclude(_ error: (any Error)?) -> Outcome {
        reporter.reportUnlessConfirmed(grant?.releaseOutcome())
        if let interruption, child == nil {
            if plan.isService { return .ended(ExitStatus.success) }
            let signal = SignalName(number: interruption.signal)
            if let grant, grant.releaseOutcome() == nil {
                reporter.report(.warning("the lock may not have been released: the nodes did not respond yet"))
            }
            return fail(
                CommandFailure(
                    exitCode: ExitStatus.killed(by: interruption.signal),
                    "interrupted by \(signal) while waiting for \"\(plan.lock.resource)\""
                )
            )
        }
        if let startFailure { return fail(startFailure) }
        if let stopReason { return .stoppedForLoss(failure(of: stopReason, error), signal: endingSignal) }
        // A command that ended on its own needed no renewal, if the release still found the lock.
        let error: (any Error)? = grant?.wasIntactAfterLoss() == true ? nil : error
        if let childEnd, grant?.releaseOutcome() == .lost || (error as? RedlockError)?.code == .lost {
            let reason: String = (error as? RedlockError)?.lossDescription.map { ": \($0)" } ?? ""
            return fail(
                CommandFailure(
                    exitCode: ExitStatus.lost,
                    "\"\(plan.lock.resource)\": the command exited with \(childEnd.exitCode), but the lock was lost before "
                        + "its release, so another holder may have run at the same time\(reason)"
                )
            )
        }
        if let childEnd {
            if let failure = grant?.lateError().map({ CommandFailure($0) }) {
                guard childEnd.exitCode != 0 else { return fail(failure) }
                reporter.report(.warning(failure.description))
            } else if let error, !(error is ElectionError) {
                reporter.report(.warning("the lock may not have been released: \(CommandFailure(error).description)"))
            } else if let report = Report(releasedAs: grant?.releaseOutcome(), held: .now - acquiredAt) {
                reporter.report(report)
            }
            return .ended(childEnd.exitCode)
        }
        guard let error else { return .ended(ExitStatus.success) }
        return fail(
            CommandFailure(
                error,
                conflictExitCode: plan.conflictExitCode,
                nodesAreDefault: plan.nodesAreDefault
            )
        )
    }

    private func fail(_ failure: CommandFailure) -> Outcome {
        reporter.report(.error(failure))
        return .ended(failure.exitCode)
    }
}
