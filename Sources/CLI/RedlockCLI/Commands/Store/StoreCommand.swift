// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Redlock

struct StoreCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "store",
        abstract: "Migrate, purge and recover stores.",
        subcommands: [Migrate.self, StorePurgeCommand.self, StoreAfterRestoreCommand.self]
    )

    struct Migrate: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Create or upgrade the tables of modules.",
            discussion: """
                Run it as the owner of the tables; services then need no CREATE privilege. Without --store, each module is \
                migrated in its configured store. With --store and no module, those that the database has are upgraded, and a \
                database without any gets all.

                With --json prints {"stores": [{"store", "modules", "pending", "sql"}]}; sql is null if nothing was pending.

                EXIT CODES
                  0   the tables are current, or the SQL was printed
                  1   --check found pending migrations
                  64  usage error
                  69  the store is unavailable, or a live client is in the way

                EXAMPLES
                  redlock store migrate stock sagas --store postgresql://dba@db/shop
                  redlock store migrate stock --print > upgrade.sql
                  redlock store migrate --check
                """
        )

        @Argument(help: ArgumentHelp("One of \(names).", valueName: "module"), transform: module)
        var modules: [StoreContents] = []

        @Flag(name: .customLong("print"), help: "Print the pending SQL, and change nothing.")
        var printsSQL: Bool = false

        @Flag(help: "Fail if a migration is pending, and change nothing.")
        var check: Bool = false

        @OptionGroup var stores: StoresOption
        @OptionGroup var command: ConfiguredCommandOptions

        private static var names: String { StoreContents.allCases.map(\.rawValue).joined(separator: ", ") }

        private static func module(_ name: String) throws -> StoreContents {
            guard let module = StoreContents(rawValue: name) else { throw ValidationError("the modules are \(names)") }
            return module
        }

        func run() throws {
            let modules: [StoreContents] = StoreContents.allCases.filter(modules.contains)
            let urls: [String] = stores.urls
            let printsSQL: Bool = printsSQL
            let check: Bool = check
            let printsJSON: Bool = command.output.json
            try command.run(with: PartialSettings()) { settings in
                var migrations: [StoreMigration] = []
                for (url, modules) in try urls.isEmpty ? settings.stores(of: modules) : urls.map({ ($0, modules) }) {
                    migrations.append(try await StoreMigration(of: modules, in: StoreURL(url)))
                }
                if printsSQL, !printsJSON, migrations.count(where: \.isPending) > 1 {
                    throw UsageError("--print writes the script of one database: name its modules, or pass --store")
                }
                if !printsSQL, !check {
                    try await ProgressLine(command.output).during("migrating the tables") {
                        for index in migrations.indices { try await migrations[index].apply() }
                    }
                }
                try StandardOutput.writeResult(
                    printsJSON
                        ? JSONObject(["stores": migrations.map(\.json)]).jsonText
                        : migrations.map { printsSQL ? $0.script ?? "-- \($0.summary)" : $0.summary }.joined(
                            separator: "\n"
                        )
                )
                guard check, migrations.contains(where: \.isPending) else { return ExitStatus.success }
                throw CommandFailure(
                    exitCode: ExitStatus.conflict,
                    code: "migrationPending",
                    "migrations are pending: run `redlock store migrate`"
                )
            }
        }
    }
}

extension Settings {
    /// Returns the configured stores of the given modules, or of all modules if the list is empty.
    fileprivate func stores(of modules: [StoreContents]) throws -> [(String, [StoreContents])] {
        for module in modules { _ = try StoreURL(required: values.store(of: module), of: module) }
        let chosen: [StoreContents] = modules.isEmpty ? StoreContents.allCases : modules
        let urls: Set<String> = Set(chosen.compactMap(values.store(of:)))
        guard !urls.isEmpty else { throw UsageError.noStore }
        return urls.sorted().map { url in
            // As with --store, a store for all modules gets no tables that it does not use.
            (url, modules.isEmpty && url == values.store ? [] : chosen.filter { values.store(of: $0) == url })
        }
    }
}
