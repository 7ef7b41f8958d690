// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL
    import FencedStorage
    import InventoryManagement
    import RedlockTesting
    import TestSupport
    import Testing

    struct RoundTripTests {
        /// The round trips of the second of two runs, whose statements are prepared.
        private func roundTrips(_ body: (Inventory, PostgreSQLDatabase, Int64) async throws -> Void) async throws -> Int
        {
            try await withPostgreSQL { server in
                try await withFaultProxy(target: .init(port: server.port)) { proxy in
                    let url = server.url.replacing("port=\(server.port)", with: "port=\(proxy.port)")
                    let database = try await PostgreSQLDatabase(url, configuration: .init(maximumConnections: 1))
                    let stock = try await Inventory(database)
                    try await stock.add(10, of: "mug")
                    try await body(stock, database, 1)
                    let before = proxy.statistics.roundTrips
                    try await body(stock, database, 2)
                    return proxy.statistics.roundTrips - before
                }
            }
        }

        @Test
        func reserveAndCommitTakeSix() async throws {
            #expect(try await roundTrips { stock, _, _ in try await stock.commit(stock.hold(1, of: "mug").key) } == 6)
        }

        @Test
        func theFirstFencedWriteOfAGrantTakesThree() async throws {
            let count = try await roundTrips { _, database, token in
                _ = try await database.write(under: ReceivedGrant("a", FencingToken(rawValue: token))) {
                    try $0.run("UPDATE stock_memory SET oldest_key_ms = 0")
                }
            }
            #expect(count == 3)
        }

    }
#endif
