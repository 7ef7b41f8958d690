// SPDX-License-Identifier: Apache-2.0

import CSpawn
import CommandSupport
import Foundation
import Redlock

/// What a shell does for its jobs: the command has the terminal while it runs, and stop and continue reach both.
final class JobControl {
    private let terminal: Terminal?
    private let place: ChildPlace
    private let reporter: Reporter
    /// Whether the command has the terminal, or had it at its end.
    private(set) var terminalIsGiven = false
    private var stopIsRequested = false
    /// Whether we stopped with the command and go on without having heard of it.
    private var wantsToResume = false
    /// Whether the command is suspended until it has the terminal, while this process renews the lock.
    private var isWaitingForTerminal: Bool = false
    private var pipeline: Pipeline
    /// Whether a reader of the output has needed the terminal, so that the command gets it only on demand.
    private var isTerminalShared: Bool = false

    init(_ place: ChildPlace, reporter: Reporter) {
        self.place = place
        self.reporter = reporter
        pipeline = Pipeline(reporter: reporter)
        terminal = place.hasTerminal ? Terminal() : nil
    }

    /// Starts the command, in the foreground if we are there, under a guardian with this first deadline.
    func start(
        arguments: [[UInt8]],
        environment: [[UInt8]],
        passingOn descriptors: [Int32],
        guardedUntil deadline: ContinuousClock.Instant
    ) throws -> Job {
        let terminalToGive = terminal?.descriptorToGive
        terminalIsGiven = terminalToGive != nil
        do {
            return try ChildProcess.start(
                arguments: arguments,
                environment: environment,
                place: place,
                passingOn: descriptors,
                terminal: terminalToGive,
                guardedUntil: deadline
            )
        } catch {
            if terminalIsGiven { terminal?.takeBack() }
            throw error
        }
    }

    func childEnded(_ child: Job, killed: Bool) {
        guard terminalIsGiven, let terminal else { return }
        terminal.takeBack(from: child.processID)
        if killed { terminal.restoreModes() }
    }

    /// An interactive shell in the job may have passed the terminal to another group.
    func jobEnded() {
        guard terminalIsGiven, let terminal, terminal.isAbandoned else { return }
        terminal.takeBack()
        terminal.restoreModes()
    }

    /// The terminal or another process asked this process to stop: the command stops first, then this process.
    func stopRequested(_ job: Job?, isLockHeld: Bool) {
        // The lock is also renewed during a handover, which must wait for the job.
        if isLockHeld, job?.hasUnkillableProcess(in: .all) == true { return pipeline.refuseSuspension() }
        guard let job, !job.hasCommandEnded else { return stopOwnGroup(with: SIGTSTP) }
        switch job.signal(SIGTSTP, to: .group) {
        case .delivered:
            stopIsRequested = true
            // A command that is already suspended reports no change.
            if isWaitingForTerminal { suspend(with: job, by: SIGTSTP) }
        case .refused(let error):
            reporter.report(.notForwarded(SIGTSTP, error))
            // With nothing to renew, the shell may have the terminal back.
            if isLockHeld { pipeline.resume() } else { stopOwnGroup(with: SIGTSTP) }
        case .noProcess: break
        }
    }

    /// - Parameter isEnding: whether the job is being stopped, so that it must run in order to exit.
    func childStopped(_ child: Job, by signal: Int32, isEnding: Bool) {
        let wantsTerminal: Bool = signal == SIGTTIN || signal == SIGTTOU
        // Until KILL, a resumed command can be suspended for using the terminal again and again.
        if isEnding, !(wantsTerminal && mustKeepRenewing(for: child)) { return resumeGroup(of: child) }
        if wantsTerminal, let terminal, terminal.isOurs {
            terminalIsGiven = true
            terminal.give(to: child.processID)
            return resumeGroup(of: child)
        }
        // Without a terminal no shell waits for this process to stop: it renews the lock until the command goes on.
        guard terminal != nil || stopIsRequested else {
            // Taking the terminal would suspend a script that has started `redlock` with `&`, and that script's other jobs.
            guard wantsTerminal, Terminal.controlling != nil else { return }
            return waitForTerminal(
                "it cannot use the terminal while redlock's input is redirected; interrupt it, and run redlock with the "
                    + "terminal as its input"
            )
        }
        guard isEnding || mustKeepRenewing(for: child) else { return suspend(with: child, by: signal) }
        stopIsRequested = false
        if let terminal, !terminal.isOurs, !terminal.isInForeground(child.processID) {
            return waitForTerminal("it is in the background; resume it with fg")
        }
        pipeline.refuseSuspension()
        resumeGroup(of: child)
    }

