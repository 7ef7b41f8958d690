// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import ProcessSupervision
import Redlock
import ResourceAllocation

/// `redlock claim`: one command with units of a pool.
struct ClaimCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "claim",
        abstract: "Run a command with units of a pool: boards, licences, ports, files.",
        usage: "redlock claim [<options>] <request> -- <command> ...\nredlock claim [<options>] <request> -c <line>",
        discussion: """
            Waits until all units that REQUEST asks for are free and clean, runs the command with them, gives them back, and exits \
            as the command did. `redlock pool define` says which units there are. The command has the terminal, the signals and \
            the environment that `redlock run` gives it, and is stopped as there if the locks of its units are lost. What it leaves in \
            the background is ended with it, before the next claim gets the units.

            REQUEST has the kinds of the units, separated by commas: imx8:2,power-meter. Behind a kind stand the number of units, and \
            conditions: imx8:2[ram>=4,rack=a]. A bar stands before what will do as well: power-meter|scope. Quote it for the \
            shell. A claim gets all of it or waits; --same rack wants all units in one rack.

            In the environment of the command, REDLOCK_UNITS has the names of its units, one in each line, in the order of REQUEST. \
            REDLOCK_UNIT_1 is the name of the first; REDLOCK_UNIT_1_KIND is its kind, REDLOCK_UNIT_1_RAM its attribute ram, and \
            REDLOCK_UNIT_1_ADDRESS is where to find it, if there is a gate before it, or it is a file or a port.

            If the command exits with 0, its units go to the next claim. Otherwise they are taken not to be clean, and a cleaner \
            has to see to them first (`redlock pool cleaner`, `redlock pool clean`). With --leaves-clean that is so only if a \
            signal ended the command, or this machine crashed: for commands that tidy up before they fail.

            --name gives the claim a name, such as the number of a job: asked for again after a crash, it has the same place in \
            the line. `redlock pool explain NAME` says why it waits.

            EXAMPLES
              redlock claim imx8 -c './flash.sh "$REDLOCK_UNIT_1"'
              redlock claim -w 30m --name "job-$CI_JOB_ID" 'imx8:2[ram>=4],power-meter' -- ./test.sh
              redlock claim --pool licences matlab -- matlab -batch report
              redlock claim port -c './server --port "${REDLOCK_UNIT_1_ADDRESS##*:}"'
            """
    )

    @OptionGroup var pool: PoolOptions
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup(visibility: .hidden) var profile: ProfileOptions
    @OptionGroup var waiting: WaitingOptions
    @OptionGroup var child: ChildOptions
    @OptionGroup var output: OutputOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "How long the units stay locked if this process dies. (default: 10s)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var ttl: Duration?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("An attribute that all units must have in common.", valueName: "attribute")
    )
    var same: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("What the claim is called, such as the number of a job.", valueName: "name")
    )
    var name: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "Each step counts as much as a minute of waiting; -100 to 100. (default: 0)",
            valueName: "number"
        )
    )
    var priority = 0

    @Flag(name: .long, help: "The command leaves its units clean, also when it fails.")
    var leavesClean = false

    @Argument(help: ArgumentHelp("Which units; then -- and the command.", valueName: "request"))
    var words: [String] = []

    private var commandCount: Int { CommandArguments.countBehindTerminator(of: words) }
    private var requests: [String] { words.dropLast(commandCount) }
    private var command: [String] { words.suffix(commandCount) }

    /// Not `validate()`, which comes before unknown options are reported: the value of such an option looks like a request.
    private func request() throws -> UnitRequest {
        guard let request = requests.first, requests.count == 1 else {
            let (first, others) = (requests.first, requests.dropFirst().joined(separator: " "))
            throw UsageError(
                first.map { first in
                    command.isEmpty && child.shellLine == nil
                        ? "a command stands behind --: write redlock claim \(first) -- \(others)"
                        : "write all units as one request: \(requests.joined(separator: ","))"
                } ?? "no units; write redlock claim REQUEST -- COMMAND"
            )
        }
        switch (command.isEmpty, child.shellLine) {
        case (true, nil): throw UsageError("no command; write redlock claim REQUEST -- COMMAND, or -c 'LINE'")
        case (false, _?): throw UsageError("-c and a command after -- exclude each other")
        default: return try UnitRequest(request, sharing: same)
        }
    }

    func run() throws {
        let request = try request()
        // Before anything that starts a thread.
        let mailbox = try Supervisor.startWatchingSignals()
        let reporter = output.reporter(resource: "\(request)")
        let settings = try settings()
        let timing = try RunTiming(settings.values)
        if let warning = timing.deadlines.warning(killAfter: settings.values.killAfter) {
            reporter.report(.warning(warning))
        }
        let session = ClaimSession(
            client: try settings.makeStandardClient(for: "claim", reporter),
            settings: settings,
            request: request,
            name: name ?? UUID().uuidString.lowercased(),
            label: settings.values.label ?? name.map { "\($0) (\(LockOptions.defaultLabel))" }
                ?? LockOptions.defaultLabel,
            priority: priority,
            leavesClean: leavesClean,
            notice: WaitingNotice(output),
            mailbox: mailbox
        )
        let task = Task { await session.run() }
        let supervisor = Supervisor(
            plan: Supervisor.Plan(
                lock: LockWish(names: ["\(request)"]).lock,
                arguments: CommandArguments.bytes(command: command, shellLine: child.shellLine),
                deadlines: timing.deadlines,
                signal: settings.values.signal ?? SignalName(number: SIGTERM),
                maximumHold: nil,
                conflictExitCode: settings.values.conflictExitCode ?? ExitStatus.conflict,
                nodesAreDefault: settings.nodesAreDefault,
                lossText: "its units are not its own any more",
                endsGroup: true
            ),
            reporter: reporter,
            cancelWaiting: { task.cancel() }
        )
        switch supervisor.run(mailbox) {
        case .ended(let code): throw supervisor.deathBySignal ?? ExitCode(code)
        case .stoppedForLoss(let failure, _): throw failure
        }
    }

    private func settings() throws -> Settings {
        var options = pool.partialSettings.or(connection.partialSettings).or(profile.partialSettings)
            .or(waiting.partialSettings).or(child.partialSettings)
        options.ttl = ttl
        return try Settings.resolved(options: options, configurationPath: connection.config)
    }
}
