// SPDX-License-Identifier: Apache-2.0

#if SQLite

    import FencedStorage
    import Foundation
    import MicroservicesCoordination
    import Redlock

    /// The processes of a small shop, which `make demo` starts and kills.
    ///
    /// All their files are in the present folder.
    ///
    ///     SagaDemo serve NAME       a service with a database of its own: warehouse, bank or shop
    ///     SagaDemo order COUNT      starts so many orders as sagas
    ///     SagaDemo coordinate NAME  drives them, with the lock servers of REDLOCK_REDIS
    ///     SagaDemo improvise COUNT  the control: calls the same services one after the other, without a log
    ///     SagaDemo count            prints the mugs and the cents in all databases
    @main
    struct SagaDemo {
        private static let price = 500
        private static let (warehouse, bank, shop) = (
            DemoService("warehouse", mugs: 20), DemoService("bank", cents: 7_500), DemoService("shop")
        )

        static func main() async throws {
            let (command, argument) = (CommandLine.arguments.dropFirst().first, CommandLine.arguments.last ?? "")
            let services = [warehouse, bank, shop]
            switch (command, Int(argument), services.first { $0.name == argument }) {
            case ("serve", _, let service?): try await service.serve()
            case ("order", let count?, _):
                let log = try await openLog()
                for number in 0..<count { try await log.start(order(), id: SagaID(), number) }
            case ("coordinate", _, _): try await coordinate(as: argument)
            case ("improvise", let count?, _):
                try await withThrowingDiscardingTaskGroup { group in
                    for _ in 0..<count { group.addTask { try await improviseOrder() } }
                }
            case ("count", _, _):
                var all: [Goods] = []
                for service in services { all.append(try await service.goods()) }
                print("\(all.map(\.mugs).reduce(0, +)) mugs and \(all.map(\.cents).reduce(0, +)) cents")
            default:
                print("this program is a part of make demo")
                exit(64)
            }
        }

        private static func openLog() async throws -> SagaLog { try await SagaLog(SQLiteDatabase(path: "log.db")) }

        private static func order() throws -> SagaDefinition<Int> {
            func book(_ goods: Goods, at service: DemoService) -> SagaAction<Int> {
                .call(service.name) { try await service.book(goods, for: $0.call) }
            }
            return try SagaDefinition(
                "order",
                version: 1,
                shards: 4,
                stages: [
                    .step(
                        "take",
                        book(Goods(mugs: -1), at: warehouse),
                        compensation: book(Goods(mugs: 1), at: warehouse)
                    ),
                    .pivot("pay", book(Goods(cents: -price), at: bank)),
                    .retriable("deliver", book(Goods(mugs: 1, cents: price), at: shop)),
                ]
            )
        }

        private static func improviseOrder() async throws {
            try await warehouse.book(Goods(mugs: -1), for: nil)
            do {
                try await bank.book(Goods(cents: -price), for: nil)
            } catch {
                try await warehouse.book(Goods(mugs: 1), for: nil)
                return
            }
            try await shop.book(Goods(mugs: 1, cents: price), for: nil)
        }

        private static func coordinate(as name: String) async throws {
            var locks = RedlockConfiguration()
            locks.label = name
            let nodes = (ProcessInfo.processInfo.environment["REDLOCK_REDIS"] ?? "").split(separator: ",").map(
                String.init
            )
            let redlock = try RedlockClient(nodes: nodes, configuration: locks)
            var configuration = SagaCoordinator.Configuration()
            configuration.lockTTL = .seconds(2)
            try await SagaCoordinator(openLog(), redlock: redlock, definitions: [order()], configuration: configuration)
                .run()
        }
    }

#else

    /// The services of the demo keep their data in SQLite.
    @main
    struct SagaDemo {
        static func main() { fatalError("build it with the trait SQLite") }
    }

#endif
