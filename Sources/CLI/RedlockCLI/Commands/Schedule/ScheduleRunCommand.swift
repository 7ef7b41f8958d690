// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import CrontabDaemon
import Dashboard
import Foundation
import ProcessSupervision
import Redlock
import TaskScheduling

/// `redlock schedule run`: runs a worker for the tasks of a crontab.
struct ScheduleRunCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run",
        abstract: "Run a worker for a crontab.",
        discussion: """
            Run it with the same files on each host; all lines of a file start on one of them. Options go in a #: comment above the task. Without name=, the \
            name comes from Ansible's comment or from the command; the history follows an edit.

              CRON_TZ=Europe/Berlin
              #: name=backup catch-up=6h time-limit=1h
              30 2 * * * /usr/local/bin/backup

            As under cron, commands run through SHELL in HOME, with the variables of the file, and the text after % \
            as input. They also inherit the environment and the output of redlock. MAILTO receives output and failures. If the lock \
            cannot be renewed, a command gets --signal and then KILL before another worker can start it.

            INT, TERM and HUP drain the worker: running commands have --grace to finish, unless a second signal \
            arrives. The exit code is 69 if the ledger has not recorded every result. USR2 reloads the files. \
            A file with an error is skipped at startup (exit code 64 if no task remains and no directory is \
            watched), and keeps its previous tasks at a reload.

            TASK OPTIONS
              name=TEXT           the task name, without spaces
              tz=ZONE             the time zone (default: CRON_TZ, then local)
              catch-up=6h         run the latest missed occurrence up to 6 hours late;
                                  6h,10 runs the last ten; none disables it (default: 1h)
              at-least-once=5     up to 5 attempts after failures and crashes; 5,1m sets
                                  the first backoff (default: one attempt)
              while-running=skip  the overlap policy: skip (default), buffer, buffer,10,
                                  allow,4 or cancel
              time-limit=1h       stop and fail the run after this time
              jitter=30s          a deterministic start delay of up to this time
              lock=NAME           wait for this ordinary lock, and hold it for the run
              on=TAG              run on a worker with this --tag; on=any runs on any
                                  worker, not only the file's home; REDLOCK_ON sets it
                                  for the lines below
              after=TASK          with @manual: run after each success of that task
              alert-after=3       report only the third failure in a row, and the recovery
              revision=3          a higher revision applies immediately; without one, a
                                  change applies when all workers have it

            ENVIRONMENT
              REDLOCK_TASK              the task name
              REDLOCK_SCHEDULED_FOR     the occurrence, such as 2026-12-19T01:30:00Z
              REDLOCK_PREVIOUS_SUCCESS  the last successful occurrence, or empty
              REDLOCK_OCCURRENCE        an idempotency key, shared by all attempts
              REDLOCK_ATTEMPT           the attempt, from 1
              REDLOCK_IS_RECOVERY       1 if the previous attempt lost its worker
              REDLOCK_FENCING_TOKEN     and the other variables of `redlock run`

            EVENTS (--json), besides those of `redlock help events`
              ready              this worker can start tasks
              started, ended     run: see `redlock help schedule`
              omitted            omission: see `redlock help schedule runs`
              incident           incident: see `redlock help schedule failures`
              overdue            run: it was cancelled but has not exited
              definitionDiffers  difference (newerRevision, sameRevision, awaitingOthers,
                                 unusable), reason
              standingAside      obstacle (clock, ledger, locks), reason
              ending             commands, graceMilliseconds
              reloaded           tasks
              reloadFailed       reason
              listening          address

            EXAMPLES
              redlock schedule run crontab.txt --ledger postgresql://db.example.com/jobs
              REDLOCK_LEDGER=postgresql://db.example/x redlock schedule run crontab.txt
              redlock schedule run crontab.txt --name billing --grace 10m
            """
    )

    @OptionGroup var ledger: LedgerOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The unique name of this worker. (default: host:pid)", valueName: "text")
    )
    var worker: String?

    @Option(
        name: .customLong("tag"),
        help: ArgumentHelp("Also run the tasks with on=TAG; repeatable.", valueName: "tag")
    )
    var tags: [String] = []

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "How long commands may continue at shutdown. (default: 5s)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var grace: Duration?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "How long the lock of a task outlives a worker that dies. (default: 10s)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var ttl: Duration?

    @Option(
        name: .customLong("account-life"),
        parsing: .unconditional,
        help: ArgumentHelp(
            "Retention of the run history. (default: 30d)",
            valueName: "duration"
        ),
        transform: DurationArgument.option
    )
    var accountLife: Duration?

    @Flag(
        name: .customLong("log-prefix"),
        inversion: .prefixedNo,
        help: "Put the name of the task before each line that its command prints."
    )
    var logPrefix = true

    @Flag(inversion: .prefixedNo, help: "Store the end of each run's output, for `redlock schedule logs`.")
    var storeOutput: Bool = true

    @Flag(help: "Reload when a file changes.")
    var watch: Bool = false

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "How many commands run at a time. (default: 500, or what ulimit -n allows)",
            valueName: "count"
        )
    )
    var maxConcurrent: Int?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "A shell command to run after each failed, lost or interrupted run, and each incident.",
            discussion:
                "It receives the output as input, and REDLOCK_TASK, REDLOCK_OUTCOME and REDLOCK_REASON. The outcome is "
                + "standingAside if this worker has started nothing for a minute, and recovered after that or alert-after.",
            valueName: "command"
        )
    )
    var onFailure: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "A shell command to run every minute while this worker can start jobs.",
            valueName: "command"
        )
    )
    var heartbeat: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("Serve /health and /metrics on PORT of localhost, or on HOST:PORT.", valueName: "address"),
        transform: ListenerConfiguration.option
    )
    var listen: ListenerConfiguration?

    @OptionGroup var stop: StopOptions
    @OptionGroup var background: BackgroundOption
    @OptionGroup(title: ConnectionOptions.title) var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    @OptionGroup var files: CrontabFiles

    func validate() throws {
        guard (1...100_000).contains(maxConcurrent ?? 1) else {
            throw ValidationError("--max-concurrent must be from 1 to 100000")
        }
    }

    func run() throws {
        // Signal handling must be set up before any thread starts.
        let mailbox = try CommandFleet.startWatchingSignals()
        let reporter = output.reporter(resource: nil)
        let fingerprint: [String] = watch ? files.fingerprint : []
        // Reading from a pipe or terminal can block, so signals have their default action meanwhile. PID 1 is exempt,
        // because the kernel would discard them.
        let signals: [Int32] = getpid() == 1 ? [] : SignalWatcher.terminationSignals + [SIGTTIN, SIGTSTP]
        let crontabs: CrontabSet = SignalWatcher.withDefaultAction(for: signals) {
            files.load(for: .run(previous: nil))
        }
        // A worker that watches a directory keeps running, to report invalid files and load them once corrected.
        if crontabs.commands.isEmpty, !watch || crontabs.rejected.contains(where: { files.paths.contains($0.path) }) {
            try CrontabSet.refuse(crontabs.rejected, printsErrors: !output.json)
        }
        let settings = try settings()
        let client = try settings.makeStandardClient(for: "schedule run", reporter)
        for warning in crontabs.warnings
            + crontabs.rejected.compactMap(\.message).map({ "\($0); none of its tasks runs" })
        { reporter.report(.warning(warning)) }
        let options: WorkerOptions = WorkerOptions(
            ledger: settings.values.store(of: .ledger),
            scheduler: settings.values.scheduler,
            lockTTL: settings.values.ttl(usually: RunTiming.defaultTTL),
            signal: settings.values.signal ?? SignalName(number: SIGTERM),
            killAfter: settings.values.killAfter ?? RunTiming.defaultKillAfter,
            files: files,
            worker: worker ?? RedlockConfiguration().label,
            tags: tags,
            runHistoryRetention: accountLife,
            maximumConcurrentRuns: try ProcessLimits.commandCapacity(wanted: maxConcurrent),
            prefixesLines: logPrefix,
            storesOutput: storeOutput,
            watchesFiles: watch,
            killsBackground: background.killBackground,
            site: listen
        )
        if let warning = options.deadlines().warning(killAfter: settings.values.killAfter) {
            reporter.report(.warning(warning))
        }
        let session = ScheduleSession(
            client,
            options,
            RunNotifier(hook: onFailure, heartbeat: heartbeat, mailbox: mailbox, reporter: reporter)
        )
        let work = Task { mailbox.post(.finished(await session.run(crontabs, fingerprint: fingerprint))) }
        let fleet = CommandFleet(
            mailbox,
            reporter,
            grace: grace ?? .seconds(5),
            killAfter: options.killAfter,
            reload: session.reload,
            drain: { if !session.drain() { work.cancel() } },
            cancel: { work.cancel() }
        )
        throw fleet.run()
    }

    private func settings() throws -> Settings {
        var options = connection.partialSettings.or(ledger.partialSettings).or(stop.partialSettings)
        options.ttl = ttl
        return try Settings.resolveSynchronously(options: options, configurationPath: connection.config)
    }
}
