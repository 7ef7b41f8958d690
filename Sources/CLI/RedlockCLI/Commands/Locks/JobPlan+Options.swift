// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import PlatformLibc
import ProcessSupervision

extension JobPlan {
    /// The plan for the command on the command line; warns if a loss leaves less time than `--kill-after` asks for.
    init(
        names: [String],
        _ child: ChildOptions,
        _ settings: PartialSettings,
        _ deadlines: LossDeadlines,
        maximumHold: Duration? = nil,
        reloadsOnHangUp: Bool = false,
        _ reporter: Reporter
    ) {
        // The shell survives HUP if its program does. Unlike an ignored signal, a trap is not inherited.
        let line: String? = child.shellLine.map { reloadsOnHangUp ? "trap '[ $? != 129 ] || exit 129' HUP; \($0)" : $0 }
        self.init(
            names: names,
            arguments: CommandArguments.command(shellLine: line),
            deadlines: deadlines,
            signal: settings.signal ?? SignalName(number: SIGTERM),
            maximumHold: maximumHold
        )
        self.reloadsOnHangUp = reloadsOnHangUp
        conflictExitCode = settings.conflictExitCode ?? ExitStatus.conflict
        killsBackground = child.background.killBackground
        if let warning = deadlines.warning(killAfter: settings.killAfter) { reporter.report(.warning(warning)) }
    }
}

extension Supervisor {
    /// Reports the failure of a job, if any, and returns the error that ends this process.
    func exit(with result: JobResult, _ reporter: Reporter) -> any Error {
        if let failure = result.failure { reporter.report(.error(failure)) }
        return deathBySignal ?? ExitCode(result.exitCode)
    }
}
