// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Hiredis
import RedisTransport
import Redlock

/// A ledger in one Redis server: Redis 5 or later, or Valkey.
///
/// Updates use optimistic concurrency. One script reads a record with its version and the server's time, and the
/// decision runs in this process. A second script stores the result if the version is unchanged; otherwise the decision
/// is repeated with the new record. Every decision writes a new version, even if it changes nothing, so that a delayed
/// write from an earlier connection is rejected.
final class RedisLedger: LedgerStorage {
    let server: RedisDataServer
    let scripts: RedisLedgerScripts
    private let recordCache = RecordCache()

    /// Connects to a server and checks that it persists its data.
    ///
    /// After a data loss, occurrences would run again and paused tasks would start.
    ///
    /// - Throws: `StorageError`, whose message names the setting to change if the server may lose records.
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
        try await server.checkSuitability()
        try await checkLayoutVersion()
    }

    /// Rejects a ledger whose key layout has an unknown version.
    private func checkLayoutVersion() async throws {
        let key: String = server.connection.keyTag + RedisLedgerKeys.layout
        guard let version = try await server.sendCommand(["GET", key], isRead: true).text else {
            _ = try await server.sendCommand(["SET", key, RedisLedgerKeys.version, "NX"])
            return
        }
        // Earlier versions are accepted; the first deploy raises them once none of their workers is left.
        guard ["1", "2", RedisLedgerKeys.version].contains(version) else {
            throw StorageError(
                .newerSchema,
                "a newer version of this package created the ledger in \(server.connection.endpoint): update this program"
            )
        }
    }

    // MARK: Updates

    func decide<Answer: Sendable>(
        about task: TaskKey,
        lookingUp identifier: String?,
        _ decision: @escaping @Sendable (inout TaskRecord?, DecisionContext) throws -> Answer
    ) async throws -> Answer {
        while true {
            let read: VersionedSnapshot = try await read(
                .only([task.task]),
                of: task.scheduler,
                lookingUp: identifier.map { (task.task, $0) }
            )
            if let problem = read.tasks.problems[task.task] { throw problem }
            let before: TaskRecord? = read.tasks.records[task.task]
            var record: TaskRecord? = before
            let answer: Answer = try decision(
                &record,
                DecisionContext(now: read.tasks.now, previousAttempt: read.previousAttempt)
            )
            guard let record else { return answer }
            let isUrgent: Bool = record.shouldWakeWorkers(forAttentionAfter: before)
            if try await compareAndSet([task.task: record], of: task.scheduler, after: read, announces: isUrgent) {
                return answer
            }
        }
    }

    func decide<Answer: Sendable>(
        in scheduler: String,
        about identifiers: Set<String>,
        _ decision: @escaping @Sendable (inout Deployment) throws -> Answer
    ) async throws -> Answer {
        while true {
            let read: VersionedSnapshot = try await read(.only(identifiers), of: scheduler)
            var deployment: Deployment = Deployment(
                now: read.tasks.now,
                state: read.tasks.state,
                records: read.tasks.records
            )
            let answer: Answer = try decision(&deployment)
            var records: [String: TaskRecord?] = deployment.records
            for id in deployment.deletions { records.updateValue(nil, forKey: id) }
            if try await compareAndSet(records, of: scheduler, state: deployment.state, after: read, announces: true) {
                return answer
            }
        }
    }

    /// The records and versions that a decision is based on.
    struct VersionedSnapshot: Sendable {
        let tasks: LedgerTasks
        /// The version of each record by task ID, which is never reused.
        fileprivate let versions: [String: String]
        fileprivate let stateText: String?
        fileprivate let previousAttempt: RunRecord?
    }

    func read(
        _ selection: TaskSelection,
        of scheduler: String,
        lookingUp run: (task: String, occurrence: String)? = nil
    )
        async throws -> VersionedSnapshot
    {
        let keys: RedisLedgerKeys = RedisLedgerKeys(scheduler: scheduler)
        let wanted: [String] =
            switch selection {
            case .all: ["all"]
            case .only(let identifiers): [""] + identifiers
            case .overdue(let age, let others): ["\(age.milliseconds)"] + others
            }
        let parts: [RESPValue] = try await server.run(
            scripts.read,
            keys: [keys.tasks, keys.versions, keys.state, keys.queue]
                + (run.map { keys.runHistory(of: $0.task).prefix(2) } ?? []),
            [run?.occurrence ?? ""] + wanted,
            isRead: true
        ).parts(count: 4)
        let (records, versions): (LedgerTasks, [String: String]) = try self.tasks(
            in: parts[3],
            of: scheduler,
            at: parts[0].time
        )
        var tasks: LedgerTasks = records
        tasks.state = try recordCache.state(parts[1].text)
        return VersionedSnapshot(
            tasks: tasks,
            versions: versions,
            stateText: try parts[1].text,
            previousAttempt: try parts[2].text.flatMap {
                try AccountEntry(ledgerText: $0, task: run?.task ?? "").attempt
            }
        )
    }

    private func tasks(in reply: RESPValue, of scheduler: String, at now: UnixTime) throws -> (
        LedgerTasks, [String: String]
    ) {
        var texts: [(String, String, RecordCache.Version?)] = []
        var versions: [String: String] = [:]
        for task in reply.array ?? [] {
            let parts: [RESPValue] = try task.parts(count: 3)
            guard let id = try parts[0].text else { continue }
            if let text = try parts[1].text { texts.append((id, text, nil)) }
            versions[id] = try parts[2].text
        }
        return (recordCache.tasks(texts, of: scheduler, at: now), versions)
    }

    /// Stores or deletes records and adds their history entries, unless they have changed since the snapshot.
    ///
    /// - Returns: Whether the write succeeded.
    func compareAndSet(
        _ records: [String: TaskRecord?],
        of scheduler: String,
        state: SchedulerState? = nil,
        after read: VersionedSnapshot,
        announces: Bool = false
    ) async throws -> Bool {
        let keys: RedisLedgerKeys = RedisLedgerKeys(scheduler: scheduler)
        var names: [String] = [keys.tasks, keys.versions, keys.queue, keys.state, RedisLedgerKeys.layout]
        var arguments: [String] = [
            announces ? keys.changes : "", String(UInt64.random(in: 0 ... .max), radix: 36), RedisLedgerKeys.version,
            state == nil ? "" : read.stateText ?? "", try state.map { try StoredJSON.text(of: $0) } ?? "",
        ]
        for (id, record) in records {
            let text: String = try record?.ledgerText ?? ""
            let news: [AccountEntry] = record?.news ?? []
            let isSame: Bool = record != nil && record == read.tasks.records[id]
            let wake: String = isSame ? "=" : record?.wakeTime.map { "\($0.milliseconds)" } ?? ""
            names += keys.runHistory(of: id)
            arguments += [id, read.versions[id] ?? "", text, wake, "\(news.count)"]
            arguments += try news.flatMap { try $0.scriptArguments }
            if let record { recordCache.store(record.stored, as: text, of: TaskKey(scheduler: scheduler, task: id)) }
        }
        return try await server.run(scripts.compareAndSet, keys: names, arguments).integer == 1
    }

    func reserve(_ request: ReservationRequest, in scheduler: String) async throws -> Reservations {
        let keys: RedisLedgerKeys = RedisLedgerKeys(scheduler: scheduler)
        let limits: [Int64] = [
            Int64(request.count), request.duration.milliseconds, request.counter, request.latestTime.milliseconds,
        ]
        let parts: [RESPValue] = try await server.run(
            scripts.reserve,
            keys: [keys.tasks, keys.queue, keys.state],
            limits.map { "\($0)" } + request.excluded
        ).parts(count: 3)
        return Reservations(
            tasks: try tasks(in: parts[1], of: scheduler, at: parts[0].time).0,
            next: parts[2].integer.map(UnixTime.init)
        )
    }

    // MARK: Queries and heartbeats

    func schedulers() async throws -> Set<String> {
        let all: RedisLedgerKeys = RedisLedgerKeys(scheduler: "*")
        let keys: Set<String> = try await server.keys(matching: all.tasks).union(server.keys(matching: all.state))
        return Set(keys.map(RedisLedgerKeys.scheduler(of:)))
    }

    func tasks(of scheduler: String, _ selection: TaskSelection) async throws -> LedgerTasks {
        try await read(selection, of: scheduler).tasks
    }

    func storeHeartbeat(_ worker: WorkerHeartbeat, of scheduler: String, counter: Int64?) async throws -> LedgerWorkers
    {
        // The server's persistence settings can change at run time, so each heartbeat checks them again.
        try await server.checkSuitability()
        let keys: RedisLedgerKeys = RedisLedgerKeys(scheduler: scheduler)
        let arguments: [String] = [
            worker.worker, try StoredJSON.text(of: worker), try worker.offer.map { try StoredJSON.text(of: $0) } ?? "",
            "\"offerID\":\"\(worker.offerID ?? "")\"", "\(counter ?? .max)",
        ]
        let parts: [RESPValue] = try await server.run(
            scripts.heartbeat,
            keys: [keys.workers, keys.offers, keys.state],
            arguments
        )
        .parts(count: 4)
        return LedgerWorkers(
            now: try parts[0].time,
            reports: try reports(in: parts[1]),
            state: try recordCache.state(parts[2].text),
            counter: parts[3].integer ?? 0
        )
    }

    func workers(of scheduler: String, within age: Duration) async throws -> LedgerWorkers {
        let keys: RedisLedgerKeys = RedisLedgerKeys(scheduler: scheduler)
        let parts: [RESPValue] = try await server.run(
            scripts.workers,
            keys: [keys.workers, keys.offers],
            ["\(age.milliseconds)"],
            isRead: true
        ).parts(count: 2)
        return LedgerWorkers(now: try parts[0].time, reports: try reports(in: parts[1]))
    }

    private func reports(in reply: RESPValue) throws -> [WorkerHeartbeat] {
        try (reply.array ?? []).map { worker in
            let parts: [RESPValue] = try worker.parts(count: 2)
            let text: String = try parts[0].text ?? ""
            // The stored value is the heartbeat's time, a space, and the JSON.
            let json: Substring = text.drop { $0 != " " }
            var report: WorkerHeartbeat = try String(json).ledgerValue(WorkerHeartbeat.self, named: "a worker record")
            report.seen = Int64(text[..<json.startIndex]).map(UnixTime.init)
            if report.offerID == nil {
                report.firstFormat = String(json)
            } else {
                report.offer = try parts[1].text.map { try recordCache.offer($0, of: report.worker) }
            }
            return report
        }.sorted { $0.worker < $1.worker }
    }

    func changes(of scheduler: String) -> AsyncStream<Void> {
        server.connection.messages(on: RedisLedgerKeys(scheduler: scheduler).changes)
    }
}
