// SPDX-License-Identifier: Apache-2.0

import CSpawn
import Foundation
import Redlock

/// What a shell does for its jobs: the command has the terminal while it runs, and stop and continue reach both.
final class JobControl {
    private let terminal: Terminal?
    private let place: ChildPlace
    /// Whether the command has the terminal, or had it at its end.
    private(set) var terminalIsGiven = false
    private var stopIsRequested = false
    /// Whether we stopped with the command and go on without having heard of it.
    private(set) var wantsToResume = false

    init(_ place: ChildPlace) {
        self.place = place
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
    ///
    /// - Returns: what became of the signal to the command; nil without one.
    func stopRequested(_ child: Job?) -> Job.Delivery? {
        guard let child else {
            stopOwnGroup(with: SIGTSTP)
            return nil
        }
        let delivery = child.signal(SIGTSTP, to: .group)
        stopIsRequested = delivery == .delivered
        return delivery
    }

    /// Undoes a refused Ctrl-Z, which has suspended the readers of the job's output; the shell would wait forever.
    func resumePipeline() {
        if Terminal.controlling?.isOurs == true { kill(0, SIGCONT) }
    }

    /// Whether a command that this signal has suspended waits for a terminal that it will not get.
    ///
    /// Taking the terminal for it would suspend a script that has started `redlock` with `&`, and that script's other jobs.
    func deniesTerminal(after signal: Int32) -> Bool {
        terminal == nil && [SIGTTIN, SIGTTOU].contains(signal) && Terminal.controlling != nil
    }

    func childStopped(_ child: Job, by signal: Int32) {
        let wantsTerminal = signal == SIGTTIN || signal == SIGTTOU
        if wantsTerminal, let terminal, terminal.isOurs {
            terminalIsGiven = true
            terminal.give(to: child.processID)
            return resumeGroup(of: child)
        }
        // Without a terminal no shell waits for this process to stop: it renews the lock until the command goes on.
        guard terminal != nil || stopIsRequested else { return }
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
        if let terminal, terminal.isOurs, terminalIsGiven || terminal.descriptorToGive != nil {
            terminalIsGiven = true
            terminal.give(to: child.processID)
        }
        resumeGroup(of: child)
    }

    func resumeGroup(of child: Job) {
        child.resume(.group, hasTerminal: terminal?.isInForeground(child.processID) == true)
    }

    /// Stops this process, and with it a script that it is part of: the shell waits until all of the group is stopped.
    ///
    /// Returns when continued, or at once if the system ignores the signal.
    private func stopOwnGroup(with signal: Int32) {
        var only = sigset_t()
        var previous = sigset_t()
        sigemptyset(&only)
        sigaddset(&only, signal)
        pthread_sigmask(SIG_UNBLOCK, &only, &previous)
        if terminal != nil { kill(0, signal) } else { raise(signal) }
        pthread_sigmask(SIG_SETMASK, &previous, nil)
    }
}
