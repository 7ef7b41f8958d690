// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import FencedStorage
import Foundation
import ProcessSupervision
import Redlock
import Synchronization
import TaskScheduling

/// The body of every crontab task: runs the command, stores its output, and reports its end.
final class CommandRunner: Sendable {
    private let options: WorkerOptions
    private let ledger: OpenLedger
    private let notifier: RunNotifier
    private let hasWarned: AtomicFlag = AtomicFlag()
    private let started: Mutex<Set<[String]>> = Mutex([])

    init(_ options: WorkerOptions, _ ledger: OpenLedger, _ notifier: RunNotifier) {
        self.options = options
        self.ledger = ledger
        self.notifier = notifier
    }

    func tasks(for commands: [ScheduledCommand]) throws -> [ScheduledTask] {
        let width: Int = commands.map(\.name.count).max() ?? 0
        return try commands.map { command in
            var task: ScheduledTask = try command.entry.makeTask {
                try await self.perform(command, $0, nameWidth: width)
            }
            task.source = command.source
            return task
        }
    }

    /// Returns whether the command of an attempt that has ended was started here, and has therefore been reported.
    func consumeStart(of run: RunRecord, task: String) -> Bool {
        started.withLock { $0.remove([task, run.occurrence.identifier, "\(run.attempt)"]) != nil }
    }

    private func perform(_ command: ScheduledCommand, _ run: Run, nameWidth: Int) async throws {
        started.withLock { _ = $0.insert([run.task, run.occurrence.identifier, "\(run.attempt)"]) }
        let output: CommandOutput = CommandOutput(
            prefix: options.prefixesLines ? command.name.padded(to: nameWidth) + " | " : nil,
            keeping: command.hasRecipients ? RunNotification.maximumOutputBytes : RunOutput.maximumByteCount,
            isMailed: command.hasRecipients
        )
        let saving: Task<Void, any Error> = Task { try await savePeriodically(output, of: run) }
        let result: Result<Void, any Error> = await Result(awaiting: {
            try await execute(command.withCurrentAccount(), run, output)
        })
        saving.cancel()
        // The separate task shields the final save from cancellation.
        await Task { await save(output, of: run, hasSucceeded: (try? result.get()) != nil) }.value
        let (text, isTruncated): (String, Bool) = output.tail()
        let hasRecovered: Bool =
            (try? result.get()) != nil && run.earlierFailureCount >= command.entry.options.alertThreshold ?? .max
        let recovery: (String, String)? =
            hasRecovered
            ? (RunNotification.recovery, "it succeeded after \(run.earlierFailureCount) failures in a row") : nil
        notifier.send(
            RunNotification(
                task: command.name,
                command: command,
                occurrence: run.occurrence,
                attempt: run.attempt,
                worker: options.worker,
                failure: Self.failure(of: run, result).map { ($0.rawValue, $1) } ?? recovery,
                output: (isTruncated ? "[earlier output omitted]\n" : "") + text
            ),
            afterFailures: run.earlierFailureCount
        )
        try result.get()
    }

    private func execute(_ command: ScheduledCommand, _ run: Run, _ output: CommandOutput) async throws {
        // Another user must not get the terminal or the log file of the worker.
        let isCaptured: Bool =
            options.prefixesLines || options.storesOutput || command.hasRecipients || notifier.hook != nil
            || command.user?.isCurrent == false || CommandOutput.destination.isSocket
        var plan: JobPlan = command.plan(
            for: run,
            deadlines: options.deadlines(timeLimit: command.entry.options.timeLimit),
            signal: options.signal
        )
        plan.killsBackground = options.killsBackground
        try await CommandRun(
            command.name,
            plan,
            input: command.entry.command.input,
            output: isCaptured ? output : nil,
            worker: options.worker,
            run: run
        ) { run.endOfValidity ?? .now }.perform(notifier.mailbox)
    }

    private static func failure(of run: Run, _ result: Result<Void, any Error>) -> (RunRecord.State, String)? {
        guard case .failure(let error) = result else { return nil }
        switch run.cancellationReason {
        case .requested, .newerOccurrence: return nil
        case .shutdown where !(error is RunFailure): return (.cancelled, RunRecord.shutdownReason)
        case .lockLost where !(error is RunFailure): return (.cancelled, RunRecord.lockLossReason)
        case .timeLimit: return (.failed, "it exceeded its time limit")
        case .shutdown, .lockLost, nil: return (.failed, "\(error)")
        }
    }

    /// Saves the output every 5 s, so that it is available during the run and after a lost run.
    private func savePeriodically(_ output: CommandOutput, of run: Run) async throws {
        var savedCount: Int = 0
        while options.storesOutput {
            try await Task.sleep(for: .seconds(5))
            guard exchange(&savedCount, with: output.byteCount) != savedCount else { continue }
            await save(output, of: run, hasSucceeded: false)
        }
    }

    private func save(_ output: CommandOutput, of run: Run, hasSucceeded: Bool) async {
        guard options.storesOutput, output.byteCount > 0 else { return }
        let (text, isTruncated): (String, Bool) = output.tail(RunOutput.maximumByteCount)
        do {
            try await Runtime.system.withTimeLimit(
                .seconds(5),
                throwing: StorageError(.timedOut, "the ledger did not respond in time")
            ) { [ledger, options] in
                try await ledger.withLedger { ledger, _ in
                    try await ledger.saveOutput(
                        text,
                        isTruncated: isTruncated,
                        of: run,
                        on: options.worker,
                        hasSucceeded: hasSucceeded
                    )
                }
            }
        } catch {
            guard !Task.isCancelled, !hasWarned.isSet else { return }
            hasWarned.set()
            notifier.reporter.report(.warning("output cannot be stored; see `redlock doctor --store`: \(error)"))
        }
    }
}
