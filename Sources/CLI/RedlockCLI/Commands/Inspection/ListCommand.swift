// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Redlock

/// `redlock list`: all locks that are held.
struct ListCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List the locks that are held.",
        discussion: """
            One line for each lock that a quorum of nodes shows as held: its name, its holder, where and since when it \
            is held, how long it lasts unless it is renewed, the note of the holder, the highest fencing token that is \
            reserved, and how many clients wait. Prints nothing if no lock is held. PATTERN chooses names: * stands \
            for any characters, ? for one, [ab] for one of several.

            The servers are read step by step and serve other clients in between; this needs the right +scan. So the \
            list does not show one single moment. Start times are by the clock of the holder. Exit code 69 says that \
            too few nodes could be read.

            With --json prints {"locks": [{"name", "slot", "owner", "host", "process", "sinceMilliseconds" (Unix time), "note", \
            "keptUntilMilliseconds", "remainingMilliseconds", "sharers", "lastFencingToken", "waitingClients", "notALock", "quorumReachable"}]}, with null for what no node tells.

            If servers have other data in place of a lock, its name is listed as "not a lock"; if too few servers let \
            this user read it, as "cannot be read".

            EXAMPLES
              redlock list
              redlock list 'reports/*'
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup(visibility: .hidden) var profile: ProfileOptions
    @OptionGroup var output: OutputOptions

    @Argument(help: ArgumentHelp("Which names; all without it.", valueName: "pattern"))
    var pattern = "*"

    func run() throws {
        let options = connection.partialSettings.or(profile.partialSettings)
        let (path, pattern, printsJSON) = (connection.config, pattern, output.json)
        let reporter = output.reporter(resource: pattern)
        try InterruptibleOperation.run {
            let settings = try await Settings.resolve(options: options, configurationPath: path)
            let client = try settings.makeStandardClient(for: "list", reporter)
            let locks = try await settings.calling { try await client.locks(matching: pattern) }
            let text = ListText(locks)
            if printsJSON {
                try StandardOutput.writeResult(text.json.text)
            } else if !locks.isEmpty {
                try StandardOutput.writeResult(text.lines.joined(separator: "\n"))
            }
            return ExitStatus.success
        }
    }
}
