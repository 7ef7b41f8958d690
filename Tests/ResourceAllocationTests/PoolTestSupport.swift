// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import FencedStorage
    import LocalRedis
    import Redlock
    import ResourceAllocation
    import Synchronization
    import TestSupport

    /// What a test works with: two processes of one pool, each with a client of its own.
    struct PoolSite: Sendable {
        let pools: [ResourcePool]
        let clients: [RedlockClient]
        let database: any SQLDatabase
        let redis: LocalRedisSet

        /// So short that a test does not wait for long.
        static let lockTTL = Duration.seconds(2)

        var pool: ResourcePool { pools[0] }
        var otherPool: ResourcePool { pools[1] }
    }

    /// Runs the body with a pool of boards.
    func withPool(
        boards: Int = 4,
        protectedBy protection: UnitProtection = .processGroup,
        in database: (any SQLDatabase)? = nil,
        _ body: (PoolSite) async throws -> Void
    ) async throws {
        try await withLocalRedis(nodes: 3) { redis in
            var configuration = RedlockConfiguration()
            configuration.maximumTTL = PoolSite.lockTTL
            // Other tests keep the machine busy.
            configuration.nodeTimeout = .milliseconds(200)
            configuration.awaitsNeededReplies = true
            try await RedlockClient.enrolNewSet(nodes: redis.urls, configuration: configuration)
            let database = if let database { database } else { try await SQLiteDatabase.inMemory() as any SQLDatabase }
            var (clients, pools) = ([RedlockClient](), [ResourcePool]())
            for _ in 0..<2 {
                clients.append(try RedlockClient(nodes: redis.urls, configuration: configuration))
                pools.append(try await .quick("lab", in: database, clients[clients.count - 1]))
            }
            try await pools[0].define(
                (0..<boards).map { UnitDefinition("board-\($0)", kind: "board", protectedBy: protection) }
            )
            let outcome: Result<Void, any Error>
            do {
                outcome = .success(
                    try await body(PoolSite(pools: pools, clients: clients, database: database, redis: redis))
                )
            } catch {
                outcome = .failure(error)
            }
            for client in clients { await client.shutdown() }
            try outcome.get()
        }
    }

    extension ResourcePool {
        static func quick(_ name: String, in database: any SQLDatabase, _ client: RedlockClient) async throws
            -> ResourcePool
        {
            var configuration = Configuration()
            configuration.lockTTL = PoolSite.lockTTL
            return try await ResourcePool(name, in: database, redlock: client, configuration: configuration)
        }

        func state(of unit: String) async throws -> UnitState? {
            try await units().first { $0.definition.name == unit }?.state
        }
    }

    /// Which units are in use, as the holders of one process see it, and how often one was in two hands.
    final class UnitWatch: Sendable {
        private let units = Mutex<Set<String>>([])
        private let doubles = Mutex(0)

        var doubleUses: Int { doubles.withLock { $0 } }

        func use<Value>(_ claim: UnitClaim, _ body: () async throws -> Value) async rethrows -> Value {
            let names = claim.units.map(\.name)
            units.withLock { units in
                for name in names where !units.insert(name).inserted { doubles.withLock { $0 += 1 } }
            }
            defer { units.withLock { $0.subtract(names) } }
            return try await body()
        }
    }

#endif
