// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Hiredis
import RedisTransport
import Redlock

/// A ledger in one Redis server: Redis 5 or later, or Valkey.
///
/// Decisions run in this process. One script reads a record with its version and the clock of the server. Another keeps what the
/// decision made of the record, if it still has that version; if not, the decision is made again, with what another worker has
/// left. Each decision gives the record a new version, also a decision that changes nothing: what an earlier connection still brings to
/// the server then comes too late.
final class RedisLedger: LedgerStorage {
    let server: RedisDataServer
    let scripts: RedisLedgerScripts
    private let known = KnownRecords()

    /// Connects to a server, and looks whether it keeps what it is told: tasks would run again otherwise, and those that are paused
    /// would start.
    ///
    /// - Throws: `StorageError`, whose message says what to change if the server may lose records.
    init(
        _ url: String,
        credentials: RedisCredentialsProvider? = nil,
        scripts: RedisLedgerScripts = RedisLedgerScripts()
    ) async throws {
        self.scripts = scripts
        var configuration = RedisDataConnection.Configuration(name: "redlock-schedule")
        configuration.maximumReplyBytes = 256 * 1024 * 1024
        server = try RedisDataServer(
            url,
            credentials: credentials,
            for: "the ledger of a scheduler",
            configuration: configuration
        )
        try await server.examine()
        try await examineLayout()
    }

    /// Refuses a ledger whose keys have another meaning.
    private func examineLayout() async throws {
        let key: String = RedisLedgerKeys.layout
        // A read-only user cannot run the script.
        var version: String? = try await server.ask(["GET", server.connection.keyTag + key], isRead: true).text
        if version == nil { version = try await run(scripts.layout, keys: [key], [RedisLedgerKeys.version]).text }
        guard version == RedisLedgerKeys.version else {
            throw StorageError(
                .newerSchema,
                "a newer version of this package created the ledger in \(server.connection.endpoint): update this program"
            )
        }
    }

    func run(_ script: String, keys: [String], _ arguments: [String], isRead: Bool = false) async throws -> RESPValue {
        try await server.run(script, keys: keys, arguments, isRead: isRead)
    }

    // MARK: Deciding

    func decide<Answer: Sendable>(
        about task: TaskKey,
        lookingUp identifier: String?,
        _ decision: @escaping @Sendable (inout TaskRecord?, LedgerReading) throws -> Answer
    ) async throws -> Answer {
        while true {
            let version = try await read(task, lookingUp: identifier)
            var record = version.record
            let answer = try decision(&record, version.reading)
            guard let record else { return answer }
            if try await keep(record, of: task, inPlaceOf: version) { return answer }
        }
    }

    /// What a decision is made with.
    struct Version: Sendable {
        /// Tells it from all others that the task had and will have; without a record, the time of the last `forget`, or nil.
        fileprivate let identifier: String?
        let record: TaskRecord?
        let reading: LedgerReading
    }

    func read(_ task: TaskKey, lookingUp identifier: String? = nil) async throws -> Version {
        let keys = RedisLedgerKeys(scheduler: task.scheduler)
        let reply = try await run(
            scripts.read,
            keys: [keys.tasks, keys.versions, keys.entries(of: task.task), keys.attempts(of: task.task)],
            [task.task, identifier ?? ""],
            isRead: true
        )
        let parts = try reply.parts(count: 5)
        return Version(
            identifier: try parts[1].text,
            record: try parts[2].text.map { try known.record($0, of: task) },
            reading: LedgerReading(
                now: try parts[0].time,
                former: try parts[3].text.flatMap { try AccountEntry(ledgerText: $0, task: task.task).attempt },
                lastForget: try parts[2].text == nil ? Self.time(parts[4]) : nil
            )
        )
    }

