// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import FencedStorage
import Redlock

/// `redlock store purge`: deletes old tokens, barrier records and stock movements.
struct StorePurgeCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "purge",
        abstract: "Delete old fencing tokens, barrier records and stock movements.",
        discussion: """
            All other data expires by itself. Older tokens and sagas are refused from then on, and the movements of a level are \
            replaced by their sum. Tokens are kept for at least 15 days. Without --store, it purges all configured stores.

            It exits with 1, after purging the rest, if a lock's holder or an open saga still needs the data. For that it asks the \
            lock servers, and the saga logs in the purged and the configured stores.

            With --json prints {"purged": [{"store", "data": "tokens" | "barrier" | "movements", "deleted", "refusal"}]}.

            EXAMPLES
              redlock store purge --older-than 90d
            """
    )

    @OptionGroup var common: StoreMaintenanceOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The age from which data is deleted.", valueName: "time"),
        transform: DurationArgument.option
    )
    var olderThan: Duration

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The prefix of a Redis guard's keys.", valueName: "text")
    )
    var tokenPrefix: String = RedisGuard.Configuration().tokenPrefix

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The prefix of a Redis barrier's keys.", valueName: "text")
    )
    var barrierPrefix: String = "saga-barrier:"

    func validate() throws {
        // A number without a unit is seconds, which would delete nearly all history.
        guard olderThan >= .seconds(86_400) else {
            throw ValidationError("--older-than must be at least 1d, as in 90d")
        }
    }

    func run() throws {
        try common.run("store purge") { settings, stores, client in
            let purge: StorePurge = StorePurge(
                olderThan: olderThan,
                tokenPrefix: tokenPrefix,
                barrierPrefix: barrierPrefix,
                client: client
            )
            let entries: [StorePurge.Entry] = try await ProgressLine(common.output).during("purging") {
                try await purge.run(on: stores, consulting: settings.stores(and: []))
            }
            let lines: [String] = entries.map { entry in
                Reporter.sanitized(
                    "\(entry.store): \(entry.data): "
                        + (entry.refusal.map { "not purged: \($0)" } ?? "deleted \(entry.deletedCount)")
                )
            }
            let json: [JSONObject] = entries.map {
                ["store": $0.store, "data": $0.data, "deleted": $0.deletedCount, "refusal": $0.refusal]
            }
            try StandardOutput.write(
                Message(
                    lines: lines.isEmpty ? ["there is nothing to purge"] : lines,
                    json: JSONObject(["purged": json])
                ),
                asJSON: common.output.json
            )
            guard let refused = entries.first(where: { $0.refusal != nil }) else { return }
            throw CommandFailure(
                exitCode: ExitStatus.conflict,
                code: "purgeRefused",
                "\(refused.data) in \(refused.store) may still be needed: \(refused.refusal ?? "")"
            )
        }
    }
}
