// SPDX-License-Identifier: Apache-2.0

import CSpawn
import Foundation
import Redlock

/// What a shell does for its jobs: the command has the terminal while it runs, and stop and continue reach both.
final class JobControl {
    private let terminal: Terminal?
    private let place: ChildPlace
    private var guardian: cguardian?
    /// When the guardian kills the command unless it hears of a later time.
    private(set) var guardedUntil: ContinuousClock.Instant?
    /// Whether the command has the terminal, or had it at its end.
    private(set) var terminalIsGiven = false
    private var stopIsRequested = false
    /// Whether we stopped with the command and go on without having heard of it.
    private(set) var wantsToResume = false

    init(_ place: ChildPlace) {
        self.place = place
        terminal = place.hasTerminal ? Terminal() : nil
    }

    /// Starts the command, in the foreground if we are there, and a guardian over its process group, which kills it at that
    /// time unless it hears of a later one.
    func start(
        arguments: [[UInt8]],
        environment: [[UInt8]],
        passingOn descriptors: [Int32],
        guardedUntil deadline: ContinuousClock.Instant
    ) throws -> ChildProcess {
        let terminalToGive = terminal?.descriptorToGive
        terminalIsGiven = terminalToGive != nil
        var guardian = cguardian()
        do {
            let child = try ChildProcess.start(
                arguments: arguments,
                environment: environment,
                place: place,
                passingOn: descriptors,
                terminal: terminalToGive,
                guardian: &guardian,
                guardedUntil: deadline
            )
            // Without one (no process left) the parent-death signal still covers the command itself.
            if guardian.process != 0 {
                self.guardian = guardian
                guardedUntil = deadline
            }
            return child
        } catch {
            if terminalIsGiven { terminal?.takeBack() }
            throw error
        }
    }

    /// Makes the guardian kill the command at that time, unless a later call sets another time before.
    ///
    /// No such call comes while this process is stopped.
    func guardCommand(until deadline: ContinuousClock.Instant) {
        guard var guardian, deadline != guardedUntil else { return }
        guardedUntil = deadline
        cguardian_set_deadline(&guardian, Self.guardianTime(of: deadline))
    }

    /// A time by the clock of the guardian.
    static func guardianTime(of deadline: ContinuousClock.Instant) -> Int64 {
        // In this order: a stop between the two readings makes the deadline earlier, never later.
        let guardianNow = cguardian_now()
        let left = deadline - .now
        return guardianNow + left.nanoseconds
    }

    /// To be called when the command has ended; before it is reaped.
    func dismissGuardian() {
        guard var guardian else { return }
        cguardian_dismiss(&guardian)
        self.guardian = nil
    }

    /// The guardian as a child process of ours; nil without one.
    var guardianProcess: pid_t? { guardian?.process }

    func childEnded(_ child: ChildProcess, killed: Bool) {
        guard terminalIsGiven, let terminal else { return }
        terminal.takeBack(from: child.processID)
        if killed { terminal.restoreModes() }
    }

    /// The terminal or another process asked this process to stop: the command stops first, then this process.
    ///
    /// - Returns: what became of the signal to the command; nil without one.
    func stopRequested(_ child: ChildProcess?) -> ChildProcess.Delivery? {
        guard let child else {
            stopOwnGroup(with: SIGTSTP)
            return nil
        }
        let delivery = child.signalGroup(SIGTSTP)
        stopIsRequested = delivery == .delivered
        return delivery
    }

    func childStopped(_ child: ChildProcess, by signal: Int32) {
        let wantsTerminal = signal == SIGTTIN || signal == SIGTTOU
        if wantsTerminal, let terminal, terminal.isOurs {
            terminalIsGiven = true
            terminal.give(to: child.processID)
            return child.continueGroup()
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

    func resume(_ child: ChildProcess) {
        wantsToResume = false
        if let terminal, terminal.isOurs, terminalIsGiven || terminal.descriptorToGive != nil {
            terminalIsGiven = true
            terminal.give(to: child.processID)
        }
        child.continueGroup()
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
