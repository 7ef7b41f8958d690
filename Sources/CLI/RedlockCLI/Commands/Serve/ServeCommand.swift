// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Dashboard
import Foundation
import Redlock

/// `redlock serve`: who holds what, and what is wrong, on one page.
struct ServeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Show servers, locks and all use cases on one web page.",
        discussion: """
            The page follows what happens, until INT or TERM end the command. It shows the nodes, and all that it finds in \
            the stores: those of --store, and those that the environment and the configuration file name for other commands.

            It only reads, unless --allow-actions is given. Then operators can pause a task, retry a saga, reserve a unit and \
            release a lock by force. The page asks again before each action, for a name, a reason and the token in \
            REDLOCK_ACTION_TOKEN. Each action is a line of JSON on standard output before it begins, and one when it has ended.

            Reading needs no password. The page has names of locks, hosts and notes, and no secret.

            PATHS
              /             the page
              /json/PART    servers, locks, elections, schedules, pools, sagas, stock,
                            sessions or stores; /json has the troubles of all
              /json/journal what happened, the newest first
              /metrics      all parts, for Prometheus

            EXAMPLES
              redlock serve
              redlock serve --store postgresql://db.example/shop --store redis://sessions.example
              REDLOCK_ACTION_TOKEN=$(cat token) redlock serve --allow-actions >>actions.log
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup(visibility: .hidden) var profile: ProfileOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var stores: StoresOption
    @OptionGroup var site: SiteOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "How often all is read; a part that takes long is read less often. (default: 2s)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var every: Duration?

    func validate() throws {
        if let every, every < .milliseconds(100) { throw ValidationError("--every is 100ms or more") }
    }

    func run() throws {
        #if Hummingbird
            let options = connection.partialSettings.or(profile.partialSettings)
            let (path, urls, site, interval) = (connection.config, stores.urls, site.value, every ?? .seconds(2))
            let (reporter, printsJSON) = (output.reporter(resource: nil), output.json)
            let token = try self.site.actionToken(environment: ProcessInfo.processInfo.environment)
            try InterruptibleOperation.runUntilInterrupted(endsWithReader: false) {
                let settings = try await Settings.resolve(options: options, configurationPath: path)
                let sources = Sources(
                    client: try settings.makeStandardClient(for: "serve", reporter),
                    stores: WatchedStore.watching(
                        try settings.stores(and: urls),
                        poolConfiguration: settings.poolConfiguration
                    ),
                    lockNodes: settings.lockNodes
                )
                if !site.isLoopback {
                    reporter.report(.warning("all who reach \(site.bind) can read the page: it asks for no password"))
                }
                let overview = Overview(of: sources, every: interval)
                async let _ = overview.follow()
                try await PageServer(overview: overview, site: site, token: token).run { address in
                    let json = JSONLine.object([("event", .string("listening")), ("address", .string(address))])
                    _ = StandardOutput.write(printsJSON ? json.text : "the page is at \(address)")
                }
                return ExitStatus.success
            }
        #else
            throw UsageError("this redlock was built without Hummingbird: build it with that trait")
        #endif
    }
}

/// Where the page is, and what its visitors may do.
struct SiteOptions: ParsableArguments {
    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("Where to listen.", valueName: "address"))
    var bind = "127.0.0.1"

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The port; 0 for any free port.", valueName: "number")
    )
    var port = 7180

    @Option(
        name: .customLong("host-name"),
        parsing: .unconditionalSingleValue,
        help: ArgumentHelp(
            "A name under which a proxy asks for the page; on the loopback, other names than localhost are refused.",
            valueName: "name"
        )
    )
    var hostNames: [String] = []

    @Option(
        name: .customLong("https-certificate"),
        parsing: .unconditional,
        help: ArgumentHelp("Serve over TLS, with the chain in this PEM file.", valueName: "file"),
        completion: .file()
    )
    var certificateFile: String?

    @Option(
        name: .customLong("https-key"),
        parsing: .unconditional,
        help: ArgumentHelp("The PEM file with the key of that certificate.", valueName: "file"),
        completion: .file()
    )
    var keyFile: String?

    @Flag(name: .long, help: "Let operators act who know REDLOCK_ACTION_TOKEN.")
    var allowActions = false

    var value: Site {
        Site(bind: bind, port: port, hostNames: hostNames, certificateFile: certificateFile, keyFile: keyFile)
    }

    func validate() throws {
        guard (0...65_535).contains(port) else { throw ValidationError("--port is a number from 0 to 65535") }
        guard (certificateFile == nil) == (keyFile == nil) else {
            throw ValidationError("--https-certificate and --https-key go together")
        }
        guard !allowActions || value.isLoopback || certificateFile != nil else {
            throw ValidationError("--allow-actions on \(bind) needs --https-certificate: others could read the token")
        }
    }

    /// The token that actions ask for; nil if there are no actions.
    func actionToken(environment: [String: String]) throws(UsageError) -> ActionToken? {
        guard allowActions else { return nil }
        guard let token = ActionToken(environment["REDLOCK_ACTION_TOKEN"] ?? "") else {
            throw UsageError(
                "--allow-actions needs a secret of \(ActionToken.leastLength) characters or more in REDLOCK_ACTION_TOKEN; "
                    + "`openssl rand -hex 12` makes one"
            )
        }
        return token
    }

}
