// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import ProcessSupervision
import Redlock
import Synchronization
import TaskScheduling

/// One run of the command of a task, as the scheduler asks for it and the main thread does it.
package final class CommandRun: Sendable {
    /// What came of it.
    enum Outcome: Sendable {
        case ended(ChildEnd)
        case tookTooLong
        /// It was to end before its time: the reason is known to the scheduler.
        case stopped
        case notStarted(CommandFailure)
    }

    package let name: String
    let plan: JobPlan
    let grant: Grant
    let input: String
    /// Nil if the command writes directly to the streams of this process.
    let output: CommandOutput?
    /// Reports the events of its supervisor; nil for errors only.
    let reporter: Reporter?
    private let outcome = Mutex<Outcome?>(nil)
    private let isConcluded = Gate()

    /// - Parameter validUntil: when the command must have ended.
    package init(
        _ name: String,
        _ plan: JobPlan,
        input: String,
        output: CommandOutput?,
        worker: String,
        run: Run? = nil,
        validUntil: @escaping @Sendable () -> ContinuousClock.Instant
    ) {
        (self.name, self.plan, self.input, self.output) = (name, plan, input, output)
        reporter = nil
        grant = Grant(
            ownerLabel: worker,
            fencingToken: run?.fencingToken,
            slot: run?.slot,
            waited: .zero,
            validUntil: validUntil,
            isHeld: { validUntil() > .now },
            releaseOutcome: { nil }
        )
    }

    package init(_ name: String, _ plan: JobPlan, under grant: Grant, _ reporter: Reporter) {
        (self.name, self.plan, self.grant, self.reporter, input, output) = (name, plan, grant, reporter, "", nil)
    }

    /// Has the main thread run the command, and returns when it has ended, whatever it takes to end it.
    ///
    /// - Throws: `RunFailure` if the command failed; `CancellationError` or `CommandStopped` if it was stopped.
    package func perform(_ mailbox: Mailbox<CommandFleet.Event>) async throws {
        mailbox.post(.begin(self))
        await withTaskCancellationHandler {
            await grant.commandEnded.wait()
        } onCancel: {
            mailbox.post(.stop(self))
        }
        mailbox.post(.conclude(self))
        await isConcluded.wait()
        await output?.drain()
        switch outcome.withLock({ $0 }) {
        case .ended(.exited(0)): return
        case .ended(.exited(let code)): throw RunFailure("exit code \(code)")
        case .ended(.killed(let signal)): throw RunFailure("ended by signal \(SignalName(number: signal))")
        case .tookTooLong:
            throw RunFailure("stopped at its time limit of \((plan.maximumHold ?? .zero).readable)")
        case .notStarted(let failure): throw RunFailure(failure.description)
        case .stopped, nil:
            // If the lock could not be renewed, the scheduler hears of it by its end at the latest.
            try await Task.sleep(until: grant.validUntil())
            throw CommandStopped()
        }
    }

    func end(as outcome: Outcome) {
        self.outcome.withLock { $0 = outcome }
        isConcluded.open()
    }
}

/// The command was stopped before the scheduler noticed the loss of its lock.
private struct CommandStopped: Error, CustomStringConvertible {
    let description: String = "stopped, as its lock was about to end"
}
