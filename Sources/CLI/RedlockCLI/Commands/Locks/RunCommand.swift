// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import ProcessSupervision
import Redlock

/// `redlock run`: one command while a lock is held.
struct RunCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "run",
        abstract: "Run a command while holding a lock, or several.",
        usage: "redlock run [<options>] <name> ... -- <command> ...\nredlock run [<options>] <name> ... -c <line>",
        discussion: """
            Waits for the lock NAME, or for all of several, runs the command, renews the lock until the command has \
            ended, releases it, and exits as the command did. If the lock cannot be renewed, the command and all of its \
            process group get --signal, and then KILL before another client can hold the lock. If the lock was taken \
            away (`redlock release --force`), or the servers lost it, redlock finds out at its next renewal or at the release: the \
            command may run beside the next holder for up to one TTL. In each case the exit code is 75.

            The command finds what it would find without redlock: the terminal, standard input, every open descriptor, \
            the signals that are ignored, the limits. HUP, INT, QUIT, TERM, USR1 and USR2 sent to redlock reach its \
            whole process group. In its environment are REDLOCK_NAME, REDLOCK_OWNER, REDLOCK_FENCING_TOKEN (not with \
            --compatible and --shared), with --slots REDLOCK_SLOT, from 0, and with --max-hold REDLOCK_DEADLINE_MS: \
            the Unix time in milliseconds by which the hold ends. Of several names, REDLOCK_NAME has one in each line, \
            and the fencing token is that of each; each slot has tokens of its own. The fencing token is a number that \
            grows with every grant of NAME: a store that keeps the highest it saw, and refuses a lower one, is safe \
            from a command that wrote too late. Passwords are removed from the environment. REDLOCK_HELD has the names \
            of all locks that the command runs under: a redlock inside it that asks for one of them would wait for \
            itself, so it says so and exits with 64. Processes that the command leaves behind when it ends by itself \
            go on, without the lock.

            redlock cannot signal, and so cannot stop, a command that runs as another user: put sudo before redlock, \
            not behind it. When the lock is lost, redlock says that it cannot stop the command, and waits until the \
            command ends; at the end of --max-hold it keeps the lock until then.

            With --min-hold the lock stays for at least that time, so that a short command does not run twice on hosts \
            whose clocks differ. If the command ends earlier, by itself or by a signal, whatever its exit code, \
            redlock exits and the servers keep the lock for the rest. Not if the command could not be started, or the \
            lock was lost. The time is at most --max-ttl; `redlock release --force` ends it. If no quorum of servers \
            confirms that the lock is released, or stays, redlock warns and lists what each server said; the exit code \
            is that of the command.

            If redlock itself is stopped (STOP, Ctrl-Z), the command is killed before the lock ends.

            If it has to wait, it names once the holder of the lock, or the nodes that have no vote yet: after 200 ms \
            on a terminal, else after 5 seconds. With -v it also says when the lock is acquired and released; with -q \
            it prints only errors.

            EXAMPLES
              redlock run nightly-report -- ./report.sh --all
              redlock run -n deploy -- make deploy             # fail at once if held
              redlock run -w 30s -E 99 deploy -- make deploy  # wait 30 s, else exit 99
              redlock run --max-hold 1h --ttl 30s -k 9s backup -- ./backup   # 1 h at most
              redlock run deploy -c 'git pull && make'         # a line for /bin/sh
              redlock run -w 5s --min-hold 30s hourly -- ./job # started by cron on several hosts: once
              redlock run -s data -- ./report.sh               # with other readers; writers use -x
              redlock run stock orders -- ./book.sh            # both or none
              redlock run --slots 4 gpu -c 'CUDA_VISIBLE_DEVICES=$REDLOCK_SLOT ./train'
              redlock run export -c './export --fence "$REDLOCK_FENCING_TOKEN"'
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var profile: ProfileOptions
    @OptionGroup var mode: ModeOptions
    @OptionGroup var waiting: WaitingOptions
    @OptionGroup var child: ChildOptions
    @OptionGroup var output: OutputOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "How long the lock outlives this process if it dies. (default: 10s)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var ttl: Duration?

    @Option(
        name: .customLong("max-hold"),
        parsing: .unconditional,
        help: ArgumentHelp("End the command after this time at the latest.", valueName: "duration"),
        transform: DurationArgument.option
    )
    var maximumHold: Duration?

    @Option(
        name: .customLong("min-hold"),
        parsing: .unconditional,
        help: ArgumentHelp(
            "Keep the lock for this time at least, counted from when it was acquired, however soon the command ends.",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var minimumHold: Duration?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "Have the servers keep a record of the last so many holders, for `redlock history`; 1 to 32.",
            valueName: "count"
        ),
        transform: recordOption
    )
    var record: Int?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "With --fair: the waiting client with the highest priority gets the lock first; -100 to 100. (default: 0)",
            valueName: "number"
        )
    )
    var priority: Int?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "Hold one of so many slots of NAME, so that no more such commands run at a time.",
            valueName: "count"
        )
    )
    var slots: Int?

    @Flag(name: .long, help: "Get the lock in the order of the requests, among all clients that use --fair.")
    var fair = false

    @Flag(name: .long, help: "Wait until restarted servers have left their quarantine; --wait counts from then.")
    var waitQuarantine: Bool = false

    @Argument(
        help: ArgumentHelp(
            "What to lock, several together or not at all; then -- and the command.",
            valueName: "name"
        )
    )
    var words: [String] = []

    /// The parser takes no more arguments behind names of which there may be many.
    private var commandCount: Int { CommandArguments.countBehindTerminator(of: words) }

    var names: [String] { words.dropLast(commandCount) }
    private var command: [String] { words.suffix(commandCount) }

    /// Not `validate()`, which comes before unknown options are reported: `--unknown` in place of a name is no missing name.
    private func requireUsage() throws(UsageError) {
        guard !names.isEmpty else { throw UsageError("no name; write redlock run NAME -- COMMAND") }
        switch (command.isEmpty, child.shellLine) {
        case (true, nil): throw UsageError("no command; write redlock run NAME -- COMMAND, or -c 'LINE'")
        case (false, _?): throw UsageError("-c and a command after -- exclude each other")
        default: break
        }
        if let priority {
            guard fair else { throw UsageError("--priority goes with --fair, which has the lock in an order") }
            guard (-100...100).contains(priority) else {
                throw UsageError("--priority lies between -100 and 100, and is \(priority)")
            }
        }
    }

    private func lockWish() throws(UsageError) -> LockWish {
        let wish = try LockWish(names: names, isShared: mode.shared, isFair: fair, slotCount: slots)
        if record != nil, !wish.lock.supportsGrantRecords {
            throw UsageError("--record goes with one name, and not with --shared or --slots")
        }
        return wish
    }

    func run() throws {
        try requireUsage()
        let wish = try lockWish()
        // Before anything that starts a thread.
        let mailbox = try Supervisor.startWatchingSignals()
        let reporter = output.reporter(resource: wish.lock.resource)
        let settings = try settings()
        try wish.requireProfile(settings)
        try requireProfileForRecord(settings)
        let shell: ShellAsLockName? = ShellAsLockName(names: names, hasShellLine: child.shellLine != nil)
        if let shell { reporter.report(.warning(shell.explanation)) }
        let client = try settings.makeClient(reporter)
        let timing = try RunTiming(settings.values)
        if let warning = timing.deadlines.warning(killAfter: settings.values.killAfter) {
            reporter.report(.warning(warning))
        }
        let session = LockSession(
            client: client,
            wish: wish,
            options: timing.lockOptions(settings.values, wish, priority: priority ?? 0),
            waitsForQuarantine: waitQuarantine,
            notice: WaitingNotice(output),
            shell: shell,
            mailbox: mailbox
        )
        let task = Task { await session.run() }
        let supervisor = Supervisor(
            plan: Supervisor.Plan(
                lock: wish.lock,
                arguments: CommandArguments.bytes(command: command, shellLine: child.shellLine),
                deadlines: timing.deadlines,
                signal: settings.values.signal ?? SignalName(number: SIGTERM),
                maximumHold: settings.values.maximumHold,
                conflictExitCode: settings.values.conflictExitCode ?? ExitStatus.conflict,
                nodesAreDefault: settings.nodesAreDefault
            ),
            reporter: reporter,
            cancelWaiting: { task.cancel() }
        )
        switch supervisor.run(mailbox) {
        case .ended(let code): throw supervisor.deathBySignal ?? ExitCode(code)
        case .stoppedForLoss(let failure, _): throw failure
        }
    }

    /// - Throws: `UsageError` if a record was asked for that the compatible profile does not have.
    private func requireProfileForRecord(_ settings: Settings) throws {
        guard record != nil, settings.values.isCompatible == true else { return }
        throw UsageError("--record and --compatible exclude each other: that profile keeps no records")
    }

    private func settings() throws -> Settings {
        var options = connection.partialSettings.or(profile.partialSettings).or(waiting.partialSettings).or(
            child.partialSettings
        )
        options.ttl = ttl
        options.maximumHold = maximumHold
        options.minimumHold = minimumHold
        options.recordedGrants = record
        return try Settings.resolved(options: options, configurationPath: connection.config)
    }
}
