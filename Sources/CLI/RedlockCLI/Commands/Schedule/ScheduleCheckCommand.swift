// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import TaskScheduling

/// `redlock schedule check`: finds the mistakes of a crontab before it is deployed.
struct ScheduleCheckCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Find the mistakes of a crontab, and say when its tasks are due.",
        discussion: """
            Reads FILE as `redlock schedule run` does, and runs nothing. It needs neither servers nor a ledger, so it can be a \
            step before a deploy: the exit code is 64 if the file has a mistake. Whether the commands exist is not looked at.

            With --json prints {"tasks": [{"name", "expression", "timeZone", "meaning", "surprises", "nextMilliseconds"}], \
            "warnings"}.

            EXAMPLES
              redlock schedule check crontab.txt
            """
    )

    @OptionGroup var output: OutputOptions

    @Argument(help: ArgumentHelp("The crontab.", valueName: "file"), completion: .file())
    var file: String

    func run() throws {
        let crontab = try CrontabFile(path: file).read(usesJSON: output.json)
        let text = try ScheduleCheckText(crontab, at: Date())
        if !output.json {
            let reporter = output.reporter(resource: nil)
            for warning in crontab.warnings { reporter.report(.warning("\(file): \(warning)")) }
        }
        try StandardOutput.writeResult(output.json ? text.json.text : text.lines.joined(separator: "\n"))
    }
}
