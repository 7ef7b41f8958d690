// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Redlock

/// `redlock store after-restore`: makes a restored store safe to use.
struct StoreAfterRestoreCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "after-restore",
        abstract: "Put a restored store into use.",
        discussion: """
            Run it before the clients start. It skips the scheduled runs since the backup, marks the units of all pools unclean, and \
            signs all users out. It needs --store if several stores are configured.

            With --json prints {"modules": [{"store", "module", "count", "summary"}]}.

            EXAMPLES
              redlock store after-restore --store postgresql://db.example/shop
            """
    )

    @OptionGroup var common: StoreMaintenanceOptions

    func run() throws {
        try common.run("store after-restore") { settings, stores, client in
            guard stores.count == 1 || !common.stores.urls.isEmpty else {
                throw UsageError(
                    "several stores are configured: name the restored one with --store, or set only its variable"
                )
            }
            let recovery: StoreRecovery = StoreRecovery(client: client, poolConfiguration: settings.poolConfiguration)
            var entries: [StoreRecovery.Entry] = []
            for url in stores {
                let done: [StoreRecovery.Entry] = try await recovery.run(on: url)
                guard !done.isEmpty else {
                    throw CommandFailure(
                        exitCode: ExitStatus.conflict,
                        code: "noStore",
                        "\(url) has no data of any module: check its URL"
                    )
                }
                entries += done
            }
            let json: [JSONObject] = entries.map {
                ["store": $0.store, "module": $0.module.rawValue, "count": $0.count, "summary": $0.summary]
            }
            let lines: [String] = entries.map {
                Reporter.sanitized("\($0.store): \($0.module.rawValue): \($0.summary)")
            }
            try StandardOutput.write(
                Message(lines: lines, json: JSONObject(["modules": json])),
                asJSON: common.output.json
            )
        }
    }
}
