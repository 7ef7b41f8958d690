// SPDX-License-Identifier: Apache-2.0

// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import LocalRedis
import Redlock
import TestSupport
import Testing

@testable import TaskScheduling

/// The ledger in a Redis server.
@Suite(.timeLimit(.minutes(3)))
struct RedisLedgerTests {
    private static let task = TaskKey(scheduler: "s", task: "t")
    private static let start = UnixTime(milliseconds: 1_800_000_000_000)

    private static func withServer<Result>(
        _ configuration: [String] = [],
        _ body: (LocalRedisServer) async throws -> Result
    ) async throws -> Result {
        var options = LocalRedisOptions(persistence: .appendOnlyAlways)
        options.extraConfiguration = configuration
        return try await withLocalRedis(nodes: 1, options: options) { try await body($0[0]) }
    }

    private static func send(_ command: String, to server: LocalRedisServer) throws {
        let words = command.split(separator: " ").map { String($0) }
        _ = try RawConnection(path: server.unixSocketPath).exchange(RawConnection.encoded(words), replyCount: 1)
    }

    @Test(arguments: [LocalRedisTopology.sentinel, .cluster])
    func worksOnReplicatedServersWithoutAOFOnConsent(topology: LocalRedisTopology) async throws {
        var options = LocalRedisOptions()
        options.topology = topology
        try await withLocalRedis(nodes: 3, options: options) { redis in
            await #expect(throws: StorageError.self) { try await RedisLedger(redis.urls[0]) }
            try await LedgerConformance.check { try await RedisLedger(redis.urls[0] + "&allow-data-loss=true") }
        }
    }

    @Test
    func passesTheLedgerConformanceChecks() async throws {
        try await Self.withServer { server in
            // The second time under the same keys.
            for _ in 0..<2 { try await LedgerConformance.check { try await RedisLedger(server.url) } }
        }
    }

    /// The rights that the user of a ledger needs, and no others.
    @Test
    func minimalPermissionsSuffice() async throws {
        try await Self.withServer { server in
            try Self.send(
                """
                ACL SETUSER ledger reset on >secret ~schedule-ledger/* &schedule-ledger/* +client|setname +eval +evalsha +get \
                +hdel +hget +hgetall +hkeys +hset +info +ping +publish +scan +set +subscribe +time +unlink +zadd +zrangebyscore \
                +zrem +zrevrangebyscore
                """,
                to: server
            )
            let url = "redis://ledger:secret@127.0.0.1:\(server.port)"
            try await LedgerConformance.check { try await RedisLedger(url) }
        }
    }

    // MARK: Decisions at the same time

    @Test
    func noDecisionIsLost() async throws {
        let (count, decisionCount) = try await Self.countTogether(RedisLedgerScripts())
        #expect(count == 200)
        #expect(decisionCount > 200, "no decision had to be made again")
    }

    @Test
    func withoutVersionsDecisionsAreLost() async throws {
        var scripts = RedisLedgerScripts()
        scripts.compareAndSet = scripts.compareAndSet.replacing("~= ARGV[start + 1]", with: "== false")
        try #require(scripts.compareAndSet != RedisLedgerScripts().compareAndSet)
        #expect(try await Self.countTogether(scripts).count < 200)
    }

