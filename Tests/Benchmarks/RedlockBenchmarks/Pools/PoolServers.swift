// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL && SQLite

    import FencedStorage
    import Foundation
    import LocalRedis
    import Redlock
    import ResourceAllocation
    import Synchronization

    /// A database server, lock nodes and a device, and what uses them.
    struct PoolServers {
        private static let unitCount = 64

        private let postgreSQL: LocalPostgreSQL
        private let redis: LocalRedisSet
        private let folder: TemporaryFolder

        /// Runs the body with new servers, and removes them afterwards.
        static func with(_ body: (PoolServers) async throws -> Void) async throws {
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            try await LocalPostgreSQL.with { postgreSQL in
                try await withLocalRedis(nodes: 3) { redis in
                    try await RedlockClient.enrolNewSet(nodes: redis.urls)
                    let servers = PoolServers(postgreSQL: postgreSQL, redis: redis, folder: folder)
                    try await servers.prepare()
                    try await body(servers)
                }
            }
        }

        private func prepare() async throws {
            try await withPool { pool, database in
                try await pool.define(Self.units(Self.unitCount))
                try await database.write { transaction in
                    try transaction.run("CREATE TABLE bare_units (name text PRIMARY KEY, holder text)")
                    try transaction.run(
                        "INSERT INTO bare_units SELECT 'unit-' || number FROM generate_series(1, \(Self.unitCount)) AS number"
                    )
                }
            }
        }

        private static func units(_ count: Int) -> [UnitDefinition] {
            (0..<count).map { UnitDefinition("unit-\($0)", kind: "board", protectedBy: .processGroup) }
        }

        /// Measures a row once more.
        func measure(_ row: PoolRow, seconds: Double) async throws -> RateMeasurement {
            switch (row.workload, row.subject) {
            case (.claim, .statements): try await measureStatements(tasks: row.tasks, seconds: seconds)
            case (.claim, _): try await measureClaims(tasks: row.tasks, seconds: seconds)
            case (.gap, _): try await measureGaps(seconds: seconds)
            case (.matching, _): measureMatching()
            case (.gate, let subject): try await measureDevice(isBehindGate: subject == .gate, seconds: seconds)
            }
        }

        // MARK: Claims

        /// Opens the pool as a process of its own would.
        private func withPool<Value>(
            _ name: String = "lab",
            _ body: (ResourcePool, PostgreSQLDatabase) async throws -> Value
        ) async throws -> Value {
            var settings = PostgreSQLDatabase.Configuration()
            settings.maximumConnections = 16
            let database = try await PostgreSQLDatabase(postgreSQL.connectionString(), configuration: settings)
            let redlock = try RedlockClient(nodes: redis.urls)
            let outcome: Result<Value, any Error>
            do {
                outcome = .success(
                    try await body(try await ResourcePool(name, in: database, redlock: redlock), database)
                )
            } catch {
                outcome = .failure(error)
            }
            await redlock.shutdown()
            database.shutdown()
            return try outcome.get()
        }

        private func measureClaims(tasks: Int, seconds: Double) async throws -> RateMeasurement {
            try await withPool { pool, _ in
                try await RateMeasurement(tasks: tasks, seconds: seconds) {
                    try await pool.withClaim(UnitRequest("board")) { _ in }
                }
            }
        }

        private func measureStatements(tasks: Int, seconds: Double) async throws -> RateMeasurement {
            try await withPool { _, database in
                try await RateMeasurement(tasks: tasks, seconds: seconds) {
                    let unit = try await database.write { transaction -> String in
                        let row = try transaction.row(
                            "SELECT name FROM bare_units WHERE holder IS NULL LIMIT 1 FOR UPDATE SKIP LOCKED"
                        )
                        guard let unit: String = try row?.get("name") else { throw BenchmarkError("no unit is free") }
                        try transaction.run("UPDATE bare_units SET holder = 'me' WHERE name = \(unit)")
                        return unit
                    }
                    try await database.write {
                        try $0.run("UPDATE bare_units SET holder = NULL WHERE name = \(unit)")
                    }
                }
            }
        }

        /// Has two processes use one unit in turn: each waits for the other.
        private func measureGaps(seconds: Double) async throws -> RateMeasurement {
            try await withPool("single") { one, _ in
                try await one.define(Self.units(1))
                return try await withPool("single") { other, _ in
                    let record = GapRecord()
                    let end = ContinuousClock.now + .seconds(seconds)
                    try await withThrowingTaskGroup(of: Void.self) { group in
                        for pool in [one, other] {
                            group.addTask {
                                while .now < end {
                                    try await pool.withClaim(UnitRequest("board")) { _ in
                                        record.useBegins()
                                        // So long that the other process waits by then.
                                        try await Task.sleep(for: .milliseconds(20))
                                        record.useEnds()
                                    }
                                }
                            }
                        }
                        try await group.waitForAll()
                    }
                    return RateMeasurement(latency: Latency(nanoseconds: record.gaps))
                }
            }
        }

        private func measureMatching() -> RateMeasurement {
            let units = (0..<10_000).map { number in
                let attributes = ["ram": "\(number % 8)"]
                return UnitDefinition(
                    "u\(number)",
                    kind: "kind-\(number % 3)",
                    attributes: attributes,
                    protectedBy: .isolation
                )
            }
            let requests = (0..<1_000).map { number in
                UnitRequest("kind-\(number % 3)", count: 1 + number % 4, where: .atLeast("ram", Double(number % 3)))
            }
            let times = (0..<10).map { _ in
                let start = ContinuousClock.now
                var matcher = UnitMatcher(free: units)
                for request in requests { _ = matcher.take(request) }
                return Int64((ContinuousClock.now - start) / .nanoseconds(1))
            }
            return RateMeasurement(latency: Latency(nanoseconds: times))
        }

        // MARK: Gates

        private func measureDevice(isBehindGate: Bool, seconds: Double) async throws -> RateMeasurement {
            let device = try await BenchmarkDevice()
            let outcome: Result<RateMeasurement, any Error>
            do {
                outcome = .success(
                    try await withAddress(of: device, isBehindGate: isBehindGate) { address in
                        let times = try await device.answerTimes(at: address, seconds: seconds / 2)
                        return RateMeasurement(
                            perSecond: try await device.megabytesPerSecond(at: address, seconds: seconds / 2),
                            latency: Latency(nanoseconds: times)
                        )
                    }
                )
            } catch {
                outcome = .failure(error)
            }
            await device.stop()
            return try outcome.get()
        }

        private func withAddress(
            of device: BenchmarkDevice,
            isBehindGate: Bool,
            _ body: (String) async throws -> RateMeasurement
        ) async throws -> RateMeasurement {
            guard isBehindGate else { return try await body(device.address) }
            let (addresses, began) = AsyncStream.makeStream(of: GateAddress.self)
            let gate = UnitGate(
                of: "device",
                before: try GateAddress(device.address),
                at: try GateAddress("127.0.0.1:0"),
                keepingTokenIn: folder.url("gate-\(UUID())").path,
                began: { began.yield($0) }
            )
            let service = Task { try await gate.run() }
            defer { service.cancel() }
            guard let address = await addresses.first(where: { _ in true }) else { throw BenchmarkError("no gate") }
            return try await withPool("devices") { pool, _ in
                try await pool.define([UnitDefinition("device", kind: "device", protectedBy: .gate(address))])
                return try await pool.withClaim(UnitRequest("device")) { claim in
                    try await body(claim.units[0].address ?? "")
                }
            }
        }
    }

    /// How long a unit had no user, though one waited.
    private final class GapRecord: Sendable {
        private struct State {
            var lastEnd: ContinuousClock.Instant?
            var gaps: [Int64] = []
        }

        private let state = Mutex(State())

        /// In nanoseconds.
        var gaps: [Int64] { state.withLock(\.gaps) }

        func useBegins() {
            state.withLock { state in
                guard let lastEnd = state.lastEnd else { return }
                state.gaps.append(Int64((ContinuousClock.now - lastEnd) / .nanoseconds(1)))
            }
        }

        func useEnds() { state.withLock { $0.lastEnd = .now } }
    }

#endif
