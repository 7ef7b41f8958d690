// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import FencedStorage
import Foundation
import Redlock
import TaskScheduling

/// The options that select a ledger and a scheduler in it.
struct LedgerOptions: ParsableArguments {
    @Option(
        name: [.customLong("store"), .long],
        parsing: .unconditional,
        help: ArgumentHelp(
            "The ledger: sqlite:PATH for one machine, postgresql://… or redis://… for several.",
            discussion: """
                Default: REDLOCK_LEDGER, then "ledger" in the configuration file, then REDLOCK_STORE. Put a URL with a password there. \
                Redis must be persistent, and not a lock node.
                """,
            valueName: "url"
        )
    )
    var ledger: String?

    @Option(
        name: [.customLong("name"), .customLong("scheduler")],
        parsing: .unconditional,
        help: ArgumentHelp(
            "The scheduler; its workers share their tasks. (default: default)",
            discussion: "Default: REDLOCK_SCHEDULER, then \"scheduler\" in the configuration file.",
            valueName: "name"
        )
    )
    var scheduler: String?

    func validate() throws {
        try StoreURL.requireNoPassword(in: ledger, of: .ledger)
    }

    var partialSettings: PartialSettings { PartialSettings(ledger: ledger, scheduler: scheduler) }
}

extension OpenLedger {
    init(_ settings: Settings) async throws {
        try await self.init(url: settings.values.store(of: .ledger), scheduler: settings.values.scheduler)
    }
}
