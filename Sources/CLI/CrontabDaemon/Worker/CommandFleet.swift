// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import ProcessSupervision
import Redlock
import TaskScheduling

/// Runs the commands of scheduled tasks, several at a time, each under a supervisor of its own.
///
/// As a single supervisor, it lives on the main thread, which does nothing else. No command has the terminal, and signals to this
/// process reach none of them: they ask it to end, and how it does stands in the help of `redlock schedule run`. If this process
/// is stopped, the commands are killed before their locks end.
package final class CommandFleet {
    /// What it hears about.
    package enum Event: Sendable {
        case signal(Int32)
        case begin(CommandRun)
        /// The command is to end.
        case stop(CommandRun)
        /// The command has ended, and its supervisor can go.
        case conclude(CommandRun)
        /// The scheduler has ended.
        case finished(CommandFailure?)
    }

    /// How this process comes to its end.
    private struct Ending {
        let signal: Int32
        /// Whether what runs is being stopped; until then, only nothing begins any more.
        let isStopping: Bool
        /// When what runs is stopped; once it is being stopped, how long this process waits for that.
        let time: ContinuousClock.Instant
    }

    /// How long the ledger has to be told how runs ended, once their commands are killed.
    private static let patience = Duration.seconds(15)

    private let mailbox: Mailbox<Event>
    private let reporter: Reporter
    private let grace: Duration
    private let killAfter: Duration
    private let reload: () -> Void
    private let drain: () -> Void
    private let cancel: () -> Void
    private var supervisors: SupervisorGroup = SupervisorGroup()
    private var pipeline: Pipeline
    private var ending: Ending?

    /// - Parameters:
    ///   - grace: how long commands may go on after a signal that asks this process to end.
    ///   - killAfter: how long a command may take to end after its signal.
    ///   - reload: has the files read again.
    ///   - drain: has the scheduler begin nothing any more.
    ///   - cancel: has it stop what runs.
    package init(
        _ mailbox: Mailbox<Event>,
        _ reporter: Reporter,
        grace: Duration,
        killAfter: Duration,
        reload: @escaping () -> Void,
        drain: @escaping () -> Void,
        cancel: @escaping () -> Void
    ) {
        self.mailbox = mailbox
        self.reporter = reporter
        self.grace = grace
        self.killAfter = killAfter
        self.reload = reload
        self.drain = drain
        self.cancel = cancel
        pipeline = Pipeline(reporter: reporter)
    }

    /// Watches the signals that it cares for, from now on.
    ///
    /// - Throws: `CommandFailure` if this process cannot supervise anything.
    package static func startWatchingSignals() throws -> Mailbox<Event> {
        try InheritedState.ofThisProcess.requireComplete()
        GuardianSpawner.start()
        let mailbox = try Mailbox<Event>()
        let others: [Int32] = [SIGCHLD, SIGUSR1, SIGUSR2, SIGTSTP, SIGTTIN, SIGTTOU]
        try SignalWatcher.start(SignalWatcher.ending + others) { mailbox.post(.signal($0)) }
        return mailbox
    }

    /// Runs what it is told to, until the scheduler has ended.
    ///
    /// - Returns: with what this process ends.
    package func run() -> any Error {
        while true {
            let event: Event? = mailbox.next(within: timeUntilNextCheck())
            pipeline.poll()
            switch event {
            case .signal(SIGCHLD): supervisors.reapChildren()
            case .signal(SIGUSR2): reload()
            case .signal(SIGTSTP) where supervisors.hasUnkillableProcess: pipeline.refuseSuspension()
            case .signal(SIGTSTP): SignalWatcher.withDefaultAction(for: [SIGTSTP]) { _ = raise(SIGTSTP) }
            case .signal(SIGTTIN), .signal(SIGTTOU): pipeline.stopped()
            case .signal(SIGUSR1): break
            case .signal(let number): end(by: number)
            case .begin(let run): begin(run)
            case .stop(let run): supervisors.send(.endangered, to: ObjectIdentifier(run))
            case .conclude(let run): conclude(run)
            case .finished(let failure): return failure ?? result
            case nil: break
            }
            supervisors.fireTimers()
            if let ending, .now >= ending.time {
                if ending.isStopping { return CommandFailure(unrecordedRuns: []) }
                stop(because: ending.signal)
            }
        }
    }

    private func timeUntilNextCheck() -> Duration? {
        [supervisors.nextCheck, ending?.time, pipeline.pollInterval.map { .now + $0 }].compactMap(\.self).min().map {
            $0 - .now
        }
    }

    // MARK: Commands

    private func begin(_ run: CommandRun) {
        // It may have waited in the mailbox while this process was stopped.
        guard run.grant.isHeld() else {
            run.end(as: .stopped)
            return run.grant.commandEnded.open()
        }
        do {
            var plan = run.plan
            let streams = CommandStreams()
            defer { streams.close() }
            try streams.open(for: run, &plan.place)
            // It tells errors alone: how runs end is told by the scheduler.
            let quiet: Reporter = Reporter(verbosity: .quiet, usesJSON: reporter.usesJSON, resource: run.name)
            let supervisor: Supervisor = Supervisor(
                plan: plan,
                reporter: run.reporter ?? quiet,
                warn: { [reporter] in reporter.report(.warning("\(run.name): \($0)")) }
            )
            supervisors.start(supervisor, under: run.grant, as: ObjectIdentifier(run))
        } catch {
            run.end(as: .notStarted(CommandFailure(error)))
            run.grant.commandEnded.open()
        }
    }

    private func conclude(_ run: CommandRun) {
        guard let record = supervisors.remove(ObjectIdentifier(run))?.record else { return }
        if let failure = record.startFailure {
            run.end(as: .notStarted(failure))
        } else if let reason = record.stopReason {
            if record.wasKilled { reporter.report(.warning("\(run.name): the command was stopped with KILL")) }
            run.end(as: reason == .maximumHold ? .tookTooLong : .stopped)
        } else {
            run.end(as: record.end.map { .ended($0) } ?? .stopped)
        }
    }

    // MARK: The end

    private func end(by signal: Int32) {
        guard ending == nil else { return stop(because: signal) }
        ending = Ending(signal: signal, isStopping: false, time: .now + grace)
        drain()
        if supervisors.count > 0 { reporter.report(.ending(commandCount: supervisors.count, grace: grace)) }
    }

    private func stop(because signal: Int32) {
        guard ending?.isStopping != true else { return }
        ending = Ending(signal: signal, isStopping: true, time: .now + killAfter + Self.patience)
        cancel()
    }

    /// INT and TERM are the usual end.
    private var result: any Error {
        switch ending?.signal {
        case nil, SIGINT?, SIGTERM?: ExitCode(ExitStatus.success)
        case let signal?: DeathBySignal(signal) ?? ExitCode(ExitStatus.killed(by: signal))
        }
    }
}

extension CommandFailure {
    /// A shutdown that has left runs open in the ledger; the list is empty if they are unknown.
    init(unrecordedRuns runs: [String]) {
        self.init(
            exitCode: ExitStatus.unavailable,
            code: "ledgerUnavailable",
            "some results were not recorded, so their runs will count as lost"
                + (runs.isEmpty ? "" : ": \(runs.joined(separator: ", "))")
        )
    }
}
