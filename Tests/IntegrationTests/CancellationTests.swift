// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL
    import FencedStorage
    import Foundation
    import InventoryManagement
    import LeaderElection
    import LocalRedis
    import MicroservicesCoordination
    import RedisTransport
    import Redlock
    import RedlockTesting
    import ResourceAllocation
    import SessionManagement
    import TaskScheduling
    import TestSupport
    import Testing

    /// Every public asynchronous call ends when its task is cancelled, although no server responds.
    @Suite(.timeLimit(.minutes(3)))
    struct CancellationTests {
        /// The calls of each module, by the name of their method.
        private typealias Table = [String: KeyValuePairs<String, @Sendable () async throws -> Any>]

        /// The methods that only await the caller's code, a method in the table, or a transaction of the caller.
        private static let forwarding: Set = [
            "FencedStorage.handle", "FencedStorage.apply", "FencedStorage.rows", "FencedStorage.checkFence",
            "FencedStorage.execute", "FencedStorage.inMemory", "HummingbirdSessionManagement.handle", "SagaHTTP.handle",
            "HummingbirdRedlock.handle",
            "SagaHTTP.send", "MicroservicesCoordination.enqueue", "MicroservicesCoordination.mark",
            "MicroservicesCoordination.marks", "MicroservicesCoordination.removeMarks", "InventoryManagement.set",
        ]

        @Test
        func everyCallEndsWhenItsTaskIsCancelled() async throws {
            try await withLocalRedis(nodes: 1) { redis in
                try await withPostgreSQL { server in
                    try await withFaultProxy(target: .init(port: redis[0].port)) { redisProxy in
                        try await withFaultProxy(target: .init(port: server.port)) { sqlProxy in
                            let table = try await makeTable(
                                redis: "redis://127.0.0.1:\(redisProxy.port)",
                                sql: "postgresql://redlock@127.0.0.1:\(sqlProxy.port)/postgres?sslmode=disable"
                            )
                            let names = table.flatMap { module, calls in calls.map { "\(module).\($0.key)" } }
                            #expect(try Self.publicMethods().subtracting(names + Self.forwarding).sorted() == [])
                            await redisProxy.set(.stall)
                            await sqlProxy.set(.stall)
                            try await cancelAll(of: table)
                        }
                    }
                }
            }
        }

        private func cancelAll(of table: Table) async throws {
            let running = Shared<Set<String>>([])
            let tasks = table.flatMap { module, calls in
                calls.enumerated().map { index, call in
                    let name = "\(module).\(call.key) (\(index))"
                    running.change { $0.insert(name) }
                    return Task.immediate {
                        _ = try? await call.value()
                        running.change { $0.remove(name) }
                    }
                }
            }
            for task in tasks { task.cancel() }
            // The limit is below the timeouts of the stores, which would also end the calls.
            let claims = ["withClaim", "tryClaim", "withPort"].map { "ResourceAllocation.\($0)" }
            try? await eventually(within: .seconds(8)) {
                running.value.allSatisfy { claims.contains(where: $0.hasPrefix) }
            }
            // A cancelled claim also tries to leave its queue for 5 s; its pool would retry for 30 s.
            try? await eventually(within: .seconds(5)) { running.value.isEmpty }
            #expect(running.value.sorted() == [])
        }

        /// Returns `Module.method` for each public asynchronous method in the sources of the library.
        private static func publicMethods() throws -> Set<String> {
            let sources = URL(filePath: #filePath).appending(path: "../../../Sources").standardized.path()
            var methods: Set<String> = []
            for path in try FileManager.default.subpathsOfDirectory(atPath: sources)
            where path.hasSuffix(".swift") && (path.hasPrefix("Core/") || path.hasPrefix("UseCases/")) {
                let text = try String(contentsOfFile: "\(sources)/\(path)", encoding: .utf8)
                for declaration in text.components(separatedBy: "public ").dropFirst() {
                    let signature = declaration.prefix { $0 != "{" }
                    guard let name = signature.prefixMatch(of: /(?:static |mutating )?func (\w+)/)?.1 else { continue }
                    var depth = 0
                    let outside = signature.filter { character in
                        depth += character == "(" ? 1 : character == ")" ? -1 : 0
                        return depth == 0
                    }
                    if outside.contains(" async") { methods.insert("\(path.split(separator: "/")[1]).\(name)") }
                }
            }
            return methods
        }

        private func makeTable(redis: String, sql: String) async throws -> Table {
            let endpoints = [try RedisEndpoint(url: redis)]
            let client = try await RedlockClient.enrolled([redis])
            let (stopping, serving) = try (RedlockClient(nodes: [redis]), RedlockClient(nodes: [redis]))
            let leases = try await ["a", "b", "c"].asyncMap { try await client.acquire($0) }
            let unreleased = try await [stopping.acquire("d"), serving.acquire("e")]
            let (lease, status) = (leases[0], try await client.inspect("a"))
            let owner = lease.ownerToken
            let database = try await PostgreSQLDatabase(sql)
            let (sqlGuard, redisGuard) = try await (PostgreSQLGuard(sql), RedisGuard(redis))
            let elector = { @Sendable in try LeaderElector(client, name: "a", identity: "one") }
            let stock = try await Inventory(database, redlock: client)
            let (lines, key, audit) = (
                [StockLine("seat", 1)], IdempotencyKey("k", created: Date()), try await stock.audit()
            )
            let pool = try await ResourcePool("lab", in: database, redlock: client)
            let units = [UnitDefinition("board", kind: "imx8", protectedBy: .processGroup, needsCleaning: false)]
            try await pool.define(units)
            let claim = try #require(try await pool.tryClaim(UnitRequest("imx8")))
            let ledger = try await ScheduleLedger.sql(database)
            let (log, barrier, id) = try await (SagaLog(database), SagaBarrier(database), SagaID())
            let saga = try SagaDefinition<Int>("idle", version: 1, stages: [.event("go", timeout: .seconds(9))])
            let job = try DelayedJob("job") { (job: JobContext<Int>) in job.payload }
            let coordinator = try await SagaCoordinator(log, redlock: client, definitions: [saga])
            let call = { @Sendable in
                SagaCall(
                    saga: id,
                    step: "s",
                    operation: $0,
                    shard: "s",
                    fencingToken: lease.fencingToken,
                    deadline: .now + 99
                )
            }
            let store = try await SessionStore.sql(database)
            let sessions = try SessionManager(store: store, redlock: client)
            let cookies = try await sessions.withSession(cookieHeaders: []) { try $0.signIn(as: "ann") }
                .setCookieHeaders
            let sessionID = try await store.sessions(of: "ann")[0].id
            let day = Duration.seconds(86_400)
            return [
                "Redlock": [
                    "withLock": { try await client.withLock("a") { _ in } },
                    "withLock": { try await client.withLock("a", mode: .shared) { _ in } },
                    "withLock": { try await client.withLock(["a", "z"]) { _ in } },
                    "withLockIfAvailable": { try await client.withLockIfAvailable("f") { _ in } as Any },
                    "withSlot": { try await client.withSlot(of: "gpu", limit: 2) { _ in } },
                    "withSlotIfAvailable": {
                        try await client.withSlotIfAvailable(of: "gpu", limit: 2) { _ in } as Any
                    },
                    "setUp": { try await RedlockClient.setUp(nodes: redis, logger: .tracing) },
                    "isHealthy": { await client.isHealthy },
                    "acquire": { try await client.acquire("a") },
                    "tryAcquire": { try await client.tryAcquire("g") as Any },
                    "acquireSlot": { try await client.acquireSlot(of: "gpu", limit: 2) },
                    "tryAcquireSlot": { try await client.tryAcquireSlot(of: "gpu", limit: 2) as Any },
                    "ended": { await lease.ended() },
                    "extend": { try await lease.extend() },
                    "extend": { try await client.extend("a", ownerToken: owner, ttl: .seconds(9)) },
                    "release": { await leases[1].release() },
                    "release": { try await client.release("a", ownerToken: owner) },
                    "detach": { await leases[2].detach() },
                    "inspect": { try await client.inspect("a") },
                    "inspectSlots": { try await client.inspectSlots(of: "gpu") },
                    "locks": { try await client.locks() },
                    "next": { try await client.changes().contains { _ in false } },
                    "recordedGrants": { try await client.recordedGrants(of: "a") },
                    "releaseByForce": { try await client.releaseByForce(status) },
                    "raiseFence": { try await client.raiseFence(of: "a", toAtLeast: lease.fencingToken) },
                    "diagnose": { try await client.diagnose() },
                    "waitForQuarantine": { try await client.waitForQuarantine() },
                    "enrolNewSet": { try await RedlockClient.enrolNewSet(nodes: [redis]) },
                    "updateSet": { try await RedlockClient.updateSet(endpoints: endpoints) },
                    "prepareNodes": { try await RedlockClient.prepareNodes(endpoints: endpoints) },
                    "shutdown": { (await stopping.shutdown(graceTime: day), unreleased) },
                    "run": { (try await serving.run(), unreleased) },
                ],
                "FencedStorage": [
                    "init": { try await PostgreSQLDatabase(sql) },
                    "openDatabase": { try await StoreAddress(sql)?.openDatabase() as Any },
                    "transaction": { try await database.transaction(.reading, by: nil) { try $0.rows("SELECT 1") } },
                    "run": { try await database.run("SELECT 1") },
                    "read": { try await database.read { try $0.rows("SELECT 1") } },
                    "write": { try await database.write(under: lease) { try $0.rows("SELECT 1") } },
                    "write": { try await sqlGuard.write(lease) { try await $0.query("SELECT 1") } },
                    "query": { try await sqlGuard.write(lease) { try await $0.query("SELECT 1") } },
                    "highestToken": { try await database.highestToken(of: FencedResource("a")) as Any },
                    "highestToken": { try await redisGuard.highestToken(of: FencedResource("a")) as Any },
                    "purgeTokens": { try await database.purgeTokens(olderThan: day) },
                    "resolve": { try await database.resolve { try $0.rows("SELECT 1") } },
                    "migrate": { try await database.migrate("test", []) },
                ],
                "LeaderElection": [
                    "run": { try await elector().run { _ in } },
                    "withLeadership": { try await elector().withLeadership { _ in } },
                    "handOver": { try await elector().handOver(to: "two", within: day) },
                    "currentLeader": { try await elector().currentLeader() as Any },
                    "candidates": { try await elector().candidates() },
                    "history": { try await elector().history() },
                    "next": { try await elector().observe().contains { _ in false } },
                ],
                "InventoryManagement": [
                    "init": { try await Inventory(database) },
                    "run": { try await stock.run() },
                    "audit": { try await stock.audit() },
                    "repair": { try await stock.repair(audit) },
                    "withCount": { try await stock.withCount(of: "seat", at: "hall") { _ in } },
                    "withTurn": { try await stock.withTurn(in: "sale", size: 1) {} },
                    "reserve": { try await stock.reserve(lines, for: .seconds(9), key: key) },
                    "extend": { try await stock.extend("k", for: .seconds(9)) },
                    "commit": { try await stock.commit("k") },
                    "split": { try await stock.split(lines, of: "j", as: key) },
                    "release": { try await stock.release("k") },
                    "takeBack": { try await stock.takeBack(lines, of: "j", key: key, .cancelled) },
                    "hold": { try await stock.hold("k") },
                    "receive": { try await stock.receive(lines, at: "hall", key: key) },
                    "transfer": { try await stock.transfer(lines, from: "hall", to: "yard", key: key) },
                    "adjust": { try await stock.adjust("seat", at: "hall", by: 1, key: key) },
                    "define": { try await stock.define("seat", at: "hall") },
                    "levels": { try await stock.levels() },
                    "forEachPageOfLevels": { try await stock.forEachPageOfLevels { _ in } },
                    "remove": { try await stock.remove("seat") },
                    "purgeMovements": { try await stock.purgeMovements(olderThan: day) },
                    "importQuantities": { try await stock.importQuantities([StockQuantity("seat", at: "hall", 1)]) },
                    "activeHolds": { try await stock.activeHolds() },
                    "history": { try await stock.history(of: "seat") },
                ],
                "ResourceAllocation": [
                    "init": { try await ResourcePool("other", in: database, redlock: client) },
                    "run": { try await pool.cleaner(for: "imx8") { _ in }.run() },
                    "withClaim": { try await pool.withClaim(UnitRequest("imx8")) { _ in } },
                    "withPort": { try await pool.withPort { _ in } },
                    "tryClaim": { try await pool.tryClaim(UnitRequest("imx8")) as Any },
                    "giveBack": { try await claim.giveBack() },
                    "units": { try await pool.units() },
                    "claims": { try await pool.claims() },
                    "explainWait": { try await pool.explainWait(of: "job") as Any },
                    "history": { try await pool.history(of: "board") },
                    "define": { try await pool.define(units) },
                    "drain": { try await pool.drain("board") },
                    "bench": { try await pool.bench("board", because: "test") },
                    "restore": { try await pool.restore("board") },
                    "restoreAll": { try await pool.restoreAll() },
                    "markClean": { try await pool.markClean("board") },
                    "markAllClean": { try await pool.markAllClean() },
                    "distrust": { try await pool.distrust(because: "test") },
                    "reserve": { try await pool.reserve("board", for: "ann", until: .now + 99) },
                    "unreserve": { try await pool.unreserve("board") },
                    "revoke": { try await pool.revoke("board", after: day, because: "test") },
                ],
                "TaskScheduling": [
                    "run": { try await TaskScheduler(client, name: "s", ledger: ledger, worker: "one").run() },
                    "sql": { try await ScheduleLedger.sql(database) },
                    "redis": { try await ScheduleLedger.redis(redis) },
                    "forget": { try await ledger.forget("t", in: "s") },
                    "purge": { try await ledger.purge("s", olderThan: day) },
                    "failures": { try await ledger.failures(of: "s", since: .now) },
                    "afterRestore": { try await ledger.afterRestore("s") },
                    "schedulers": { try await ledger.schedulers() },
                    "status": { try await ledger.status(of: "s") },
                    "problems": { try await ledger.problems(of: "s") },
                    "workers": { try await ledger.workers(of: "s") },
                    "account": { try await ledger.account(of: "t", in: "s") },
                    "undecided": { try await ledger.undecided(of: "t", in: "s") },
                    "triggeredRun": { try await ledger.triggeredRun(of: "t", in: "s", key: "k") as Any },
                    "cancel": { try await ledger.cancel("t", in: "s") },
                    "trigger": { try await ledger.trigger("t", in: "s", key: "k") },
                    "pause": { try await ledger.pause("t", in: "s") },
                    "resume": { try await ledger.resume("t", in: "s") },
                    "pauseAll": { try await ledger.pauseAll(in: "s") },
                    "resumeAll": { try await ledger.resumeAll(in: "s") },
                    "adopt": { try await ledger.adopt("t", in: "s") },
                    "backfill": {
                        try await ledger.backfill("t", in: "s", key: "k", from: .now - 99, through: .now) as Any
                    },
                    "endBackfills": { try await ledger.endBackfills(of: "t", in: "s") },
                ],
                "MicroservicesCoordination": [
                    "init": { try await SagaCoordinator(log, redlock: client, definitions: [saga]) },
                    "run": { try await coordinator.run() },
                    "run": { try await barrier.run(call(.action)) { _ in } },
                    "compensate": { try await barrier.compensate(call(.compensation)) { _ in } },
                    "runExternal": { try await barrier.runExternal(call(.action), action: {}, compensation: {}) },
                    "purge": { try await barrier.purge(olderThan: day) },
                    "purge": { try await log.purge(olderThan: day) },
                    "start": { try await log.start(saga, key: "k", 1) },
                    "id": { try await log.id(of: saga, key: "k") as Any },
                    "enqueue": { try await log.enqueue(job, key: "k", 1) },
                    "state": { try await log.state(of: job, key: "k") as Any },
                    "status": { try await log.status(of: id) },
                    "sagas": { try await log.sagas() },
                    "timeline": { try await log.timeline(of: id) },
                    "input": { try await log.input(of: id) },
                    "retry": { try await log.retry(id, by: "ann") },
                    "resolve": { try await log.resolve(id, step: "go", as: .undone, by: "ann", note: "test") },
                    "signal": { try await log.signal(id, event: "go") },
                    "cancel": { try await log.cancel(id) },
                    "result": { try await log.result(of: id) },
                    "result": { try await log.result(of: id, timeout: day) as Any },
                    "statistics": { try await log.statistics() },
                ],
                "SessionManagement": [
                    "sql": { try await SessionStore.sql(database) },
                    "redis": { try await SessionStore.redis(redis) },
                    "sessions": { try await store.sessions(of: "ann") },
                    "end": { try await store.end(sessionID) },
                    "signOutEverywhere": { try await store.signOutEverywhere("ann") },
                    "withSession": { try await sessions.withSession(cookieHeaders: cookies) { _ in } },
                    "withAccess": {
                        try await sessions.withSession(cookieHeaders: []) { session in
                            try await session.withAccess(.exclusive()) { try session.signIn(as: "bob") }
                        }
                    },
                    "close": {
                        try await sessions.withSession(cookieHeaders: []) { session in
                            try session.signIn(as: "bob")
                            try await session.close()
                        }
                    },
                ],
            ]
        }
    }
#endif
