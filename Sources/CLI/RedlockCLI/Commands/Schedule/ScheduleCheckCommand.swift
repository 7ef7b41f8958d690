// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import CrontabDaemon
import Foundation
import Redlock
import TaskScheduling

/// `redlock schedule check`: validates a crontab before it is deployed.
struct ScheduleCheckCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Validate a crontab, and show when its tasks are due.",
        discussion: """
            Parses FILE as `redlock schedule run` does, without servers or a ledger. Exits with 64 if it has an \
            error. Users, shells and programs that this machine lacks are warnings, and so are unsafe owners and modes.

            With --json prints {"tasks": [{"name", "expression", "timeZone", "meaning", "surprises", \
            "nextMilliseconds", "file", "line", "user", "command"}], "warnings", "notes"}.

            EXAMPLES
              redlock schedule check crontab.txt
              redlock schedule check /etc/crontab /etc/cron.d
              redlock schedule check crontab.txt --add-names >named.txt
            """
    )

    @OptionGroup var output: OutputOptions

    @Flag(name: .long, help: "Print the file with name= above each unnamed task.")
    var addNames: Bool = false

    @OptionGroup var files: CrontabFiles

    func validate() throws {
        guard !addNames || !output.json else {
            throw ValidationError("--add-names prints a crontab, so it excludes --json")
        }
    }

    func run() throws {
        let crontabs: CrontabSet = files.load(for: .check)
        try CrontabSet.refuse(crontabs.rejected.filter { $0.rejection?.kind == .invalid }, printsErrors: !output.json)
        if addNames {
            guard crontabs.texts.count == 1 else {
                throw UsageError("--add-names prints one file, and \(crontabs.texts.count) were found")
            }
            let text: String = Crontab.addingNames(to: crontabs.texts[0], entries: crontabs.commands.map(\.entry))
            return try StandardOutput.writeResult(text.hasSuffix("\n") ? String(text.dropLast()) : text)
        }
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
