// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import ProcessSupervision
import Redlock
import TaskScheduling

/// `redlock schedule run`: a worker that runs the tasks of a crontab.
struct ScheduleRunCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run",
        abstract: "Run the tasks of a crontab, each time on one of the machines that do so.",
        discussion: """
            Run it with the same file on each machine. FILE is a crontab as cron has it, and stays one: what cron knows nothing \
            of stands in comments that begin with #: in the line above a task. Each task needs a name there, which must not \
            change, by which all workers and the ledger know it when lines move.

              CRON_TZ=Europe/Berlin
              #: name=backup catch-up=6h time-limit=1h
              30 2 * * *    /usr/local/bin/backup
              #: name=mail at-least-once=5,1m
              */5 * * * *   cd /srv/app && ./send-mail

            OPTIONS OF A TASK
              name=TEXT          what it is called, without blanks
              tz=ZONE            the region whose clocks count; else CRON_TZ above it,
                                 else that of this machine
              catch-up=6h        what no worker could start in time runs up to 6 hours
                                 late: the last time alone; the last ten times with
                                 6h,10; never with none (default: 1h)
              at-least-once=5    what fails, or whose worker dies, runs again, up to 5
                                 times in all; 5,1m waits a minute or more before each
                                 (default: once)
              while-running=buffer  what is due while it runs, runs afterwards, once; up
                                 to ten times with buffer,10; beside it with allow,4,
                                 up to four at a time; in its place with cancel; not
                                 at all with skip (default)
              time-limit=1h      after this time it is stopped, and has failed
              jitter=30s         it starts up to so much later: how much is decided by
                                 its name and its time
              revision=3         raise it with each change, and in a deploy the new file
                                 counts at once; else once all workers have it

            Commands run as under cron: by SHELL (/bin/sh), in the folder HOME, with the variables that the file sets above \
            them, and with what stands behind a % as their input. Unlike under cron, they also have the environment of redlock, \
            and what they print goes to its output: no mails are sent. If the lock of a task cannot be renewed, its command gets \
            --signal, and then KILL before another worker can begin.

            The command finds REDLOCK_TASK, REDLOCK_SCHEDULED_FOR (such as 2026-12-19T01:30:00Z), REDLOCK_PREVIOUS_SUCCESS (for \
            when the last run was scheduled that succeeded; empty if none did), REDLOCK_OCCURRENCE, which is the same for all \
            attempts of a run, REDLOCK_ATTEMPT, from 1, REDLOCK_IS_RECOVERY (1 if the worker of the attempt before died, so that \
            its work may be done), and REDLOCK_FENCING_TOKEN and the others of `redlock run`. An exit code other than 0 is a \
            failure.

            A changed file is read when redlock is started again: restart the workers one after the other. INT, TERM and HUP \
            end it: no task starts any more, commands that run have --grace to end, and then get --signal. A second signal does \
            not wait for that.

            If the file has a mistake, none of its tasks runs, and the exit code is 64.

            EVENTS (--json), besides those of `redlock --help`
              ready              tasks start on this worker
              started, ended     run: see `redlock schedule --help`
              omitted            omission: see `redlock schedule runs --help`
              overdue            run: it was stopped, and does not end
              definitionDiffers  difference (newerRevision, sameRevision, awaitingOthers, unusable),
                                 reason: another worker has another file
              standingAside      obstacle (clock, ledger, locks), reason: no task starts on this worker
              ending             commands, graceMilliseconds

            EXAMPLES
              redlock schedule run crontab.txt --ledger sqlite:/var/lib/redlock/schedule.db
              REDLOCK_LEDGER=postgresql://db.example/x redlock schedule run crontab.txt
              redlock schedule run crontab.txt --name billing --grace 10m
            """
    )

    @OptionGroup var ledger: LedgerOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("What tells this worker from the others. (default: host:pid)", valueName: "text")
    )
    var worker: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "How long commands may go on after a signal that ends redlock. (default: 5s)",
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
            "For how long the ledger tells what became of each time. (default: 30d)",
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

    @OptionGroup var stop: StopOptions
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    @Argument(help: ArgumentHelp("The crontab.", valueName: "file"), completion: .file())
    var file: String

    func run() throws {
        // Before anything that starts a thread.
        let mailbox = try CommandFleet.startWatchingSignals()
        let reporter = output.reporter(resource: nil)
        let crontab = try CrontabFile(path: file).read(usesJSON: output.json)
        let commands = try crontab.entries.map { entry in
            try ScheduledCommand(entry, inherited: InheritedState.ofThisProcess.environment)
        }
        let settings = try settings()
        let client = try settings.makeStandardClient(for: "schedule run", reporter)
        for warning in crontab.warnings { reporter.report(.warning("\(file): \(warning)")) }
        let worker = worker ?? RedlockConfiguration().label
        let session = ScheduleSession(client, settings, worker: worker, accountLife: accountLife, reporter)
        if let warning = session.deadlines().warning(killAfter: settings.values.killAfter) {
            reporter.report(.warning(warning))
        }
        let signal = settings.values.signal ?? SignalName(number: SIGTERM)
        let tasks = try commands.map { command in
            let deadlines = session.deadlines(timeLimit: command.timeLimit)
            return try command.entry.scheduled { run in
                try await CommandRun(command, run, worker: worker, deadlines: deadlines, signal: signal).perform(
                    mailbox
                )
            }
        }
        let work = Task { mailbox.post(.finished(await session.run(tasks))) }
        let fleet = CommandFleet(
            mailbox,
            reporter,
            grace: grace ?? .seconds(5),
            killAfter: session.killAfter,
            nameWidth: logPrefix ? crontab.entries.map(\.name.count).max() : nil,
            drain: { if !session.drain() { work.cancel() } },
            cancel: { work.cancel() }
        )
        let end = fleet.run()
        CommandStreams.finishWriting()
        throw end
    }

    private func settings() throws -> Settings {
        var options = connection.partialSettings.or(ledger.partialSettings).or(stop.partialSettings)
        options.ttl = ttl
        return try Settings.resolved(options: options, configurationPath: connection.config)
    }
}
