// SPDX-License-Identifier: Apache-2.0

#if Hummingbird && SQLite && PostgreSQL

    import FencedStorage
    import Foundation
    import Hummingbird
    import InventoryManagement
    import Logging
    import MicroservicesCoordination
    import NIOCore
    import Redlock
    import ServiceLifecycle
    import SessionManagement

    /// What the shop sells.
    struct Article {
        let sku: String
        let cents: Int
        let initialStock: Int

        static let all = [
            Article(sku: "mug", cents: 900, initialStock: 200),
            Article(sku: "shirt", cents: 2_500, initialStock: 40),
            Article(sku: "poster", cents: 1_500, initialStock: 3),
        ]
    }

    /// One server of the shop.
    ///
    /// All servers are alike, and any of them may die at any moment.
    struct Shop {
        private let settings: ShopSettings
        private let logger: Logger
        private let storefront: Storefront
        /// In the order in which they start; they end the other way round, so that the client of the locks ends last.
        private let services: [any Service]

        init(_ settings: ShopSettings) async throws {
            self.settings = settings
            logger = Logger(label: settings.name)
            var locks = RedlockConfiguration()
            locks.label = settings.name
            let redlock = try RedlockClient(nodes: settings.nodes, configuration: locks, logger: logger)
            let database = try await Self.open(settings.database, logger)

            let stock = try await Inventory(database, logger: logger)
            try await Self.receiveFirstDelivery(stock)
            let bank = try await Bank(Self.open(settings.bank, logger))
            let printers = try await LabelPrinters(in: database, redlock: redlock, settings, logger: logger)
            let orders = try await Orders(in: database, stock: stock, bank: bank, printers: printers)

            var coordination = SagaCoordinator.Configuration()
            coordination.lockTTL = settings.lockTTL
            let coordinator = try await SagaCoordinator(
                orders.log,
                redlock: redlock,
                definitions: [orders.placeOrder],
                configuration: coordination,
                logger: logger
            )
            let report = try await NightlyReport(in: database, redlock: redlock, settings, logger: logger)
            let sessions = try await Self.sessions(in: database, redlock: redlock, settings, logger: logger)
            storefront = Storefront(server: settings.name, sessions: sessions, stock: stock, bank: bank, orders: orders)
            services = [redlock, stock, printers.cleaner, coordinator, report.service]
        }

        /// Serves until TERM or INT; what is under way is finished or handed over then.
        func run() async throws {
            let application = Application(
                router: storefront.router,
                configuration: ApplicationConfiguration(address: .hostname("127.0.0.1", port: settings.port)),
                services: services,
                onServerRunning: { [name = settings.name] channel in
                    let line = "\(name) sells at http://127.0.0.1:\(channel.localAddress?.port ?? 0)/\n"
                    FileHandle.standardOutput.write(Data(line.utf8))
                },
                logger: logger
            )
            try await application.runService()
        }

        private static func open(_ url: String, _ logger: Logger) async throws -> any SQLDatabase {
            guard let address = StoreAddress(url) else {
                return try await PostgreSQLDatabase(url, logger: logger)
            }
            return try await address.openDatabase(logger: logger)
        }

        /// Servers that start at the same moment all find the shelves empty; by its key, the delivery counts once.
        private static func receiveFirstDelivery(_ stock: Inventory) async throws {
            guard try await stock.levels().isEmpty else { return }
            let lines = Article.all.map { StockLine($0.sku, $0.initialStock) }
            _ = try await stock.receive(lines, at: "warehouse", key: IdempotencyKey("first-delivery", created: Date()))
        }

        private static func sessions(
            in database: any SQLDatabase,
            redlock: RedlockClient,
            _ settings: ShopSettings,
            logger: Logger
        ) async throws -> SessionManager {
            var configuration = SessionConfiguration()
            configuration.lockTTL = settings.lockTTL
            // This shop has no TLS. Leave these two lines out of a real shop.
            configuration.cookie.name = "session"
            configuration.cookie.isSecure = false
            let store =
                if let url = settings.sessions { try await SessionStore.redis(url) } else {
                    try await SessionStore.sql(database)
                }
            return try SessionManager(store: store, redlock: redlock, configuration: configuration, logger: logger)
        }
    }

#endif