    /// Keeps a record with its news, unless another decision was kept since the version was read.
    ///
    /// - Returns: whether it was kept.
    func keep(_ record: TaskRecord, of task: TaskKey, inPlaceOf version: Version) async throws -> Bool {
        let keys = RedisLedgerKeys(scheduler: task.scheduler)
        let newIdentifier = String(UInt64.random(in: 0 ... .max), radix: 36)
        let channel = record.calls(forAttentionAfter: version.record) ? keys.changes : ""
        let reply = try await run(
            scripts.keep,
            keys: keys.all(of: task.task),
            [task.task, version.identifier ?? "", newIdentifier, try record.ledgerText, channel]
                + record.news.flatMap { try $0.ledgerArguments }
        )
        return reply.integer == 1
    }

    func schedulers() async throws -> Set<String> {
        let keys = try await server.keys(matching: RedisLedgerKeys(scheduler: "*").tasks)
        return Set(keys.map(RedisLedgerKeys.scheduler(ofTasks:)))
    }

    func forget(_ task: TaskKey) async throws -> Bool {
        let keys = RedisLedgerKeys(scheduler: task.scheduler)
        return try await run(scripts.forget, keys: keys.all(of: task.task), [task.task, keys.changes]).integer == 1
    }

    // MARK: Looking

    func tasks(of scheduler: String, named names: Set<String>?) async throws -> LedgerTasks {
        let keys = RedisLedgerKeys(scheduler: scheduler)
        let wanted = names.map { ["some"] + $0 } ?? ["all"]
        let parts = try await run(scripts.tasks, keys: [keys.tasks], wanted, isRead: true).parts(count: 2)
        let texts = try parts[1].texts
        let records = stride(from: 1, to: texts.count, by: 2).map {
            (texts[$0 - 1], texts[$0], nil as KnownRecords.Version?)
        }
        return known.tasks(records, of: scheduler, at: try parts[0].time)
    }

    func report(_ worker: WorkerReport, of scheduler: String) async throws -> LedgerWorkers {
        // Its settings may have been changed while it runs.
        try await server.examine()
        let keys = RedisLedgerKeys(scheduler: scheduler)
        let seen: String = worker.seen.map { "\($0.milliseconds)" } ?? ""
        let said = [worker.worker, try StoredJSON.text(of: worker), RedisLedgerKeys.version, seen]
        let names: [String] = [keys.workers, RedisLedgerKeys.layout, keys.versions]
        return try Self.workers(try await run(scripts.report, keys: names, said))
    }

    func lastForget(of scheduler: String) async throws -> UnixTime? {
        let key: String = server.connection.keyTag + RedisLedgerKeys(scheduler: scheduler).versions
        return try Self.time(try await server.ask(["HGET", key, "/forgotten"], isRead: true))
    }

    func workers(of scheduler: String) async throws -> LedgerWorkers {
        let keys = RedisLedgerKeys(scheduler: scheduler)
        return try Self.workers(try await run(scripts.workers, keys: [keys.workers, keys.versions], [], isRead: true))
            .heard(within: LedgerWorkers.longestAge)
    }

    private static func workers(_ reply: RESPValue) throws -> LedgerWorkers {
        let parts = try reply.parts(count: 3)
        let reports = try parts[1].texts.map { text in
            // Its time stands before it.
            let json = text.drop { $0 != " " }
            var report = try String(json).ledgerValue(WorkerReport.self, named: "a worker record")
            report.seen = Int64(text[..<json.startIndex]).map { UnixTime(milliseconds: $0) }
            return report
        }
        return LedgerWorkers(now: try parts[0].time, reports: reports, lastForget: try time(parts[2]))
    }

    private static func time(_ value: RESPValue) throws -> UnixTime? {
        try value.text.flatMap { Int64($0) }.map { UnixTime(milliseconds: $0) }
    }

    func changes(of scheduler: String) -> AsyncStream<Void> {
        server.connection.messages(on: RedisLedgerKeys(scheduler: scheduler).changes)
    }
}
