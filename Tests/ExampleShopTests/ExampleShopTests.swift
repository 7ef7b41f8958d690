// SPDX-License-Identifier: Apache-2.0

#if Hummingbird && SQLite && PostgreSQL

    import FencedStorage
    import Foundation
    import InventoryManagement
    import LocalRedis
    import Redlock
    import TaskScheduling
    import TestSupport
    import Testing

    /// The example shop as its processes, while they and the lock servers fail.
    @Suite(.serialized, .timeLimit(.minutes(5)))
    struct ExampleShopTests {
        @Test
        func nothingIsLostInSQLite() async throws {
            try await withFolder {
                try await trial(database: "sqlite:\($0.path)/shop.db", bank: "sqlite:\($0.path)/bank.db", in: $0)
            }
        }

        @Test
        func nothingIsLostInPostgreSQL() async throws {
            try await withPostgreSQL { server in
                try await withFolder {
                    try await trial(
                        database: server.url,
                        bank: server.newDatabase("bank"),
                        in: $0,
                        restart: server.crash
                    )
                }
            }
        }

        private func trial(database: String, bank: String, in folder: URL, restart: () async throws -> Void = {})
            async throws
        {
            try await withLocalRedis(nodes: 3) { redis in
                try await RedlockClient.enrolNewSet(nodes: redis.urls)
                let servers = try await ShopServers(
                    count: 2,
                    nodes: redis.urls,
                    database: database,
                    bank: bank,
                    in: folder
                )
                defer { servers.end() }
                let books = try await ShopBooks(database: database, bank: bank, printers: folder)
                let ledger = try await ScheduleLedger.sql(books.shop)
                try await eventually("a leader has the task") { try await !ledger.status(of: "shop").isEmpty }
                let now = Date()
                let reportCount = try await ledger.backfill(
                    "sales-report",
                    in: "shop",
                    key: "trial",
                    from: now - 6 * 86_400,
                    through: now,
                    pace: .seconds(1)
                )

                async let orders = withThrowingTaskGroup(of: [String].self) { group in
                    for number in 0..<6 {
                        group.addTask { try await Buyer("buyer\(number)", at: servers).shop(orders: 6) }
                    }
                    return try await group.reduce(into: []) { $0 += $1 }
                }
                for (step, server) in [0, 1, 0].enumerated() {
                    try await eventually("orders are under way", within: .seconds(90)) {
                        ((try? await books.orderCount()) ?? 0) > 6 + 8 * step
                    }
                    try await servers.killAndStart(server)
                    if step == 0 { await redis[2].kill() }
                    if step == 1 { try await restart() }
                }
                try await servers.stop(1, for: .seconds(3))
                let acknowledged = try await orders
                try await eventually("all has ended", within: .seconds(120)) {
                    let isIdle = try await ledger.status(of: "shop")[0].isIdle
                    return try await books.openOrderCount() == 0 && isIdle
                }

                #expect(try await books.violations(acknowledged: acknowledged, reportCount: reportCount ?? 0) == [])
                #expect(servers.areAllRunning)

                let closed = Buyer("closed", at: servers)
                _ = try await closed.shop(orders: 0)
                try await books.bank.run("DELETE FROM accounts WHERE name = 'closed'")
                #expect(try await closed.isSignedOutByAnOrder())

                // The control: a charge that came twice is found.
                try await books.bank.run("UPDATE accounts SET cents = cents + 900 WHERE name = 'the shop'")
                #expect(
                    try await books.violations(acknowledged: acknowledged, reportCount: reportCount ?? 0).count == 2
                )
            }
        }
    }

    extension TaskStatus {
        fileprivate var isIdle: Bool { backfillCount == 0 && running.isEmpty && waiting.isEmpty }
    }

    /// All that the shop has written down, read without its code.
    private struct ShopBooks {
        let shop: any SQLDatabase
        let bank: any SQLDatabase
        let printers: URL

        init(database: String, bank: String, printers: URL) async throws {
            func open(_ url: String) async throws -> any SQLDatabase {
                url.hasPrefix("sqlite:")
                    ? try await SQLiteDatabase(path: String(url.dropFirst(7))) : try await PostgreSQLDatabase(url)
            }
            (shop, self.bank, self.printers) = (try await open(database), try await open(bank), printers)
        }

        private func number(_ query: SQL, in database: any SQLDatabase) async throws -> Int {
            try await database.read {
                try $0.row("SELECT CAST((\(sql: query)) AS bigint) AS number")?.get("number") ?? 0
            }
        }

        func orderCount() async throws -> Int { try await number("SELECT count(*) FROM orders", in: shop) }

        func openOrderCount() async throws -> Int {
            try await number("SELECT count(*) FROM orders WHERE state NOT IN ('shipped', 'cancelled')", in: shop)
        }

        func violations(acknowledged: [String], reportCount: Int) async throws -> [String] {
            let orders = try await shop.read { transaction in
                try transaction.rows("SELECT * FROM orders").map {
                    (
                        id: try $0.get("id", as: String.self), items: try $0.get("items", as: String.self),
                        cents: try $0.get("cents", as: Int.self),
                        isShipped: try $0.get("state", as: String.self) == "shipped"
                    )
                }
            }
            let shipped = orders.filter(\.isShipped)
            let audit = try await Inventory(shop).audit()
            let labels = try ["left", "right"].map {
                try String(contentsOf: printers.appending(path: $0), encoding: .utf8)
            }.joined()
            func isGone(_ sku: String, of first: Int) -> Bool {
                let sold = shipped.flatMap { $0.items.matches(of: /(\d+) × (\w+)/) }.filter { $0.2 == sku }.compactMap {
                    Int($0.1)
                }
                let level = audit.entries.first { $0.level.sku == sku }?.level
                return level?.onHand == first - sold.reduce(0, +) && level?.held == 0
            }
            let rules: [(String, Bool)] = [
                ("orders were shipped, and others cancelled", shipped.count > 10 && shipped.count < orders.count),
                (
                    "each order that was acknowledged is there, and no other",
                    orders.map(\.id).sorted() == acknowledged.sorted()
                ),
                (
                    "all money is there",
                    try await number("SELECT sum(cents) - 10000 * (count(*) - 1) FROM accounts", in: bank) == 0
                ),
                (
                    "the shop has the price of what it shipped",
                    try await number("SELECT cents FROM accounts WHERE name = 'the shop'", in: bank)
                        == shipped.reduce(0) { $0 + $1.cents }
                ),
                ("what was shipped is gone, and nothing else", isGone("mug", of: 200) && isGone("poster", of: 3)),
                ("the audit agrees", audit.differences.isEmpty),
                (
                    "each parcel has a whole label",
                    try shipped.allSatisfy { labels.contains(try Regex("order \($0.id)\nfor \\w+\n\($0.items)\n\n")) }
                ),
                (
                    "each report is there once",
                    try await number("SELECT count(*) - count(DISTINCT time) FROM reports", in: shop) == 0
                        && reportCount > 0
                ),
                ("no report is missing", try await number("SELECT count(*) FROM reports", in: shop) >= reportCount),
            ]
            return rules.filter { !$0.1 }.map(\.0)
        }
    }

#endif
