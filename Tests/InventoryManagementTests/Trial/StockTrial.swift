// SPDX-License-Identifier: Apache-2.0

#if GRDB && SQLite && PostgreSQL && os(Linux)

    import FencedStorage
    import Foundation
    import GRDB
    import InventoryManagement
    import LocalRedis
    import TestSupport
    import Testing
    import TrialSupport

    @testable import StockSeller

    /// The processes of one shop, its buyers, and everything that can befall the processes.
    final class StockTrial {
        static let tables = [
            // What processes were sure of.
            "sold": ["buyer", "article", "quantity"],
            "refused": ["buyer", "reason"],
            // What the history of the stock says.
            "moved": ["buyer", "article", "quantity"],
            // Looked at each second: for how long units were kept from others too long, and the deadlocks of the database.
            "sample": ["overdue_ms", "deadlocks"],
        ]

        let scale: StockTrialScale
        let log: TrialLog
        private let database: PostgreSQLDatabase
        private let stock: Inventory
        private let fleet: TrialFleet

        init(_ scale: StockTrialScale, on site: TrialSite, mistake: SellerPlan.Mistake? = nil) async throws {
            self.scale = scale
            log = try TrialLog(tables: Self.tables)
            database = try await PostgreSQLDatabase(site.postgreSQL.url)
            stock = try await Inventory(database)
            // Each trial on a site has a stock of its own.
            try await database.write { transaction in
                for table in ["stock_levels", "stock_holds", "stock_requests", "stock_movements"] {
                    try transaction.run("DELETE FROM \(identifier: table)")
                }
                try transaction.run(
                    """
                    CREATE TABLE IF NOT EXISTS makeshift_stock (
                        sku text, number bigint, units bigint NOT NULL, PRIMARY KEY (sku, number)
                    )
                    """
                )
                try transaction.run("DELETE FROM makeshift_stock")
                let rowCount = mistake?.rowCount ?? 1
                for article in 0..<scale.articles {
                    for number in 0..<rowCount {
                        let (name, units) = (SellerPlan.article(article), scale.units(of: article) / rowCount)
                        try transaction.run("INSERT INTO makeshift_stock VALUES (\(name), \(number), \(units))")
                    }
                }
            }
            let delivery = (0..<scale.articles).map { StockLine(SellerPlan.article($0), scale.units(of: $0)) }
            try await stock.receive(delivery, at: "here", key: .new("delivery"))
            let plan = SellerPlan(
                nodes: site.redis.urls,
                database: site.postgreSQL.url,
                lockTTL: scale.lockTTL,
                processes: scale.processes,
                buyers: scale.buyers,
                articles: scale.articles,
                // By then, the processes have started.
                start: Date.now.timeIntervalSince1970 + 2,
                duration: scale.duration,
                holdTime: scale.holdTime,
                mistake: mistake
            )
            let file = site.folder.appending(path: "plan-\(mistake?.rawValue ?? "right").json")
            try JSONEncoder().encode(plan).write(to: file)
            fleet = try TrialFleet(scale.processes, of: "StockSeller", on: site, log: log) { number, _ in
                [file.path, "\(number)"]
            }
        }

        // MARK: The course of events

        /// Has all buyers come while processes fail, and sells what is left.
        func run() async throws {
            let samples = Task { [log, database] in await StockTrial.sample(database, log) }
            defer { samples.cancel() }
            try await fleet.inject(scale.plan)
            let longest = scale.duration + .seconds(60)
            try await eventually("all buyers have come to an end", within: longest) { try areAllServed() }
            try await sellTheRest()
            samples.cancel()
            await samples.value
            try await fleet.endInOrder()
            try await noteMovements()
        }

        /// Writes down what the history of the stock says of orders.
        private func noteMovements() async throws {
            let rows = try await database.read { transaction in
                try transaction.rows(
                    """
                    SELECT cause, sku, CAST(-sum(quantity) AS bigint) AS quantity FROM stock_movements
                    WHERE kind = 'sold' AND cause NOT LIKE 'rest%' GROUP BY cause, sku
                    """
                )
            }
            for row in rows {
                let buyer = try row.get("cause", as: String.self).split(separator: "-").last.map { String($0) }
                log.insert(
                    [buyer, try row.get("sku", as: String.self), try row.get("quantity", as: Int.self)],
                    of: 0,
                    into: "moved"
                )
            }
        }

        /// Whether each process has served its buyers; after a kill, its successor serves all of them again.
        private func areAllServed() throws -> Bool {
            for process in 0..<scale.processes {
                let last: Int64? = try log.value(
                    "SELECT max(heard_ns) FROM fault WHERE process = ? AND what = 'kill'",
                    [process]
                )
                let count = try log.count(
                    "SELECT * FROM other WHERE process = ? AND line = 'served' AND heard_ns > ?",
                    [process, last ?? 0]
                )
                if count == 0 { return false }
            }
            return true
        }

        /// Once no buyer holds anything any more, everything that is there can be sold.
        private func sellTheRest() async throws {
            try await Task.sleep(for: scale.holdTime + .seconds(2))
            for level in try await stock.levels() where level.onHand > 0 {
                let key = IdempotencyKey("rest-\(level.sku)", created: .now)
                let line = StockLine(level.sku, level.onHand)
                _ = try await stock.reserve([line], for: .seconds(60), key: key)
                try await stock.commit(key.name)
                log.insert([String(level.sku.split(separator: "-")[1]), level.sku, level.onHand], of: -1, into: "sold")
            }
        }

        private static func sample(_ database: PostgreSQLDatabase, _ log: TrialLog) async {
            while !Task.isCancelled {
                let row = try? await database.read { transaction in
                    try transaction.row(
                        """
                        SELECT CAST((SELECT coalesce(max(\(sql: transaction.dialect.clock) - expires_ms), 0) FROM stock_holds
                            WHERE state = 'active' AND expires_ms < (SELECT \(sql: transaction.dialect.clock))) AS bigint) AS overdue,
                            (SELECT deadlocks FROM pg_stat_database WHERE datname = current_database()) AS deadlocks
                        """
                    )
                }
                if let row, let overdue = try? row.get("overdue", as: Int64.self),
                    let deadlocks = try? row.get("deadlocks", as: Int64.self)
                {
                    log.insert([overdue, deadlocks], of: 0, into: "sample")
                }
                try? await Task.sleep(for: .seconds(1))
            }
        }

        /// Lets the holder that stopped itself go on, when its successor has sold units that it had counted.
        func resumeFormerHolder() async throws {
            let stop = "SELECT heard_ns FROM other WHERE line = 'standing still'"
            try await eventually("another process sells", within: .seconds(60)) {
                // Later than the lock can have lived: earlier sales may be told late.
                try log.count(
                    "SELECT * FROM sold WHERE article = ? AND heard_ns > (\(stop)) + ?",
                    [SellerPlan.article(0), Int64(scale.stop / .nanoseconds(1))]
                ) > 0
            }
            for process in fleet.processes { process.resume() }
        }

        /// Has buyers come, and processes stand still, until something shows.
        func run(until isShown: () async throws -> Bool) async throws {
            let plan = TrialPlan(
                repeated: [(.stop(scale.stop), .milliseconds(500))],
                single: [],
                over: .seconds(1),
                seed: 1
            )
            try await eventually("the mistake shows", within: .seconds(60)) {
                try await fleet.inject(plan)
                return try await isShown()
            }
        }

        func end() {
            fleet.end()
            database.shutdown()
        }

        // MARK: Judging

        /// How many units of the first article are there although a buyer was told that it is sold out; in a shop where none come back.
        func stranded() async throws -> Int {
            guard try log.count("SELECT * FROM refused WHERE reason = 'soldOut'") > 0 else { return 0 }
            let row = try await database.read { transaction in
                try transaction.row(
                    "SELECT CAST(sum(units) AS bigint) AS units FROM makeshift_stock WHERE sku = \(SellerPlan.article(0))"
                )
            }
            return try row?.get("units") ?? 0
        }

        /// How many units were sold that there never were.
        func oversold() throws -> Int {
            let sold = try log.rows(
                "SELECT article, sum(quantity) AS quantity FROM (SELECT DISTINCT buyer, article, quantity FROM sold) GROUP BY article"
            )
            return sold.reduce(0) { sum, row in
                let number = Int((row["article"] as String).split(separator: "-")[1]) ?? 0
                return sum + max(0, (row["quantity"] as Int) - scale.units(of: number))
            }
        }
    }

#endif
