// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Hiredis
import Redlock

/// A ledger that may have records in format version 1.
private protocol UpgradableLedger {
    /// Copies the history entries that ended by a time to another task; the call is idempotent.
    func copyRunHistory(of task: TaskKey, to heir: String, through end: UnixTime) async throws
}

extension ScheduleLedger {
    /// Returns the schedulers that have records in an earlier format, without converting any.
    package func outdatedSchedulers() async throws -> [String] {
        var names: [String] = []
        for name in try await schedulers() where try await !storage.tasks(of: name, .all).outdatedRecords.isEmpty {
            names.append(name)
        }
        return names
    }

    /// Converts all records of a scheduler in one transaction.
    ///
    /// - Throws: `StorageError` with `unreachable` while a worker that uses an earlier format is alive.
    package func upgrade(_ scheduler: String) async throws {
        let tasks: LedgerTasks = try await storage.tasks(of: scheduler, .all)
        let workers: [WorkerHeartbeat] = try await storage.workers(
            of: scheduler,
            within: LedgerWorkers.peerHeartbeatWindow
        ).reports
        let upgrade: LedgerUpgrade = try LedgerUpgrade(tasks, workers, timetables)
        let isRunning: Bool = upgrade.records.values.contains(where: \.isRunning)
        let live: [String] = workers.filter {
            $0.offer?.format == nil && tasks.now - ($0.seen ?? tasks.now) < .seconds(15)
                && ($0.isDraining != true || isRunning)
        }.map(\.worker)
        guard live.isEmpty else {
            throw StorageError(
                .unreachable,
                "the ledger is converted once the workers of an older release have stopped: \(live.joined(separator: ", "))"
            )
        }
        for (name, heir, end) in upgrade.histories {
            let key: TaskKey = TaskKey(scheduler: scheduler, task: name)
            try await (storage as? any UpgradableLedger)?.copyRunHistory(of: key, to: heir, through: end)
            guard let outputs = storage as? any RunOutputStorage else { continue }
            for (run, text) in try await outputs.outputs(of: key) {
                try await outputs.changeOutput(of: TaskKey(scheduler: scheduler, task: heir), storing: (run, text)) {
                    _ in []
                }
            }
        }
        let obsolete: Set<String> = [LedgerUpgrade.incidentsName, "/forgotten"]
        try await storage.decide(
            in: scheduler,
            about: obsolete.union(tasks.outdatedRecords.keys).union(upgrade.records.keys)
        ) { deployment in
            // If any record is readable, another process has already converted them.
            guard deployment.records.isEmpty else { return }
            deployment.records = upgrade.records
            deployment.deletions = obsolete
            deployment.state.incidents += upgrade.incidents
            deployment.state.firstOffers.merge(upgrade.firstOffers) { current, _ in current }
            deployment.state.version += 1
        }
        for (id, record) in upgrade.records where record.retirement?.isForgotten == true && record.name.isEmpty {
            try await clearHistory(of: TaskKey(scheduler: scheduler, task: id))
        }
    }
}

extension SQLLedger: UpgradableLedger {
    fileprivate func copyRunHistory(of task: TaskKey, to heir: String, through end: UnixTime) async throws {
        let tables: [(SQL, SQL, SQL)] = [
            ("schedule_runs", Self.runColumns, "ended_ms"), ("schedule_omissions", Self.omissionColumns, "last_ms"),
        ]
        for (table, columns, time) in tables {
            try await database.run(
                """
                INSERT INTO \(sql: table) (scheduler, task, \(sql: columns)) SELECT scheduler, \(heir), \(sql: columns)
                FROM \(sql: table) WHERE \(sql: task.condition) AND \(sql: time) <= \(end) ON CONFLICT DO NOTHING
                """
            )
        }
    }
}

extension RedisLedger: UpgradableLedger {
    fileprivate func copyRunHistory(of task: TaskKey, to heir: String, through end: UnixTime) async throws {
        let keys: RedisLedgerKeys = RedisLedgerKeys(scheduler: task.scheduler)
        // KEYS: the history keys of both tasks. ARGV: the latest end time, and the number of entries already copied.
        let script: String = """
            local ends = redis.call('ZRANGEBYSCORE', KEYS[4], '-inf', ARGV[1], 'WITHSCORES', 'LIMIT', ARGV[2], 1000)
            for place = 1, #ends, 2 do
                local name = ends[place]
                local entry = redis.call('HGET', KEYS[1], name)
                if entry and not redis.call('HGET', KEYS[5], name) then
                    local kept = cjson.decode(entry)
                    local occurrence = kept.run and kept.run._0.occurrence or kept.omission._0.last
                    if kept.run and name > (redis.call('HGET', KEYS[6], occurrence.identifier) or '') then
                        redis.call('HSET', KEYS[6], occurrence.identifier, name)
                    end
                    redis.call('ZADD', KEYS[7], string.format('%.0f', occurrence.time), name)
                    redis.call('ZADD', KEYS[8], ends[place + 1], name)
                    redis.call('HSET', KEYS[5], name, entry)
                end
            end
            return #ends
            """
        let accounts: [String] = keys.runHistory(of: task.task) + keys.runHistory(of: heir)
        for done in stride(from: 0, to: Int.max, by: 1_000) {
            guard try await server.run(script, keys: accounts, ["\(end.milliseconds)", "\(done)"]).integer ?? 0 > 0
            else {
                return
            }
        }
    }
}
