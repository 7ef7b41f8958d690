// SPDX-License-Identifier: Apache-2.0

#if Hummingbird && SQLite && PostgreSQL

    import FencedStorage
    import Foundation
    import LeaderElection
    import Logging
    import Redlock
    import TaskScheduling

    /// Writes down each night what was sold so far.
    ///
    /// The scheduler alone would run each report once. The election adds that one known server does such work, and
    /// that an operator can move it to another server with `redlock elect --handover`.
    struct NightlyReport {
        let service: ElectionService

        init(in database: any SQLDatabase, redlock: RedlockClient, _ settings: ShopSettings, logger: Logger)
            async throws
        {
            let table = Migration {
                try $0.run("CREATE TABLE reports (time bigint NOT NULL, orders bigint NOT NULL, cents bigint NOT NULL)")
            }
            try await database.migrate("reports", [table])
            let ledger = try await ScheduleLedger.sql(database)
            let task = try ScheduledTask(
                "sales-report",
                schedule: .cron(settings.reportSchedule),
                delivery: .atLeastOnce()
            ) { run in
                let time = Int(run.occurrence.scheduledFor.timeIntervalSince1970)
                // The report and the end of its run are one transaction: no crash leaves the one without the other.
                try await database.write(under: run) { transaction in
                    try transaction.run(
                        "INSERT INTO reports SELECT \(time), count(*), coalesce(sum(cents), 0) FROM orders WHERE state = 'shipped'"
                    )
                    try run.complete(in: transaction)
                }
            }
            var election = ElectionConfiguration()
            election.leaseDuration = settings.lockTTL
            election.renewDeadline = settings.lockTTL * 2 / 3
            election.retryPeriod = settings.lockTTL / 8
            let elector = try LeaderElector(
                redlock,
                name: "back-office",
                identity: settings.name,
                configuration: election,
                logger: logger
            )
            var configuration = SchedulerConfiguration()
            configuration.lockTTL = settings.lockTTL
            service = elector.service { [name = settings.name, configuration] _ in
                let scheduler = try TaskScheduler(
                    redlock,
                    name: "shop",
                    ledger: ledger,
                    worker: name,
                    configuration: configuration,
                    logger: logger
                )
                try scheduler.add(task)
                try await scheduler.run()
            }
        }
    }

#endif
