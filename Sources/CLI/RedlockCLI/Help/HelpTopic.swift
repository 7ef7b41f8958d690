// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

private struct ConnectionHelp: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(usage: "", helpNames: [])

    @OptionGroup(title: ConnectionOptions.title) var options: ClientOptions
}

/// A page of `redlock help` that belongs to no subcommand; `man redlock` includes them all.
enum HelpTopic: String, CaseIterable {
    case configuration
    case connection
    case environment
    case events
    case exitCodes = "exit-codes"
    case metrics

    var text: String {
        switch self {
        case .configuration:
            """
            SERVERS
              Set them with --redis (once per node), REDLOCK_REDIS (comma separated), or
              "redis" in the --config file. There is no default.

              redis://HOST:PORT/DB#NAME  port, database and node name are optional
              rediss://HOST              TLS
              redis+unix:///PATH         a Unix socket
              redis+sentinel://HOST:PORT/SERVICE?addr=HOST2:PORT  a Sentinel group
              redis+cluster://HOST:PORT?addr=HOST2:PORT           a cluster

              HOST:PORT, valkey://, valkeys://, unix:// and ?db=N work too. All clients
              must give a node the same NAME; the default is its address.

              A URL takes the options password-file, tls-ca, tls-pin, tls-server-name,
              sentinel-user and sentinel-password. That of a store also takes
              allow-data-loss=true and sharded=true. In a path, option or name,
              percent-encode @ , and ;.

              Passwords are refused on the command line. Use REDLOCK_REDIS_PASSWORD, or
              redis://USER:PASSWORD@HOST in the environment or the file. Percent-encode # %
              / : ? @ [ ] , and spaces there, such as @ as %40.

            CONFIGURATION FILE
              One JSON object with the keys below; others are errors. Options override the
              file of --config, which overrides the environment. The environment overrides
              the file of REDLOCK_CONFIG, but must not name other servers.

              {"redis": ["rediss://a.example", "rediss://b.example", "rediss://c.test"],
               "password": "…", "tls-ca": "ca.pem", "tls-certificate": "client.pem",
               "tls-key": "client.key", "tls-key-passphrase": "…",
               "node-timeout": "100ms", "max-ttl": "30s", "quorum": 2,
               "drift": "standard", "prefix": "redlock:", "compatible": false,
               "connect-timeout": "2s", "trust-uptime": false, "outage-tolerance": "1m",
               "assume-no-eviction": false, "failover-bound": "10s",
               "acknowledged-votes": false, "best-effort": false,
               "password-file": "…", "tls-server-name": "…", "tls-pin": "server.pem",
               "ttl": "10s", "wait": "1m", "conflict-exit-code": 1, "label": "…",
               "note": "…", "signal": "TERM", "kill-after": "5s", "max-hold": "1h",
               "min-hold": "30s", "record": 32,
               "store": "postgresql://…",
               "ledger": "postgresql://…", "scheduler": "default",
               "sessions": "redis://…", "stock": "postgresql://…",
               "pool-store": "postgresql://…", "pool": "default",
               "sagas": "postgresql://…"}

            DURATIONS
              500ms, 0.5s, 5m, 1h30m or 2d. A plain number is seconds.

            FILES
              ~/.local/state/redlock/local  the servers of `redlock local`
            """
        case .connection: ConnectionHelp.helpMessage(columns: 79)
        case .metrics: Self.metricsText
        case .environment:
            """
            ENVIRONMENT
              REDLOCK_CONFIG              the file of --config
              REDLOCK_REDIS               the servers, comma separated
              REDLOCK_REDIS_PASSWORD      the password for URLs without one
              REDLOCK_REDIS_PASSWORD_FILE  a file with it, read for each connection
              REDLOCK_TLS_KEY_PASSPHRASE  the passphrase of --tls-key
              REDLOCK_NEW_SERVERS         1 makes `redlock init` imply --new, for tests
              REDLOCK_TOKEN               the owner token, for extend and release
              REDLOCK_JOB_CONNECTION      set for a job; unset it to use other defaults
              REDLOCK_STORE               the store of modules without their own
              REDLOCK_LEDGER              the schedule ledger
              REDLOCK_SCHEDULER           the scheduler name
              REDLOCK_SESSIONS            the session store
              REDLOCK_STOCK               the stock database
              REDLOCK_POOL_STORE          the pool database
              REDLOCK_POOL                the pool name
              REDLOCK_SAGAS               the saga log
              REDLOCK_ACTION_TOKEN        the secret for dashboard actions
              XDG_STATE_HOME              the base directory of `redlock local`
              NO_COLOR                    disables colours

            `redlock help run` lists the variables that a command receives.
            """
        case .events:
            """
            EVENTS
              With --json, each event is one line on standard error. It has "event",
              "timeMilliseconds" (Unix time), "resource" once known, and these fields:

              waiting      holder, holderSinceMilliseconds, holderHost, holderProcess,
                           holderNote, holderRemainingMilliseconds; otherHolders (of
                           slots): [{owner, host, process, sinceMilliseconds, note,
                           keptUntilMilliseconds, remainingMilliseconds}]; units (of
                           claim); nodesWithoutVote (empty if there is a quorum): [{node,
                           reason, quarantineMilliseconds}]
              acquired     owner, fencingToken, slot, waitedMilliseconds,
                           validityMilliseconds
              signal       signal: it was forwarded to the command
              exited       exitCode, signal
              lost         reason (lost, maximumHold), signal, killAfterMilliseconds
              unstoppable  reason, keepsLock, lockEndsAfterMilliseconds
              overrun      the command may have outlived the lease
              released     heldMilliseconds, staysMilliseconds (the rest of --min-hold)
              releaseUnconfirmed  staysMilliseconds, longestRemainingMilliseconds, nodes:
                                  [{node, outcome}]
              warning      message
              error        code, message, exitCode, nodes; with timedOut also the holder,
                           as in waiting. See `redlock help exit-codes`.
            """
        case .exitCodes:
            """
            EXIT CODES
              0      success; status: the lock is held or otherwise blocked
              1      not acquired (see -E), not held, not found or refused; status: free
              64     usage or configuration error; nothing was run
              69     no quorum, foreign data, or an unavailable store; run `redlock doctor`
              70     internal error
              71     operating system error
              75     the lock was lost, or --max-hold expired; the work may be incomplete
              126    the command cannot be executed
              127    the command was not found
              128+N  killed by signal N

            Otherwise run, elect and claim exit with the code of their command.

            ERROR CODES (--json), by exit code
              1      timedOut, notHeld, enrolmentRefused, noSuchCandidate, handoverFailed,
                     noLedger, noTasks, unknownTask, runsAlready, notConfirmed, noStore,
                     noSession, conflictingRequest, claimedAlready, unknownUnit,
                     unknownClaim, unitInUse, differences, insufficient, unknownArticle,
                     unknownHold, holdEnded, keyReused, keyTooOld, countOutdated,
                     countUnderWay, unknownSaga, notStuck, unrepeatable, migrationPending
              64     usage, slotCountRefused, neverSatisfiable, wouldDeadlock,
                     otherDatabase
              69     quorumUnavailable, overloaded, votesMissing, notALock, outOfTouch,
                     ledgerUnavailable, storeUnavailable, storeUnfit, outcomeUnknown,
                     gateUnavailable, tokenOutdated, databaseRestored, locksUnavailable,
                     undecodable, newerSchema, storeRejected
              70     internalError, clientShutDown
              71     systemError
              75     lost, maximumHold, revoked, outdatedHolder, incompleteTransfer
              126    notExecutable
              127    notFound
              128+N  interrupted
            """
        }
    }
}
