// SPDX-License-Identifier: Apache-2.0

import FencedStorage

extension SQLLedger {
    /// The tables of all schedulers in a database; times are milliseconds since 1970, by the clock of the database.
    static let migrations = [
        Migration { transaction in
            let text = transaction.dialect.textType
            let integer = transaction.dialect.integerType
            // This table holds the current state of each task, and every update locks the task's row.
            try transaction.run(
                """
                CREATE TABLE schedule_tasks (
                    scheduler \(sql: text) NOT NULL,
                    task \(sql: text) NOT NULL,
                    record text NOT NULL,
                    changed_ms \(sql: integer) NOT NULL,
                    PRIMARY KEY (scheduler, task)
                )
                """
            )
            // This table holds one row for each finished attempt.
            try transaction.run(
                """
                CREATE TABLE schedule_runs (
                    scheduler \(sql: text) NOT NULL,
                    task \(sql: text) NOT NULL,
                    occurrence \(sql: text) NOT NULL,
                    attempt \(sql: integer) NOT NULL,
                    origin text NOT NULL,
                    scheduled_ms \(sql: integer) NOT NULL,
                    state text NOT NULL,
                    detail text,
                    worker text,
                    token \(sql: integer),
                    slot \(sql: integer),
                    due_ms \(sql: integer) NOT NULL,
                    started_ms \(sql: integer),
                    ended_ms \(sql: integer) NOT NULL,
                    attempt_identifier text,
                    PRIMARY KEY (scheduler, task, occurrence, attempt)
                )
                """
            )
            try transaction.run("CREATE INDEX schedule_runs_by_time ON schedule_runs (scheduler, task, scheduled_ms)")
            // This table holds one row for each range of skipped occurrences.
            try transaction.run(
                """
                CREATE TABLE schedule_omissions (
                    scheduler \(sql: text) NOT NULL,
                    task \(sql: text) NOT NULL,
                    first_occurrence \(sql: text) NOT NULL,
                    last_occurrence \(sql: text) NOT NULL,
                    first_ms \(sql: integer) NOT NULL,
                    last_ms \(sql: integer) NOT NULL,
                    count \(sql: integer) NOT NULL,
                    reason text NOT NULL,
                    PRIMARY KEY (scheduler, task, last_ms, last_occurrence)
                )
                """
            )
            try transaction.run(
                """
                CREATE TABLE schedule_workers (
                    scheduler \(sql: text) NOT NULL,
                    worker \(sql: text) NOT NULL,
                    definitions text NOT NULL,
                    clock_offset_ms \(sql: integer) NOT NULL,
                    is_draining \(sql: integer) NOT NULL,
                    seen_ms \(sql: integer) NOT NULL,
                    PRIMARY KEY (scheduler, worker)
                )
                """
            )
        }
    ]

    /// Changes no table; its version keeps earlier releases, which would drop new fields of the state, from starting.
    static let thirdFormatMigration: Migration = Migration { _ in }

    /// Adds the scheduler's state and the queue of due tasks.
    ///
    /// Workers that use format version 1 keep running after this migration; ``LedgerUpgrade`` converts their records.
    static let stateAndQueueMigration: Migration = Migration { transaction in
        let text: SQL = transaction.dialect.textType
        let integer: SQL = transaction.dialect.integerType
        try transaction.run(
            """
            CREATE TABLE schedule_state (
                scheduler \(sql: text) NOT NULL PRIMARY KEY,
                state text,
                counter \(sql: integer) NOT NULL
            )
            """
        )
        try transaction.run("ALTER TABLE schedule_tasks ADD COLUMN next_ms \(sql: integer)")
        try transaction.run("CREATE INDEX schedule_tasks_by_time ON schedule_tasks (scheduler, next_ms)")
        try transaction.run(
            "CREATE INDEX schedule_runs_unsuccessful ON schedule_runs (scheduler, ended_ms) WHERE state <> 'succeeded'"
        )
        try transaction.run("ALTER TABLE schedule_workers ADD COLUMN offer_id text")
        try transaction.run("DELETE FROM schedule_workers WHERE scheduler = '/forgotten'")
    }
}
