// SPDX-License-Identifier: Apache-2.0

#if Hummingbird && SQLite
    import FencedStorage
    import Foundation
    import HTTPTypes
    import Hummingbird
    import HummingbirdRedlock
    import InventoryManagement
    import LeaderElection
    import RedlockTesting
    import ServiceSupport
    import Testing

    struct LockMiddlewareTests {
        private let locks: InMemoryLocks
        private let routes: ServiceRoutes<BasicRequestContext>

        init() async throws {
            let locks = try await InMemoryLocks()
            let (client, stock) = (locks.makeClient(), try await Inventory(SQLiteDatabase.inMemory()))
            try await stock.receive([StockLine("mug", 1)], at: "hall", key: IdempotencyKey("in", created: Date()))
            let router = Router()
            for (path, slots) in [("lock", nil), ("slot", 1)] {
                let middleware = LockMiddleware<BasicRequestContext>(
                    client,
                    slots: slots,
                    wait: .never
                ) {
                    try $1.parameters.require("name")
                }
                router.group("\(path)/:name").add(middleware: middleware).get { _, context in
                    if try context.lease.resource == "lost" { await locks.loseLease(on: "lost") }
                    return try context.lease.resource
                }
            }
            router.group().add(middleware: RedlockErrorMiddleware())
                .get("own") { _, _ in try await client.withLock("a", wait: .never) { _ in "done" } }
                .get("leader") { _, _ in
                    try await LeaderElector(client, name: "e", identity: "one").currentLeader()?.candidate.identity
                        ?? ""
                }
                .get("ended") { _, _ -> String in throw CancellationError() }
                .get("wrong") { _, _ in try await client.withLock("") { _ in "done" } }
                .get("buy") { _, _ in
                    let key = IdempotencyKey("out", created: Date())
                    _ = try await stock.reserve([StockLine("mug", 2)], for: .seconds(60), key: key)
                    return "done"
                }
            self.locks = locks
            routes = ServiceRoutes(router)
        }

        /// Returns the status, followed by `Retry-After` if there is one.
        private func get(_ path: String) async throws -> String {
            let answer = try await routes.ask(.get, path)
            return "\(answer.status.code)" + (answer.headers[.retryAfter].map { " \($0)" } ?? "")
        }

        @Test
        func contentionAsksForARetry() async throws {
            #expect(try await routes.ask(.get, "/lock/a").body == "a")
            let rival = locks.makeClient()
            let held = try await [rival.acquire("a"), rival.acquireSlot(of: "a", limit: 1)]
            #expect(
                try await [get("/lock/a"), get("/own"), get("/slot/a"), get("/lock/b")] == [
                    "409 1", "409 1", "429 1", "200",
                ]
            )
            for lease in held { await lease.release() }
            #expect(try await [get("/lock/a"), get("/own"), get("/slot/a")] == ["200", "200", "200"])
        }

        @Test
        func otherFailuresAskForNone() async throws {
            #expect(try await [get("/lock/lost"), get("/buy"), get("/wrong")] == ["503", "409", "500"])
            #expect(try await get("/ended") == "503")
            #expect(try await get("/lock/" + String(repeating: "a", count: 513)) == "400")
        }

        @Test
        func anOutageAsksForARetry() async throws {
            await locks.dropQuorum()
            #expect(try await [get("/lock/a"), get("/own"), get("/leader")] == ["503 1", "503 1", "503 1"])
        }
    }
#endif
