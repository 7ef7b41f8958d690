// SPDX-License-Identifier: Apache-2.0

#if SQLite
    import FencedStorage
    import Foundation
    import InventoryManagement
    import Redlock
    import RedlockTesting
    import ResourceAllocation
    import SessionManagement
    import Testing

    /// The bodies of the modules stay on the caller's actor, although these closures do not switch to it themselves.
    @Suite(.timeLimit(.minutes(1))) @MainActor
    struct CallerIsolationTests {
        @Test
        func inventory() async throws {
            nonisolated(nonsending) func work(_ client: RedlockClient) async throws {
                let stock = try await Inventory(SQLiteDatabase.inMemory(), redlock: client)
                try await stock.receive([StockLine("mug", 4)], at: "berlin", key: IdempotencyKey("a", created: Date()))
                try await stock.withTurn(in: "room", size: 1) { MainActor.assertIsolated() }
                try await stock.withCount(of: "mug", at: "berlin") { _ in MainActor.assertIsolated() }
            }
            try await work(InMemoryLocks().makeClient())
        }

        @Test
        func pool() async throws {
            nonisolated(nonsending) func work(_ client: RedlockClient) async throws {
                let pool = try await ResourcePool("lab", in: SQLiteDatabase.inMemory(), redlock: client)
                try await pool.define([UnitDefinition("one", kind: "board", protectedBy: .isolation)])
                try await pool.withClaim(UnitRequest("board")) { _ in MainActor.assertIsolated() }
            }
            try await work(InMemoryLocks().makeClient())
        }

        @Test(arguments: [SessionAccess.merge, .readOnly, .exclusive()])
        func session(_ access: SessionAccess) async throws {
            nonisolated(nonsending) func work(_ client: RedlockClient, _ access: SessionAccess) async throws {
                let sessions = try SessionManager(store: .inMemory(), redlock: client)
                let first = try await sessions.withSession(cookieHeaders: []) { session in
                    MainActor.assertIsolated()
                    try session.set(SessionKey("views", default: 0), to: 1)
                }
                let cookies = first.setCookieHeaders.map { String($0.prefix { $0 != ";" }) }
                _ = try await sessions.withSession(cookieHeaders: cookies, access: access) { _ in
                    MainActor.assertIsolated()
                }
            }
            try await work(InMemoryLocks().makeClient(), access)
        }
    }
#endif
