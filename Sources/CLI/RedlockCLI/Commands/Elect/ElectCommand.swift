// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Dashboard
import Foundation
import LeaderElection
import ProcessSupervision
import Redlock

/// `redlock elect`: runs a command on the elected leader, or inspects an election.
struct ElectCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "elect",
        abstract: "Run a command on the elected leader.",
        usage: """
            redlock elect [<options>] <name> -- <command> ...
            redlock elect [<options>] <name> -c <line>
            redlock elect [<options>] <name> --listen <address>
            redlock elect --observe <name>
            redlock elect --history <name>
            redlock elect --handover <identity> <name>
            """,
        discussion: """
            Campaigns in the election NAME, and runs the command while this candidate leads. If the command exits, \
            redlock resigns and exits with the same code. If the term is lost or handed over, all processes of the job \
            get --signal and then KILL before another candidate can lead, and redlock campaigns again. In a handover, \
            the command has all of --kill-after to exit. HUP is forwarded to the command, and ignored by a standby.

            The command runs as under `redlock run`. REDLOCK_FENCING_TOKEN is the term number. The command is \
            stopped after two thirds of --ttl without a renewal; give all candidates the same --ttl. A higher \
            --priority does not preempt the leader.

            --listen answers every HTTP request with 200 while this candidate leads, and otherwise with 503. With it, the \
            command is optional, so redlock can run beside a service.

            --check runs before each campaign, and every 2 s (2/15 of --ttl) on standbys and on the leader. If it fails or \
            takes longer than that, the candidate does not lead, or resigns. On the leader, it gets REDLOCK_LEADING_SECONDS, \
            so it can wait for a command that is still starting.

            --handover exits with 0 once the named candidate leads, and with 1 if it is not a candidate or does not \
            lead within --wait.

            With --json, --observe prints objects with "event" (led, vacant or unknown), "timeMilliseconds" and \
            "resource", and, about the leader, "leader", "metadata", "term" and "sinceMilliseconds". --history \
            prints {"name", "leader", "candidates": [{"identity", "metadata", "priority", "host", "process", \
            "sinceMilliseconds"}], "terms": [{"term", "leader", "metadata", "host", "process", "beganMilliseconds", \
            "endedMilliseconds", "ending"}]}.

            EXAMPLES
              redlock elect scheduler -- ./scheduler
              redlock elect --identity web-1 --priority 10 mailer -- ./send-mail
              redlock elect api --listen :8081 --check 'curl -fsm 1 localhost:8080/health'
              redlock elect --observe scheduler
              redlock elect --handover web-2 mailer      # before web-1 is taken down
              redlock elect --history mailer             # who led last night?
            """
    )

    @OptionGroup(title: ConnectionOptions.title) var connection: ConnectionOptions
    @OptionGroup(visibility: .hidden) var profile: ProfileOptions
    @OptionGroup var child: ChildOptions
    @OptionGroup var output: OutputOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "Lease duration: the failover time after a leader crashes. (default: 15s)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var ttl: Duration?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The name of this candidate. (default: user@host:pid)", valueName: "text")
    )
    var identity: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("Data for observers, such as an address; at most 220 bytes.", valueName: "text")
    )
    var metadata: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The waiting candidate with the highest priority leads next; -100 to 100.",
            valueName: "number"
        )
    )
    var priority = 0

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("Tell probes who leads, on PORT of localhost, or on HOST:PORT.", valueName: "address"),
        transform: ListenerConfiguration.option
    )
    var listen: ListenerConfiguration?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("A line for /bin/sh; this candidate may lead only while it succeeds.", valueName: "line")
    )
    var check: String?

    @Flag(name: .long, help: "Print each change of leader, until interrupted.")
    var observe = false

    @Flag(name: .long, help: "List the candidates and the last 32 terms.")
    var history = false

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("Transfer the leadership to this candidate.", valueName: "identity")
    )
    var handover: String?

    @Option(
        name: .shortAndLong,
        parsing: .unconditional,
        help: ArgumentHelp(
            "With --handover: how long to wait for the new leader. (default: 15s)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var wait: Duration?

    @Argument(help: ArgumentHelp("The election name, then -- and the command.", valueName: "name"))
    var names: [String] = []

    private var name: String { names[0] }

    /// Checks the combination of arguments.
    ///
    /// This is not done in `validate()`, which runs before unknown options are reported and would mistake the value of
    /// such an option for an election name.
    private func validateUsage() throws(UsageError) {
        guard names.count == 1 else {
            let found = names.isEmpty ? "" : ", and these are \(names.count): \(names.joined(separator: ", "))"
            throw UsageError("an election has one name\(found); write redlock elect NAME -- COMMAND")
        }
        guard wait == nil || handover != nil else { throw UsageError("--wait requires --handover") }
        let modeCount = [observe, history, handover != nil].count { $0 }
        let commandCount = [!CommandArguments.command.isEmpty, child.shellLine != nil].count { $0 }
        guard modeCount == 0 || listen == nil && check == nil else {
            throw UsageError("--listen and --check belong to a candidate, not to --observe, --history or --handover")
        }
        switch (modeCount, commandCount) {
        case (0, 0) where listen != nil: break
        case (1, 0), (0, 1): break
        case (0, 0): throw UsageError("no command; write redlock elect NAME -- COMMAND, or -c 'LINE'")
        case (0, 2): throw UsageError("-c and a command after -- are mutually exclusive")
        case (1, _): throw UsageError("--observe, --history and --handover run no command")
        default: throw UsageError("--observe, --history and --handover are mutually exclusive")
        }
    }

    func run() throws {
        try validateUsage()
        if let handover { return try handOver(to: handover) }
        if observe { return try printLeaderChanges() }
        if history { return try printHistory() }
        let reporter: Reporter = output.reporter(resource: name)
        let probe: LeaderProbe = LeaderProbe(check: check, reporter)
        if CommandArguments.command.isEmpty, child.shellLine == nil { try campaignWithoutCommand(probe, reporter) }
        try campaign(probe, reporter)
    }

    // MARK: Leading

    private func startListening(for probe: LeaderProbe, _ reporter: Reporter) async throws {
        guard let address = try await listen?.serveProbes(problems: { probe.problems }) else { return }
        if reporter.verbosity == .verbose || listen?.hasAnyPort == true {
            reporter.report(.warning("listening on \(address)"))
        }
    }

    /// Leads for a service that runs elsewhere, and only tells the probes.
    private func campaignWithoutCommand(_ probe: LeaderProbe, _ reporter: Reporter) throws -> Never {
        try InterruptibleOperation.run {
            let settings: Settings = try await Settings.resolve(
                options: partialSettings,
                configurationPath: connection.config
            )
            try await JobConnection.export(settings, environment: ProcessInfo.processInfo.environment)
            let client: RedlockClient = try settings.makeStandardClient(for: "elect", reporter)
            let elector: LeaderElector = try elector(client, settings, probe)
            try await settings.runAndShutDown(client) {
                try await startListening(for: probe, reporter)
                async let _ = Self.reportEvents(elector.events.subscribe(), reporter)
                do {
                    try await elector.run { term in
                        await probe.lead(term) { while (try? await Task.sleep(for: .seconds(3_600))) != nil {} }
                    }
                } catch is CancellationError {}
            }
            return ExitStatus.success
        }
    }

    private static func reportEvents(_ events: AsyncStream<ElectionEvent>, _ reporter: Reporter) async {
        for await event in events {
            switch event {
            case .leading(let term):
                let lease: Lease<Fenced> = term.lease
                reporter.report(
                    .acquired(
                        owner: lease.ownerLabel,
                        fencingToken: term.number,
                        slot: nil,
                        waited: .zero,
                        validity: lease.remaining
                    )
                )
            case .ended(_, let reason): reporter.report(.warning("the term ended: \(reason)"))
            case .outOfTouch(let reason): reporter.report(.warning("\(reason); retrying"))
            default: break
            }
        }
    }

    private func campaign(_ probe: LeaderProbe, _ reporter: Reporter) throws {
        // Signal handling must be set up before any thread starts.
        let mailbox = try Supervisor.startWatchingSignals()
        let settings = try settings()
        let client = try settings.makeStandardClient(for: "elect", reporter)
        let elector = try elector(client, settings, probe)
        if listen != nil { try waitForResult { try await startListening(for: probe, reporter) } }
        let session = ElectionSession(
            client: client,
            elector: elector,
            probe: probe,
            notice: WaitingNotice(reporter),
            mailbox: mailbox
        )
        let task = Task { await session.run() }
        let deadlines = LossDeadlines(
            ttl: elector.configuration.leaseDuration,
            killAfter: settings.values.killAfter ?? RunTiming.defaultKillAfter
        )
        var plan: JobPlan = JobPlan(names: [name], child, settings.values, deadlines, reloadsOnHangUp: true, reporter)
        plan.lossText = "the term ended"
        plan.conflictExitCode = ExitStatus.conflict
        while true {
            let supervisor: Supervisor = Supervisor(plan: plan, reporter: reporter, cancelWaiting: task.cancel)
            let result: JobResult = supervisor.run(mailbox)
            guard supervisor.record.stopReason != nil, let failure = result.failure else {
                throw supervisor.exit(with: result, reporter)
            }
            // The command must not restart after a termination signal.
            guard supervisor.terminationSignal == nil, !session.isFinished else {
                reporter.report(.error(failure))
                throw ExitCode(supervisor.terminationSignal.map(ExitStatus.killed(by:)) ?? failure.exitCode)
            }
            reporter.report(.warning("\(failure.description); campaigning again"))
        }
    }

    private var partialSettings: PartialSettings {
        var options = connection.partialSettings.or(profile.partialSettings).or(child.partialSettings)
        options.ttl = ttl
        return options
    }

    private func settings() throws -> Settings {
        try Settings.resolveSynchronously(options: partialSettings, configurationPath: connection.config)
    }

    private func elector(_ client: RedlockClient, _ settings: Settings, _ probe: LeaderProbe? = nil) throws
        -> LeaderElector
    {
        do {
            return try LeaderElector(
                client,
                name: name,
                identity: identity ?? LockOptions.defaultLabel,
                metadata: metadata,
                priority: priority,
                configuration: ElectionConfiguration(leaseDuration: settings.values.ttl(usually: .seconds(15))),
                isEligible: probe?.eligibility
            )
        } catch {
            throw CommandFailure(error)
        }
    }

    // MARK: Inspection and hand-over

    private func printLeaderChanges() throws {
        let settings = try settings()
        let name = name
        let printsJSON = output.json
        let client = try settings.makeStandardClient(for: "elect", output.reporter(resource: name))
        let elector = try elector(client, settings)
        try InterruptibleOperation.runUntilInterrupted {
            for await leadership in elector.observe() {
                let text = LeadershipText(leadership, of: name, time: Date(), style: .standardOutput)
                guard try StandardOutput.writeLine(text.text(asJSON: printsJSON)) else { break }
            }
            return ExitStatus.success
        }
    }

    private func printHistory() throws {
        let settings = try settings()
        let name = name
        let printsJSON = output.json
        let client = try settings.makeStandardClient(for: "elect", output.reporter(resource: name))
        let elector = try elector(client, settings)
        try InterruptibleOperation.run {
            let text = try await settings.runAndShutDown(client) {
                ElectionText(
                    name: name,
                    leader: try await elector.currentLeader(),
                    candidates: try await elector.candidates(),
                    terms: try await elector.history()
                )
            }
            try StandardOutput.write(text, asJSON: printsJSON)
            return ExitStatus.success
        }
    }

    private func handOver(to successor: String) throws {
        let settings = try settings()
        let name = name
        let timeout = wait ?? .seconds(15)
        let client = try settings.makeStandardClient(for: "elect", output.reporter(resource: name))
        let elector = try elector(client, settings)
        try InterruptibleOperation.run {
            try await settings.runAndShutDown(client) { try await elector.handOver(to: successor, within: timeout) }
            return ExitStatus.success
        }
    }
}

extension ElectionConfiguration {
    /// Creates the default configuration, with its timings scaled to the lease duration.
    init(leaseDuration: Duration) {
        self.init()
        self.leaseDuration = leaseDuration
        renewDeadline = leaseDuration * 2 / 3
        retryPeriod = leaseDuration * 2 / 15
        hasFlexibleMargin = true
    }
}
