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
        abstract: "Run a command under a lock or semaphore.",
        usage: "redlock run [<options>] <name> ... -- <command> ...\nredlock run [<options>] <name> ... -c <line>",
        discussion: """
            Waits for the lock, runs the command, renews the lock, releases it, and exits with the command's code. \
            Several names are acquired atomically.

            If renewal fails, all processes of the job get --signal and then KILL before the lease expires. A \
            forced release or data loss on the servers is detected at the next renewal or the release, so the \
            command may overlap the next holder for up to one TTL. Both exit with 75. If redlock is suspended \
            (Ctrl-Z), the command is killed before the lease expires.

            The command inherits the terminal, descriptors, limits and ignored signals. HUP, INT, QUIT, TERM, USR1 \
            and USR2 are forwarded to its process group. Background processes that outlive it run without the lock. \
            redlock cannot stop a command of another user: put sudo before redlock.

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

            Passwords are removed from the environment.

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
    )

    @OptionGroup(title: ConnectionOptions.title) var connection: ConnectionOptions
    @OptionGroup var profile: ProfileOptions
    @OptionGroup var mode: ModeOptions
    @OptionGroup var waiting: WaitingOptions
    @OptionGroup var child: ChildOptions
    @OptionGroup var background: BackgroundOption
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
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var minimumHold: Duration?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "Record this many holders for `redlock history`; 1 to 32.",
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
            "Use NAME as a semaphore with this many slots.",
            valueName: "count"
        )
    )
    var slots: Int?

    @Flag(name: .long, help: "Acquire in FIFO order among clients that use --fair.")
    var fair = false

    @Flag(name: .long, help: "Wait until restarted servers have left their quarantine; --wait counts from then.")
    var waitQuarantine: Bool = false

    @Argument(
        help: ArgumentHelp(
            "The lock names, then -- and the command.",
            valueName: "name"
        )
    )
    var names: [String] = []

    /// Not `validate()`, which comes before unknown options are reported: `--unknown` in place of a name is no missing name.
    private func requireUsage() throws(UsageError) {
        guard !names.isEmpty else { throw UsageError("no name; write redlock run NAME -- COMMAND") }
        switch (CommandArguments.command.isEmpty, child.shellLine) {
        case (true, nil): throw UsageError("no command; write redlock run NAME -- COMMAND, or -c 'LINE'")
        case (false, _?): throw UsageError("-c and a command after -- are mutually exclusive")
        default: break
        }
        if let priority {
            guard fair else { throw UsageError("--priority requires --fair") }
            guard (-100...100).contains(priority) else {
                throw UsageError("--priority must be between -100 and 100, not \(priority)")
            }
        }
    }

    private func lockWish() throws(UsageError) -> LockWish {
        let wish = try LockWish(names: names, isShared: mode.shared, isFair: fair, slotCount: slots)
        if record != nil, !wish.lock.supportsGrantRecords {
            throw UsageError("--record takes one name, and cannot be combined with --shared or --slots")
        }
        return wish
    }

    func run() throws {
        try requireUsage()
        let wish = try lockWish()
        try LockedRun(
            wish: wish,
            shellLine: child.shellLine,
            options: partialSettings,
            configurationPath: connection.config,
            reporter: output.reporter(resource: wish.lock.resource),
            priority: priority ?? 0,
            waitsForQuarantine: waitQuarantine,
            endsGroup: background.killBackground
        ).run()
    }

    private var partialSettings: PartialSettings {
        var options = connection.partialSettings.or(profile.partialSettings).or(waiting.partialSettings).or(
            child.partialSettings
        )
        options.ttl = ttl
        options.maximumHold = maximumHold
        options.minimumHold = minimumHold
        options.recordedGrants = record
        return options
    }
}