    /// Eight workers raise a number 25 times each.
    ///
    /// - Returns: the number, and how many decisions were made for it.
    private static func countTogether(_ scripts: RedisLedgerScripts) async throws -> (count: Int, decisionCount: Int) {
        try await withServer { server in
            let ledgers = [
                try await RedisLedger(server.url, scripts: scripts),
                try await RedisLedger(server.url, scripts: scripts),
            ]
            try await add(in: ledgers[0])
            let decisionCount = Shared(0)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for worker in 0..<8 {
                    group.addTask {
                        for _ in 0..<25 {
                            try await ledgers[worker % 2].decide(about: task, lookingUp: nil) { record, _ in
                                decisionCount.change { $0 += 1 }
                                record?.failuresInARow += 1
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            let record = try await ledgers[0].tasks(of: "s", .all).records["t"]
            return (record?.failuresInARow ?? 0, decisionCount.value)
        }
    }

    /// What a connection that has ended still brings to the server was decided before all that was decided since.
    @Test
    func staleWritesAreRefused() async throws {
        try await Self.withServer { server in
            let ledger = try await RedisLedger(server.url)
            func read() async throws -> RedisLedger.VersionedSnapshot { try await ledger.read(.only(["t"]), of: "s") }
            let missing = try await read()
            try await Self.add(in: ledger)
            var reading = try await read()
            var late = try #require(reading.tasks.records["t"])
            late.pause(note: nil, at: Self.start)
            // It changes nothing.
            try await ledger.decide(about: Self.task, lookingUp: nil) { _, _ in }
            #expect(try await !ledger.compareAndSet(["t": late], of: "s", after: reading))
            #expect(try await !ledger.compareAndSet(["t": late], of: "s", after: missing))

            reading = try await read()
            try await ledger.delete(Self.task)
            #expect(try await !ledger.compareAndSet(["t": late], of: "s", after: reading))
            try await Self.add(in: ledger)
            #expect(try await !ledger.compareAndSet(["t": late], of: "s", after: reading))
            let record = try await ledger.tasks(of: "s", .all).records["t"]
            #expect(record != nil && record?.pause == nil)
        }
    }

    // MARK: A server that ends

    /// A worker runs what is due, while its server is killed and started again three times.
    @Test
    func nothingIsLostAndNothingRunsTwice() async throws {
        let (begun, succeeded) = try await Self.runAll(isForgetful: false)
        #expect(begun.count == Self.occurrenceCount)
        #expect(Set(begun).count == begun.count)
        #expect(succeeded.sorted() == begun.sorted())
    }

    @Test
    func occurrencesRunTwiceIfTheServerLosesData() async throws {
        let (begun, _) = try await Self.runAll(isForgetful: true)
        #expect(Set(begun).count < begun.count)
    }

    private static let occurrenceCount = 120

    /// - Returns: the occurrences that were begun, and those that succeeded as the account has it.
    private static func runAll(isForgetful: Bool) async throws -> (begun: [String], succeeded: [String]) {
        try await withServer { server in
            let ledger = try await RedisLedger(server.url)
            try await add(in: ledger)
            if isForgetful { try await server.send("CONFIG", "SET", "appendonly", "no") }
            let timetable = try definition.validated(as: "t")
            let end = start + .seconds(occurrenceCount)
            var begun: [String] = []
            var restart: Task<Void, any Error>?
            for number in 1... {
                let holder = RunRecord.Holder(
                    attemptIdentifier: "\(number)",
                    worker: "w",
                    token: FencingToken(rawValue: Int64(number)),
                    slot: nil
                )
                let answer = try await untilAnswered(by: ledger) { record in
                    record?.claim(holder, at: end, by: timetable)
                }
                guard case .run(let run)? = answer else { break }
                begun.append(run.occurrence.identifier)
                if [30, 60, 90].contains(begun.count) {
                    try await restart?.value
                    restart = Task {
                        await server.kill()
                        try await server.start()
                    }
                }
                _ = try await untilAnswered(by: ledger) { record in
                    record?.finish("\(number)", as: .succeeded, at: end, by: timetable)
                }
            }
            try await restart?.value
            let attempts = try await ledger.runHistory(of: task, since: nil, through: nil, limit: 1_000).compactMap(
                \.attempt
            )
            return (begun, attempts.filter { $0.state == .succeeded }.map(\.occurrence.identifier))
        }
    }

    /// Decides again until the answer is known, as workers do.
    private static func untilAnswered<Answer: Sendable>(
        by ledger: RedisLedger,
        _ decision: @escaping @Sendable (inout TaskRecord?) -> Answer
    ) async throws -> Answer {
        while true {
            do {
                return try await ledger.decide(about: task, lookingUp: nil) { record, _ in decision(&record) }
            } catch let error as StorageError where [.unreachable, .outcomeUnknown].contains(error.code) {
                try await Task.sleep(for: .milliseconds(5))
            }
        }
    }

    @Test
    func listenersAreNotifiedOfChangesAfterARestart() async throws {
        try await Self.withServer { server in
            let ledger = try await RedisLedger(server.url)
            try await Self.add(in: ledger)
            let isPaused = Shared(false)
            let changes = ledger.changes(of: "s")
            let listener = Task {
                for await _ in changes {
                    let record = try? await ledger.tasks(of: "s", .all).records["t"]
                    isPaused.change { $0 = record?.pause != nil }
                }
            }
            defer { listener.cancel() }
            await server.kill()
            try await server.start()
            for isToBePaused in [true, false, true] {
                _ = try await Self.untilAnswered(by: ledger) { record in
                    record?.ownPause = isToBePaused ? TaskRecord.Pause(since: Self.start) : nil
                }
                try await eventually("the listener hears of it") { isPaused.value == isToBePaused }
            }
        }
    }

    // MARK: Servers that will not do

    /// Servers that lose records without a fault, and what is said of them.
    @Test(arguments: [
        (["cluster-enabled yes"], "cluster"),
        (["replicaof 127.0.0.1 1"], "primary"),
        (["maxmemory 100mb", "maxmemory-policy allkeys-lru"], "noeviction"),
        (["appendonly no"], "appendonly yes"),
    ])
    func serversThatLoseRecordsAreRefused(_ configuration: [String], _ remedy: String) async throws {
        try await Self.withServer(configuration) { server in
            let error = await #expect(throws: StorageError.self) { try await RedisLedger(server.url) }
            #expect(error?.code == .refused)
            #expect(error?.message.contains(remedy) == true, "\(String(describing: error))")
            #expect(error?.message.contains("127.0.0.1:\(server.port)") == true)
        }
    }

    /// Workers stand aside as long as their reports fail.
    @Test
    func aServerThatBeginsToLoseRecordsIsRefusedWithTheNextReport() async throws {
        try await Self.withServer { server in
            let ledger = try await RedisLedger(server.url)
            let report = WorkerHeartbeat("w")
            _ = try await ledger.storeHeartbeat(report, of: "s", counter: nil)
            try await server.send("CONFIG", "SET", "appendonly", "no")
            let error = await #expect(throws: StorageError.self) {
                try await ledger.storeHeartbeat(report, of: "s", counter: nil)
            }
            #expect(error?.message.contains("appendonly yes") == true, "\(String(describing: error))")
            try await server.send("CONFIG", "SET", "appendonly", "yes")
            _ = try await ledger.storeHeartbeat(report, of: "s", counter: nil)
        }
    }

    @Test(arguments: [["maxmemory 100mb", "maxmemory-policy volatile-lru"], ["maxmemory-policy allkeys-lru"]])
    func serversThatNeverEvictKeysWithoutATTLAreAccepted(_ configuration: [String]) async throws {
        try await Self.withServer(configuration) { server in _ = try await RedisLedger(server.url) }
    }

    @Test
    func aNewerLayoutIsRefused() async throws {
        try await Self.withServer { server in
            _ = try await RedisLedger(server.url)
            try await server.send("SET", RedisLedgerKeys.layout, "4")
            let error = await #expect(throws: StorageError.self) { try await RedisLedger(server.url) }
            #expect(error?.code == .newerSchema)
        }
    }

    /// Workers go on when it is over.
    @Test(arguments: [
        ("CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0"),
        ("REPLICAOF 127.0.0.1 1", "REPLICAOF NO ONE"),
    ])
    func aServerThatTemporarilyRefusesWritesIsWaitedFor(_ fault: String, _ repair: String) async throws {
        try await Self.withServer { server in
            let ledger = try await RedisLedger(server.url)
            try await Self.add(in: ledger)
            try Self.send(fault, to: server)
            let error = await #expect(throws: StorageError.self) {
                try await ledger.decide(about: Self.task, lookingUp: nil) { record, _ in record?.failuresInARow += 1 }
            }
            #expect(error?.code == .unreachable, "\(String(describing: error))")
            try Self.send(repair, to: server)
            _ = try await Self.untilAnswered(by: ledger) { $0?.failuresInARow += 1 }
            #expect(try await ledger.tasks(of: "s", .all).records["t"]?.failuresInARow == 1)
        }
    }

    @Test
    func errorsContainNoSecrets() async throws {
        try await Self.withServer(["requirepass right-secret"]) { server in
            let urls = [
                "redis://:wrong-secret@127.0.0.1:\(server.port)", "redis://user:wrong-secret@127.0.0.1:\(server.port)",
                "redis://:wrong-secret@127.0.0.1:1", "redis://:wrong-secret@127.0.0.1:port", "wrong-secret",
                "host=127.0.0.1 password=wrong-secret",
            ]
            for url in urls {
                let error = await #expect(throws: StorageError.self) { try await RedisLedger(url) }
                #expect(error.map { !"\($0)".contains("secret") } == true)
            }
        }
    }

    // MARK: What grows

    @Test
    func aLongHistoryIsPurgedAndLeavesNoKey() async throws {
        try await Self.withServer { server in
            let ledger = try await RedisLedger(server.url)
            try await Self.add(in: ledger)
            try await ledger.decide(about: Self.task, lookingUp: nil) { record, _ in
                record?.news = (0..<2_500).map { number in
                    let time = Self.start + .seconds(number)
                    var run = RunRecord(Occurrence("\(number)", .schedule, time), due: time)
                    run.endTime = time
                    return .run(run)
                }
            }
            #expect(try await ledger.purge(Self.task, endedBefore: Self.start + .seconds(2_499)) == 2_499)
            let rest = try await ledger.runHistory(of: Self.task, since: nil, through: nil, limit: 10)
            #expect(rest.map(\.attempt?.occurrence.identifier) == ["2499"])
            #expect(try await ledger.purge(Self.task, endedBefore: Self.start + .seconds(2_500)) == 1)
            #expect(try await server.send("KEYS", "schedule-ledger/*/account/*") == "")
        }
    }

    @Test
    func deadWorkersArePurged() async throws {
        try await Self.withServer { server in
            let ledger = try await RedisLedger(server.url)
            func report(_ worker: String) async throws -> [String] {
                let report = WorkerHeartbeat(worker)
                return try await ledger.storeHeartbeat(report, of: "s", counter: nil).reports.map(\.worker).sorted()
            }
            for worker in ["a", "b"] { _ = try await report(worker) }
            let workers = RedisLedgerKeys(scheduler: "s").workers
            let said = try #require(try await server.send("HGET", workers, "a"))
            let time = try #require(Int64(said.prefix { $0 != " " }))
            try await server.send("HSET", workers, "a", "\(time - 86_400_001)\(said.drop { $0 != " " })")
            #expect(try await report("c") == ["b", "c"])
            #expect(try await server.send("HLEN", workers) == "2")
        }
    }

    // MARK: What is decided

    /// A task that is due each second.
    private static func add(in ledger: RedisLedger) async throws {
        try await ledger.decide(about: task, lookingUp: nil) { record, _ in
            record = TaskRecord(definition, revision: nil, at: start, by: try definition.validated(as: task.task))
        }
    }

    private static let definition = TaskDefinition(
        .every(.seconds(1)),
        catchUp: .all(within: .seconds(3_600), atMost: 1_000)
    )
}
