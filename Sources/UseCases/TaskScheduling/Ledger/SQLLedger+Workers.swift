// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

extension SQLLedger {
    func report(_ worker: WorkerReport, of scheduler: String) async throws -> LedgerWorkers {
        let definitions = try StoredJSON.text(of: worker.definitions)
        return try await database.write { [known] transaction in
            let earlier: SQL = transaction.dialect == .postgreSQL ? "LEAST" : "min"
            let seen: UnixTime = worker.seen ?? UnixTime(milliseconds: .max)
            try transaction.run(
                """
                INSERT INTO schedule_workers (scheduler, worker, definitions, clock_offset_ms, is_draining, seen_ms) VALUES (
                    \(scheduler), \(worker.worker), \(definitions), \(worker.clockOffset),
                    \(worker.isDraining == true ? 1 : 0), \(sql: earlier)(\(sql: transaction.dialect.clock), CAST(\(seen) AS bigint))
                )
                ON CONFLICT (scheduler, worker) DO UPDATE SET
                    definitions = excluded.definitions, clock_offset_ms = excluded.clock_offset_ms,
                    is_draining = excluded.is_draining, seen_ms = excluded.seen_ms
                """
            )
            let age = LedgerWorkers.longestAgeForWorkers
            return try Self.workers(of: scheduler, within: age, in: transaction, known)
        }
    }

    func lastForget(of scheduler: String) async throws -> UnixTime? {
        try await database.read { try $0.row(Self.lastForget(in: scheduler))?.get("seen_ms") }
    }

    func workers(of scheduler: String) async throws -> LedgerWorkers {
        try await database.read { [known] transaction in
            try Self.workers(of: scheduler, within: LedgerWorkers.longestAge, in: transaction, known)
        }
    }

    private static func workers(
        of scheduler: String,
        within age: Duration,
        in transaction: any SQLTransaction,
        _ known: KnownRecords
    ) throws -> LedgerWorkers {
        let rows = try transaction.rows(
            """
            SELECT worker, definitions, clock_offset_ms, is_draining, seen_ms, \(sql: transaction.dialect.clock) AS now,
                (\(sql: lastForget(in: scheduler))) AS last_forget
            FROM schedule_workers
            WHERE scheduler = \(scheduler) AND seen_ms >= \(sql: transaction.dialect.clock) - \(age.milliseconds)
            ORDER BY worker
            """
        )
        // Told with the reports, which saves a question every few seconds; none of them is from later than now.
        let now = try rows.last?.get("now") ?? transaction.time()
        return LedgerWorkers(
            now: now,
            reports: try rows.map { try WorkerReport($0, known) },
            lastForget: try rows.last?.get("last_forget", as: UnixTime?.self)
        )
    }

    /// Stores the time under a name that no scheduler can have, which needs no migration, and which older releases neither read nor purge.
    static func recordForget(in scheduler: String, _ transaction: any SQLTransaction) throws {
        try transaction.run(
            """
            INSERT INTO schedule_workers (scheduler, worker, definitions, clock_offset_ms, is_draining, seen_ms)
            VALUES ('/forgotten', \(scheduler), '{}', 0, 1, \(sql: transaction.dialect.clock))
            ON CONFLICT (scheduler, worker) DO UPDATE SET seen_ms = excluded.seen_ms
            """
        )
    }

    static func lastForget(in scheduler: String) -> SQL {
        "SELECT seen_ms FROM schedule_workers WHERE scheduler = '/forgotten' AND worker = \(scheduler)"
    }

    /// Deletes what workers said that are gone for long.
    func purgeReports(of scheduler: String) async throws {
        try await database.write { transaction in
            let end: SQL = "\(sql: transaction.dialect.clock) - \(LedgerWorkers.longestAge.milliseconds)"
            try transaction.run("DELETE FROM schedule_workers WHERE scheduler = \(scheduler) AND seen_ms < \(sql: end)")
        }
    }
}

extension WorkerReport {
    fileprivate init(_ row: SQLRow, _ known: KnownRecords) throws {
        let (name, definitions): (String, String) = (try row.get("worker"), try row.get("definitions"))
        self.init(
            worker: name,
            clockOffset: try row.get("clock_offset_ms"),
            definitions: try known.definitions(definitions, of: name),
            seen: try row.get("seen_ms"),
            isDraining: try row.get("is_draining") == 1 ? true : nil
        )
    }
}
