// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import ProcessSupervision
import Redlock

/// `redlock run`: runs a command while holding a lock.
struct RunCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "run",
        abstract: "Run a command under a lock or semaphore.",
        usage: "redlock run [<options>] <name> ... -- <command> ...\nredlock run [<options>] <name> -c <line>",
        discussion: BriefHelp.isRequested ? briefDiscussion : discussion
    )

    private static let briefDiscussion: String = """
        Waits for the lock, runs the command, renews the lock, releases it, and exits with the command's code. If the \
        lock is lost, all processes of the command are stopped before it expires, and redlock exits with 75.

        `redlock help run` has all options, and the variables that the command gets.

        EXAMPLES
          redlock run nightly-report -- ./report.sh --all
          redlock run -n deploy -- make deploy             # fail at once if held
          redlock run -w 30s deploy -c 'git pull && make'  # wait 30 s at most
        """

    private static let discussion: String = """
        Waits for the lock, runs the command, renews the lock, releases it, and exits with the command's code. \
        Several names are acquired atomically.

        If renewal fails, all processes of the job get --signal and then KILL before the lease expires. `redlock \
        release --force` stops the job in the same way. Data loss on the servers is detected at the next \
        renewal or the release, so the command may overlap the next holder for up to one TTL. All exit with 75. \
        If redlock is suspended (Ctrl-Z), the command is killed before the lease expires.

        The command inherits the terminal, descriptors, limits and ignored signals. HUP, INT, QUIT, TERM, USR1 \
        and USR2 are forwarded to its process group. Its background processes keep the lock until they end; \
        daemons (setsid) do not. redlock cannot stop a process of another user, and warns of it: put sudo \
        before redlock.

        --min-hold keeps a short job from running twice on hosts with clock skew: redlock exits with the \
        command, and the servers keep the lock. It is at most --max-ttl.

        ENVIRONMENT
          REDLOCK_NAME           the lock names, one per line
          REDLOCK_OWNER          the label
          REDLOCK_FENCING_TOKEN  increases with each grant; have your store reject
                                 lower ones. Unset with --compatible and --shared
          REDLOCK_SLOT           with --slots: the slot, from 0
          REDLOCK_DEADLINE_MS    with --max-hold: its end, in Unix milliseconds
          REDLOCK_HELD           all enclosing locks; requesting one again would
                                 deadlock, and exits with 64

        The command's own redlock calls use the same servers and prefix, unless they name others. The passwords and \
        tokens of redlock are removed from the environment; those calls read them from the same --config file.

        EXAMPLES
          redlock run nightly-report -- ./report.sh --all
          redlock run -n deploy -- make deploy             # fail at once if held
          redlock run -w 30s -E 99 deploy -- make deploy  # wait 30 s, else exit 99
          redlock run --max-hold 1h --ttl 30s -k 9s backup -- ./backup   # 1 h at most
          redlock run deploy -c 'git pull && make'         # a line for /bin/sh
          # started by cron on several hosts: once
          redlock run -w 5s --min-hold 30s hourly -- ./job
          # with other readers; writers use -x
          redlock run -s data -- ./report.sh
          redlock run stock orders -- ./book.sh            # both or none
          redlock run --slots 4 gpu -c 'CUDA_VISIBLE_DEVICES=$REDLOCK_SLOT ./train'
          redlock run export -c './export --fence "$REDLOCK_FENCING_TOKEN"'
        """

    @OptionGroup(title: ConnectionOptions.title) var connection: ConnectionOptions
    @OptionGroup(visibility: .detail) var profile: ProfileOptions
    @OptionGroup var grant: GrantOptions
    @OptionGroup var waiting: WaitingOptions
    @OptionGroup var child: ChildOptions
    @OptionGroup var output: OutputOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "How long the lock survives a crash of this process. (default: 10s)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var ttl: Duration?

    @Option(
        name: .customLong("max-hold"),
        parsing: .unconditional,
        help: ArgumentHelp("Stop the command after this time.", valueName: "duration"),
        transform: DurationArgument.option
    )
    var maximumHold: Duration?

    @Option(
        name: .customLong("min-hold"),
        parsing: .unconditional,
        help: ArgumentHelp(
            "Keep the lock at least this long after acquiring it.",
            valueName: "duration",
            visibility: .detail
        ),
        transform: DurationArgument.option
    )
    var minimumHold: Duration?

    enum LossPolicy: String, ExpressibleByArgument, CaseIterable {
        case stop
        case `continue`
    }

    @Option(
        help: ArgumentHelp(
            "What to do if the lock is lost; continue warns, lets the command finish without the lock, and exits with 75.",
            valueName: "action",
            visibility: .detail
        )
    )
    var onLoss: LossPolicy = .stop

    @Argument(
        help: ArgumentHelp(
            "The lock names, then -- and the command.",
            valueName: "name"
        )
    )
    var names: [String] = []

    /// Checks the combination of arguments.
    ///
    /// This is not done in `validate()`, which runs before unknown options are reported and would report `--unknown` in
    /// place of a name as a missing name.
    private func validateUsage() throws(UsageError) {
        guard !names.isEmpty else { throw UsageError("no name; write redlock run NAME -- COMMAND") }
        switch (CommandArguments.command.isEmpty, child.shellLine) {
        case (true, nil): throw UsageError("no command; write redlock run NAME -- COMMAND, or -c 'LINE'")
        case (false, _?): throw UsageError("-c and a command after -- are mutually exclusive")
        case (true, _?) where names.count > 1:
            throw UsageError(
                "-c takes one lock name, not \(names.count); put -- before the command, as in "
                    + "redlock run \(names[0]) -- \(names.dropFirst().joined(separator: " ")) -c LINE, "
                    + "or for several locks NAME NAME -- sh -c LINE"
            )
        default: break
        }
    }

    func run() throws {
        try validateUsage()
        let request: LockRequest = try grant.lockRequest(for: names)
        let reporter: Reporter = output.reporter(resource: request.lock.resource)
        // Signal handling must be set up before any thread starts.
        let mailbox: Mailbox<RunEvent> = try Supervisor.startWatchingSignals()
        let settings: Settings = try Settings.resolveSynchronously(
            options: partialSettings,
            configurationPath: connection.config
        )
        let client: any LockClient = try request.makeClient(settings, reporter)
        let values: PartialSettings = settings.values
        let timing: RunTiming = try RunTiming(values)
        // The supervisor enforces the maximum hold, not the lease, so that a command that cannot be stopped keeps its
        // lock.
        var plan: JobPlan = JobPlan(
            names: names,
            child,
            values,
            timing.deadlines,
            maximumHold: values.maximumHold,
            reporter
        )
        plan.continuesAfterLoss = onLoss == .continue
        var options: LockOptions = request.options(values, ttl: timing.ttl)
        options.minimumHold = values.minimumHold
        // A job that continues after a loss needs no margin in which to stop.
        options.cancellationMargin = plan.continuesAfterLoss ? .zero : timing.deadlines.signalMargin
        options.hasFlexibleMargin = true
        let session: LockSession = LockSession(
            client: client,
            request: request,
            options: options,
            notice: WaitingNotice(reporter),
            mailbox: mailbox
        )
        let task: Task<Void, Never> = Task { await session.run() }
        let supervisor: Supervisor = Supervisor(plan: plan, reporter: reporter, cancelWaiting: task.cancel)
        throw supervisor.exit(with: supervisor.run(mailbox), reporter)
    }

    private var partialSettings: PartialSettings {
        var options = connection.partialSettings.or(profile.partialSettings).or(waiting.partialSettings).or(
            child.partialSettings
        )
        options.ttl = ttl
        options.maximumHold = maximumHold
        options.minimumHold = minimumHold
        options.recordedGrants = grant.record
        return options
    }
}
