// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL && SQLite

    import FencedStorage
    import Foundation
    import InventoryManagement

    /// A database server with a stock, and what buys from it.
    struct StockServers {
        private static let articleCount = 1_000
        /// How many processes share the buyers of a popular article.
        private static let processCount = 4
        private static let popular = "popular"

        private let postgreSQL: LocalPostgreSQL
        private let folder: TemporaryFolder

        /// Runs the body with a new server that has more units than anything could sell, and removes it afterwards.
        static func with(_ body: (StockServers) async throws -> Void) async throws {
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            try await LocalPostgreSQL.with { postgreSQL in
                let servers = StockServers(postgreSQL: postgreSQL, folder: folder)
                try await servers.prepare()
                try await body(servers)
            }
        }

        /// Measures a row once more.
        func measure(_ row: inout StockRow, seconds: Double) async throws {
            let before = try await deadlockCount()
            var measurement =
                switch (row.workload, row.subject) {
                case (_, .conditionalUpdate): try await measureLimit(buyers: row.buyers, seconds: seconds)
                case (_, .rowLock): try await measureRowLocks(buyers: row.buyers, seconds: seconds)
                case (.file, .reserve): try await measureFile(buyers: row.buyers, seconds: seconds)
                case (.spread, .reserve):
                    try await measureReservations(buyers: row.buyers, processes: 1, seconds: seconds) {
                        "article-\($0 % Self.articleCount)"
                    }
                case (.popular, .reserve):
                    try await measureReservations(buyers: row.buyers, processes: Self.processCount, seconds: seconds) {
                        _ in Self.popular
                    }
                }
            measurement.deadlocks = try await deadlockCount() - before
            row.rounds.append(measurement)
        }

        // MARK: The stock

        private func prepare() async throws {
            let database = try await PostgreSQLDatabase(postgreSQL.connectionString())
            defer { database.shutdown() }
            try await Self.fill(try await Inventory(database))
            try await database.write { transaction in
                try transaction.run("CREATE TABLE bare_stock (sku text PRIMARY KEY, units bigint NOT NULL)")
                try transaction.run("INSERT INTO bare_stock SELECT sku, on_hand FROM stock_levels")
                try transaction.run("CREATE TABLE bare_orders (id text PRIMARY KEY, sku text NOT NULL)")
            }
            try Self.limitStatements.write(to: folder.url("update.sql"), atomically: true, encoding: .utf8)
        }

        private static func fill(_ stock: Inventory) async throws {
            let lines =
                (0..<articleCount).map { StockLine("article-\($0)", 1_000_000) } + [StockLine(popular, 100_000_000)]
            try await stock.receive(lines, at: "here", key: IdempotencyKey("delivery-\(UUID())", created: .now))
        }

        private func deadlockCount() async throws -> Int {
            let database = try await PostgreSQLDatabase(postgreSQL.connectionString())
            defer { database.shutdown() }
            return try await database.read {
                try $0.row("SELECT deadlocks FROM pg_stat_database WHERE datname = current_database()")?.get(
                    "deadlocks"
                ) ?? 0
            }
        }

        // MARK: Reservations

        private func measureReservations(
            buyers: Int,
            processes: Int,
            seconds: Double,
            article: @escaping @Sendable (Int) -> String
        ) async throws -> StockMeasurement {
            var (databases, stocks) = ([PostgreSQLDatabase](), [Inventory]())
            defer { for database in databases { database.shutdown() } }
            for _ in 0..<processes {
                databases.append(try await PostgreSQLDatabase(postgreSQL.connectionString()))
                stocks.append(try await Inventory(databases[databases.count - 1]))
            }
            return try await Self.measure(buyers: buyers, seconds: seconds) { [stocks] buyer, order in
                try await Self.reserve(article(order), in: stocks[buyer % stocks.count])
            }
        }

        private func measureFile(buyers: Int, seconds: Double) async throws -> StockMeasurement {
            let stock = try await Inventory(SQLiteDatabase(path: folder.url("stock-\(UUID()).sqlite").path))
            try await Self.fill(stock)
            return try await Self.measure(buyers: buyers, seconds: seconds) { _, order in
                try await Self.reserve("article-\(order % Self.articleCount)", in: stock)
            }
        }

        private static func reserve(_ sku: String, in stock: Inventory) async throws {
            let key = IdempotencyKey(UUID().uuidString, created: .now)
            _ = try await stock.reserve([StockLine(sku, 1)], for: .seconds(900), key: key)
        }

        /// Has buyers come one behind the other, each as soon as the one before has an answer.
        private static func measure(
            buyers: Int,
            seconds: Double,
            _ buy: @escaping @Sendable (_ buyer: Int, _ order: Int) async throws -> Void
        ) async throws -> StockMeasurement {
            let begun = ContinuousClock.now
            let end = begun + .seconds(seconds)
            let times = try await withThrowingTaskGroup(of: [Int64].self) { group in
                for buyer in 0..<buyers {
                    group.addTask {
                        var (times, order) = ([Int64](), buyer)
                        while true {
                            let start = ContinuousClock.now
                            guard start < end else { return times }
                            try await buy(buyer, order)
                            times.append(Int64((ContinuousClock.now - start) / .nanoseconds(1)))
                            order += buyers
                        }
                    }
                }
                return try await group.reduce(into: []) { $0 += $1 }
            }
            var record = LatencyRecord()
            for time in times { record.record(nanoseconds: time) }
            let duration = (ContinuousClock.now - begun) / .seconds(1)
            return StockMeasurement(seconds: duration, sales: times.count, latency: record.latency)
        }

        // MARK: What it is compared with

        private func measureRowLocks(buyers: Int, seconds: Double) async throws -> StockMeasurement {
            var configuration = PostgreSQLDatabase.Configuration()
            configuration.maximumConnections = buyers
            let database = try await PostgreSQLDatabase(postgreSQL.connectionString(), configuration: configuration)
            defer { database.shutdown() }
            return try await Self.measure(buyers: buyers, seconds: seconds) { _, _ in
                let order = UUID().uuidString
                try await database.write { transaction in
                    let row = try transaction.row("SELECT units FROM bare_stock WHERE sku = \(Self.popular) FOR UPDATE")
                    guard let units: Int = try row?.get("units"), units > 0 else { return }
                    try transaction.run("UPDATE bare_stock SET units = \(units - 1) WHERE sku = \(Self.popular)")
                    try transaction.run("INSERT INTO bare_orders (id, sku) VALUES (\(order), \(Self.popular))")
                }
            }
        }

        private static let limitStatements = """
            \\set article random(0, \(articleCount - 1))
            UPDATE bare_stock SET units = units - 1 WHERE sku = 'article-' || :article AND units >= 1;

            """

        private func measureLimit(buyers: Int, seconds: Double) async throws -> StockMeasurement {
            let duration = max(1, Int(seconds.rounded()))
            let count = try await postgreSQL.runStatements(
                in: folder.url("update.sql"),
                clients: buyers,
                seconds: duration
            )
            return StockMeasurement(seconds: Double(duration), sales: count)
        }
    }

#endif
