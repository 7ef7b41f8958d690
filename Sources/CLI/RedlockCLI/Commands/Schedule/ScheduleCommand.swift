// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// `redlock schedule`: the tasks of a crontab on one of several machines, and an account of what ran.
struct ScheduleCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "schedule",
        abstract: "Run the tasks of a crontab on one of several machines.",
        discussion: """
            Each machine runs `redlock schedule run` with the same file. Each time that a task is due, one of them runs it. \
            What ran and what did not is in the ledger, which all of them share: a database file for one machine, PostgreSQL or \
            a Redis server for several. The locks come from the servers of --redis.

            To type less, put REDLOCK_LEDGER and REDLOCK_SCHEDULER into the environment, or "ledger" and "scheduler" into the \
            file of --config. Times are those of this machine's time zone; another one is seen with \
            `TZ=Europe/Berlin redlock schedule list`.

            EXAMPLES
              export REDLOCK_LEDGER=postgresql://db.example/redlock
              redlock schedule explain '30 2 * * 1-5'   # when is that?
              redlock schedule check crontab.txt        # mistakes, and when all is due
              redlock schedule run crontab.txt
              redlock schedule list                     # next, last, and what runs now
              redlock schedule runs backup --last 10    # did it run?
              redlock schedule trigger backup --wait    # once more, now
              redlock schedule pause backup --note 'the disk is full'
              redlock schedule resume backup

            RUNS (--json)
              {"occurrence", "origin": "schedule" | "trigger" | "backfill",
               "scheduledForMilliseconds", "attempt",
               "state": "waiting" | "running" | "succeeded" | "failed" |
                        "cancelled" | "lost",
               "detail", "worker", "fencingToken", "startedMilliseconds",
               "endedMilliseconds", "latenessMilliseconds"}
              Milliseconds are Unix time, but for the last; null is what is not known.
            """,
        subcommands: [
            ScheduleRunCommand.self, ScheduleCheckCommand.self, ScheduleExplainCommand.self, ScheduleListCommand.self,
            ScheduleRunsCommand.self, SchedulePauseCommand.self, ScheduleResumeCommand.self,
            ScheduleTriggerCommand.self,
            ScheduleBackfillCommand.self, ScheduleAdoptCommand.self, ScheduleForgetCommand.self,
        ]
    )
}
