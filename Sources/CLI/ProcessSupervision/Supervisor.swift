// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import Redlock

/// Runs one job under a lock: turns signals and process changes into `Supervision` events, and performs the actions.
///
/// The supervisor has the main thread to itself, so that a busy concurrency pool cannot delay a kill.
package final class Supervisor {
    private let reporter: Reporter
    private let warn: (String) -> Void
    private let cancelWaiting: () -> Void
    private let jobControl: JobControl
    private var supervision: Supervision
    private var grant: Grant?
    /// The time of the next search for a process that may not be signalled.
    private var nextPermissionCheck: ContinuousClock.Instant = .now
    /// The running job, or nil before it has started and after it has ended.
    private(set) var job: Job?

    /// - Parameter warn: receives the warnings about the job's processes, in place of the reporter.
    package init(
        plan: JobPlan,
        reporter: Reporter,
        warn: ((String) -> Void)? = nil,
        cancelWaiting: @escaping () -> Void = {}
    ) {
        self.reporter = reporter
        self.cancelWaiting = cancelWaiting
        self.warn = warn ?? { reporter.report(.warning($0)) }
        jobControl = JobControl(plan.childConfiguration, reporter: reporter)
        supervision = Supervision(plan)
    }

    /// Starts to watch the signals that a supervisor handles, and returns the mailbox that receives them.
    package static func startWatchingSignals() throws -> Mailbox<RunEvent> {
        try InheritedState.ofThisProcess.requireComplete()
        let mailbox: Mailbox<RunEvent> = try Mailbox()
        let others: [Int32] = [SIGUSR1, SIGUSR2, SIGTSTP, SIGTTIN, SIGTTOU, SIGCONT, SIGCHLD]
        try SignalWatcher.start(SignalWatcher.terminationSignals + others) { mailbox.post(.signal($0)) }
        return mailbox
    }

    package var record: JobRecord { supervision.record }

    /// The first signal that asked the job to end.
    package var terminationSignal: Int32? { record.terminationSignal }

    /// The terminal signal that ended the command or the wait, by which this process must also terminate.
    package var deathBySignal: DeathBySignal? {
        guard record.stopReason == nil else { return nil }
        // If this process received the signal itself, there is no need to pass it on to its group.
        let ownGroupMissedSignal: Bool =
            jobControl.commandHasTerminal && record.start != nil && record.terminationSignal == nil
        let signal: Int32? = record.start == nil ? record.interruptingSignal : record.exitStatus?.signal
        return signal.flatMap { DeathBySignal($0, mustSignalOwnGroup: ownGroupMissedSignal) }
    }

    /// Runs the job once, and returns when the lock is released or was not acquired; the caller reports a failure.
    package func run(_ mailbox: Mailbox<RunEvent>) -> JobResult {
        while true {
            let timeout: Duration? = [nextCheck.map { $0 - .now }, jobControl.pollInterval].compactMap(\.self).min()
            let event: RunEvent? = mailbox.next(within: timeout)
            handle(event)
            jobControl.pollPipeline()
            if case .finished(let error) = event { return makeResult(error) }
            if case .interrupted(let giveUpAt) = supervision.phase, .now >= giveUpAt { return makeResult(nil) }
        }
    }

    /// The time at which `handle` must be called even if no event has arrived.
    var nextCheck: ContinuousClock.Instant? {
        // Sending a signal may have consumed the guardian's report.
        if runningJob?.hasCommandEnded == true { return .now }
        return [supervision.nextTick(after: leaseSnapshot), job.map { _ in nextPermissionCheck }].compactMap(\.self)
            .min()
    }

    func handle(_ event: RunEvent?) {
        switch event {
        case .signal(let number):
            receive(signal: number)
        case .waiting(let obstacle):
            if grant == nil { reporter.reportWaiting(for: obstacle) }
        case .acquired(let grant):
            self.grant = grant
            send(.acquired)
        case .leaseAtRisk:
            // A job that has already ended needs no stop.
            observeJob()
            send(.stopRequested)
        case .releaseRequested(let request):
            send(.workEnded)
            if record.stopReason != nil { request.refuse() }
        case .warning(let text):
            reporter.report(.warning(text))
        case .finished, nil:
            break
        }
        observeJob()
        if let runningJob, jobControl.shouldResume(runningJob) { resume() }
        send(.tick)
        job?.setDeadline(supervision.deadline(at: leaseSnapshot))
        checkPermissionsIfDue()
    }

    /// Searches often while the job starts, and then every second, but for at most a hundredth of the time.
    private func checkPermissionsIfDue() {
        let now: ContinuousClock.Instant = .now
        guard let job, let start = record.start, now >= nextPermissionCheck else { return }
        send(.permissionsChecked(unkillable: job.findUnkillableProcess()))
        nextPermissionCheck = now + max(.milliseconds(50), min(now - start, .seconds(1)), (.now - now) * 100)
    }

    private func makeResult(_ error: (any Error)?) -> JobResult {
        let release: JobResult.Release = JobResult.Release(
            outcome: grant?.lease.releaseOutcome,
            wasAcquired: grant != nil,
            held: record.start.map { .now - $0 } ?? .zero,
            wasIntactAfterLoss: grant?.lease.wasIntactAfterLoss == true,
            error: error,
            lateError: grant?.postReleaseError()
        )
        let result: JobResult = JobResult(record, release, supervision.plan)
        for report in result.reports { reporter.report(report) }
        return result
    }

    // MARK: Events

    private var runningJob: Job? { record.commandExitStatus == nil ? job : nil }

    private var leaseSnapshot: Supervision.LeaseSnapshot {
        let isHeld: Bool = grant?.lease.isValid == true
        return Supervision.LeaseSnapshot(
            now: .now,
            validUntil: grant?.lease.validUntil ?? .now,
            isHeld: isHeld,
            isExclusive: isHeld || grant?.lease.isAskedToStop == true
        )
    }

    private func send(_ event: Supervision.Event) {
        for action in supervision.handle(event, at: leaseSnapshot) { perform(action) }
    }

    private func receive(signal number: Int32) {
        switch number {
        case SIGCHLD: ChildProcess.reapChildren { $0 == job?.guardian?.process ? job : nil }
        // A supervised process gets its own signals, and needs its lock until it ends.
        case _ where job?.family != nil: break
        case SIGCONT:
            observeJob()
            resume()
        case SIGTSTP: jobControl.stopRequested(job, isLockHeld: grant?.lease.isValid == true)
        case SIGTTIN, SIGTTOU: jobControl.pipelineStopped(beside: runningJob)
        default:
            send(.signal(number))
            if terminationSignal != nil { grant?.onTermination() }
        }
    }

    private func observeJob() {
        while let job = runningJob, let change = job.nextChange() { observe(change, of: job) }
        guard let job else { return }
        // Daemons are not awaited, and only the guardian can detect exactly when all other processes have ended.
        if supervision.awaitedScope == .session { job.watchSession() }
        job.receiveReports()
        if job.consumeGuardianDeath() { send(.guardianDied(ownsOrphans: job.ownsOrphans)) }
        if let scope = supervision.awaitedScope, !job.hasProcesses(in: scope) {
            send(.jobEnded(lastKill: job.lastKill))
        } else if case .awaitingBackgroundProcesses = supervision.phase, supervision.plan.sparesNohup,
            job.hasOnlyNohupProcesses
        {
            send(.jobEnded(lastKill: job.lastKill))
        }
    }

    private func observe(_ change: Job.Change, of job: Job) {
        switch change {
        case .stopped(let signal):
            // This report can precede the CONT that ended a suspension of this process.
            send(.tick)
            if !job.hasCommandEnded { jobControl.childStopped(job, by: signal, isEnding: record.stopReason != nil) }
        case .failedToStart(let error, let isDirectoryError):
            jobControl.childEnded(job, killed: false)
            let plan: JobPlan = supervision.plan
            let cause: StartFailure = StartFailure(error, program: plan.arguments[0], environment: plan.environment)
            send(
                .startFailed(
                    isDirectoryError ? cause.failure(entering: plan.childConfiguration.workingDirectory) : cause.failure
                )
            )
        case .ended(let status):
            jobControl.childEnded(job, killed: status.signal != nil)
            if job.consumeGuardianDeath() { send(.guardianDied(ownsOrphans: job.ownsOrphans)) }
            // A wrapper that runs as another user survives the kill, and may then exit with any code.
            let isKilled: Bool = job.wasUnreapedAtKill || status.signal == SIGKILL && .now >= job.deadline
            let end: Supervision.CommandEnd = Supervision.CommandEnd(
                status: status,
                hadTerminal: jobControl.commandHasTerminal,
                killedAtDeadline: isKilled ? job.deadline : nil,
                isTimeUnknown: job.wasUnreapedAtKill
            )
            send(.commandEnded(end))
            // Only the parent of a supervised process learns its status.
            guard job.family == nil else { return }
            reporter.report(.exited(code: status.exitCode, signal: status.signal.map(SignalName.init(number:))))
        }
    }

    private func resume() {
        // The lock was not renewed during the suspension, so check its validity before the job can run again.
        send(.tick)
        // Ctrl-Z also suspended any child processes that have outlived the command.
        if let runningJob { jobControl.resume(runningJob) } else { job?.resume(.group) }
    }

    // MARK: Actions

    private func perform(_ action: Supervision.Action) {
        switch action {
        case .cancelWaiting: cancelWaiting()
        case .start: if let grant { start(under: grant) }
        case .forward(let number, let scope): forward(number, to: scope)
        case .stop(let number, let scope):
            guard let (delivery, processes) = job?.send(number, to: scope) else { return }
            if number != SIGKILL { job?.resume(scope == .session ? .session : .all) }
            send(.signalled(number, delivery, processes: processes))
        case .announceStop(let reason, let signal, let killAfter):
            reporter.report(.lost(reason: reason, signal: signal, killAfter: killAfter))
        case .announceBackgroundProcesses:
            let names: String = job?.describeProcesses(in: .session).map { " (\($0))" } ?? ""
            warn("keeping the lock until the command's background processes end\(names); --kill-background stops them")
        case .announceStopFailure(let reason, let keepsLock, let lockEndsAfter):
            reporter.report(.unstoppable(reason: reason, keepsLock: keepsLock, lockEndsAfter: lockEndsAfter))
        case .announceOverrun: reporter.report(.overrun)
        case .warn(let text): warn(text)
        case .setCanStop(let canStop): grant?.lease.setCanStop(canStop)
        case .release: release()
        case .expediteRelease: grant?.expediteRelease()
        }
    }

    private func start(under grant: Grant) {
        let plan: JobPlan = supervision.plan
        reporter.report(
            .acquired(
                owner: grant.lease.ownerLabel,
                fencingToken: grant.lease.token,
                slot: grant.lease.slot,
                waited: grant.waitDuration,
                validity: grant.lease.validUntil - .now
            )
        )
        do {
            job = try makeJob(of: plan, under: grant, guardedUntil: supervision.deadline(at: leaseSnapshot))
            job?.isProtected = { [weak self] in self?.record.stopReason != .lost && grant.lease.isValid }
            nextPermissionCheck = .now + .milliseconds(20)
            try grant.onStart()
        } catch {
            send(.startFailed(CommandFailure(error)))
        }
    }

    private func makeJob(of plan: JobPlan, under grant: Grant, guardedUntil end: ContinuousClock.Instant) throws -> Job
    {
        if let process = plan.supervisedProcess { return try Job(guarding: process, until: end) }
        let deadline: Int64? = plan.maximumHold.map { Int64(Date().timeIntervalSince1970 * 1_000) + $0.milliseconds }
        return try jobControl.start(
            arguments: plan.arguments,
            environment: ChildEnvironment.entries(
                inherited: plan.environment,
                names: grant.names ?? plan.names,
                grant,
                deadlineMilliseconds: deadline
            ),
            passingOn: grant.descriptors,
            guardedUntil: end
        )
    }

    private func forward(_ number: Int32, to scope: Job.Scope) {
        guard let job else { return }
        switch job.signal(number, to: scope) {
        case .delivered: reporter.report(.signal(SignalName(number: number)))
        case .refused(let error): reporter.report(.notForwarded(number, error))
        case .noProcess: break
        }
        jobControl.signalForwarded(to: job)
    }

    private func release() {
        job.take()?.dismissGuardian()
        jobControl.jobEnded()
        if record.stopReason == .maximumHold {
            grant?.lease.planRelease(to: nil, because: "stopped at the end of --max-hold")
        }
        if let end = record.exitStatus { grant?.onCommandExit(end) } else { grant?.lease.waiveMinimumHold() }
        grant?.commandEnded.open()
    }
}
