// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// A record that takes the place of another one, with what is new in the account.
struct RecordChange {
    let task: TaskKey
    let record: TaskRecord
    let text: String
    let news: [AccountEntry]
    let isNew: Bool
    let time: UnixTime

    init(_ decided: TaskRecord, of task: TaskKey, isNew: Bool, at time: UnixTime) throws {
        self.task = task
        record = decided.stored
        text = try record.ledgerText
        news = decided.news
        self.isNew = isNew
        self.time = time
    }

    /// The statements that make the change, where the row of the task is locked.
    func statements(for dialect: SQLDialect) -> [SQL] {
        dialect == .postgreSQL
            ? [statement(where: "true")]
            : news.map { SQLLedger.insertion(of: $0, about: task, where: "true") } + [change(where: "true")]
    }

    /// One statement of PostgreSQL that makes the whole change, if a condition is true for the row of the task.
    ///
    /// Its answer is the new version, or nothing. The commit waits until all is on the disk, also where that is turned off to make
    /// PostgreSQL faster: a claim that a crash of the server undoes would be made again.
    func statement(where condition: SQL) -> SQL {
        let clock = SQLDialect.postgreSQL.clock
        var statement: SQL = """
            WITH kept AS (
                \(sql: change(where: condition)) RETURNING \(sql: SQLLedger.version(.postgreSQL)) AS version, \(sql: clock) AS now
            )
            """
        for (number, entry) in news.enumerated() {
            let insertion = SQLLedger.insertion(of: entry, about: task, where: "EXISTS (SELECT FROM kept)")
            statement = statement + ", \(identifier: "entry_\(number)") AS (\(sql: insertion))"
        }
        return statement + """
             SELECT version, now,
                CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'local', true) END
            FROM kept
            """
    }

    private func change(where condition: SQL) -> SQL {
        let next: SQL = "CAST(\(record.wakeTime) AS bigint)"
        return isNew
            ? """
            INSERT INTO schedule_tasks (scheduler, task, record, changed_ms, next_ms)
            VALUES (\(task.scheduler), \(task.task), \(text), \(time), \(sql: next))
            ON CONFLICT (scheduler, task) DO UPDATE
            SET record = excluded.record, changed_ms = excluded.changed_ms, next_ms = excluded.next_ms
            """
            : """
            UPDATE schedule_tasks SET record = \(text), changed_ms = \(time), next_ms = \(sql: next)
            WHERE \(sql: task.condition) AND \(sql: condition)
            """
    }
}