    /// The guardian cannot kill another user's process, and a suspension need not reach it.
    private func mustKeepRenewing(for job: Job) -> Bool {
        job.isProtected() && job.hasUnkillableProcess(in: .all)
    }

    private func waitForTerminal(_ reason: String) {
        guard !exchange(&isWaitingForTerminal, with: true) else { return }
        reporter.report(.warning("the command is suspended with the lock held, because \(reason)"))
    }

    /// Another member of our process group has used the terminal from the background.
    func pipelineStopped(beside child: Job?) {
        // The command would block on a suspended reader of its output. It gets the terminal again when it next uses it.
        if let child, let terminal, [STDOUT_FILENO, STDERR_FILENO].contains(where: Terminal.isPipe) {
            terminal.takeBack(from: child.processID)
            (terminalIsGiven, isTerminalShared) = (false, true)
        }
        pipeline.stopped()
    }

    /// How often to call `pollPipeline` and `shouldResume`, if at all.
    var pollInterval: Duration? { isWaitingForTerminal ? Terminal.pollInterval : pipeline.pollInterval }

    func pollPipeline() {
        pipeline.poll()
    }

    func shouldResume(_ child: Job) -> Bool {
        guard !wantsToResume, isWaitingForTerminal, child.isProtected() else { return wantsToResume }
        // After a logout, the command's read fails instead of waiting forever.
        return terminal.map { $0.isOurs || $0.isGone } ?? (Terminal.controlling == nil)
    }

    /// A forwarded signal would stay pending in a suspended command.
    func signalForwarded(to child: Job) {
        if isWaitingForTerminal { resumeGroup(of: child) }
    }

    private func suspend(with child: Job, by signal: Int32) {
        stopIsRequested = false
        if terminalIsGiven { terminal?.takeBack(from: child.processID) }
        // Not STOP: if no shell is there to continue this process, the system ignores the other signals, but not STOP.
        stopOwnGroup(with: signal == SIGSTOP ? SIGTSTP : signal)
        // If the system did ignore it (orphaned group), no SIGCONT will come, and a Ctrl-Z has no effect. A command that
        // was stopped for another reason stays stopped until it gets a SIGCONT.
        wantsToResume = signal == SIGTSTP
    }

    func resume(_ child: Job) {
        wantsToResume = false
        if let terminal, terminal.isOurs, terminalIsGiven || !isTerminalShared && terminal.descriptorToGive != nil {
            terminalIsGiven = true
            terminal.give(to: child.processID)
        }
        resumeGroup(of: child)
    }

    private func resumeGroup(of child: Job) {
        isWaitingForTerminal = false
        child.resume(.group, hasTerminal: terminal?.isInForeground(child.processID) == true)
    }

    /// Stops this process, and with it a script that it is part of: the shell waits until all of the group is stopped.
    ///
    /// Returns when continued, or at once if the system ignores the signal.
    private func stopOwnGroup(with signal: Int32) {
        SignalWatcher.withDefaultAction(for: [signal]) { _ = terminal != nil ? kill(0, signal) : raise(signal) }
    }
}

extension Report {
    static func notForwarded(_ signal: Int32, _ error: String) -> Report {
        .warning("\(SignalName(number: signal)) was not forwarded to the command: \(error)")
    }
}
