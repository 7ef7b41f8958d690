// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import PlatformLibc
import ProcessSupervision

extension JobPlan {
    /// Creates a plan with the given settings for stopping the job.
    ///
    /// Warns if a lost lock would leave the job less time to stop than `--kill-after` requests.
    init(
        names: [String],
        arguments: [[UInt8]] = [],
        _ settings: PartialSettings,
        _ deadlines: LossDeadlines,
        _ reporter: Reporter
    ) {
        self.init(
            names: names,
            arguments: arguments,
            deadlines: deadlines,
            signal: settings.signal ?? SignalName(number: SIGTERM)
        )
        conflictExitCode = settings.conflictExitCode ?? ExitStatus.conflict
        if let warning = deadlines.warning(killAfter: settings.killAfter) { reporter.report(.warning(warning)) }
    }

    /// Creates the plan for the command on the command line.
    init(
        names: [String],
        _ child: ChildOptions,
        _ settings: PartialSettings,
        _ deadlines: LossDeadlines,
        maximumHold: Duration? = nil,
        reloadsOnHangUp: Bool = false,
        _ reporter: Reporter
    ) {
        // The trap lets the shell survive HUP if its program does. The signal is trapped instead of ignored, because
        // the program would inherit an ignored signal.
        let line: String? = child.shellLine.map { reloadsOnHangUp ? "trap '[ $? != 129 ] || exit 129' HUP; \($0)" : $0 }
        self.init(names: names, arguments: CommandArguments.command(shellLine: line), settings, deadlines, reporter)
        self.maximumHold = maximumHold
        self.reloadsOnHangUp = reloadsOnHangUp
        killsBackground = child.background.killBackground
    }
}

extension Supervisor {
    /// Reports the failure of a job, if any, and returns the error that ends this process.
    func exit(with result: JobResult, _ reporter: Reporter) -> any Error {
        if let failure = result.failure { reporter.report(.error(failure)) }
        return deathBySignal ?? ExitCode(result.exitCode)
    }
}
