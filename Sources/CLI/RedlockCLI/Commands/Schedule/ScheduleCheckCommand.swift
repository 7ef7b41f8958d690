// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import CrontabDaemon
import Foundation
import TaskScheduling

/// `redlock schedule check`: finds the mistakes of a crontab before it is deployed.
struct ScheduleCheckCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Validate a crontab, and show when its tasks are due.",
        discussion: """
            Parses FILE as `redlock schedule run` does, without servers or a ledger. Exits with 64 if it has an \
            error. Users, shells and programs that this machine lacks are warnings, and so are unsafe owners and modes.

            With --json prints {"tasks": [{"name", "expression", "timeZone", "meaning", "surprises", \
            "nextMilliseconds", "file", "line", "user", "command"}], "warnings"}.

            EXAMPLES
              redlock schedule check crontab.txt
              redlock schedule check /etc/crontab /etc/cron.d
            """
    )

    @OptionGroup var output: OutputOptions

    @OptionGroup var files: CrontabFiles

    func run() throws {
        let crontabs: CrontabSet = files.load(for: .check)
        try CrontabSet.refuse(crontabs.rejected.filter { $0.rejection?.kind == .invalid }, printsErrors: !output.json)
        let refusals: [String] = crontabs.rejected.compactMap(\.message).map {
            "\($0); a worker here would refuse the file"
        }
        let text = try ScheduleCheckText(crontabs.commands, warnings: crontabs.warnings + refusals, at: Date())
        if !output.json {
            let reporter = output.reporter(resource: nil)
            for warning in text.warnings { reporter.report(.warning(warning)) }
        }
        try StandardOutput.write(text, asJSON: output.json)
    }
}
