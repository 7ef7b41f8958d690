// SPDX-License-Identifier: Apache-2.0

import LocalRedis
import SessionManagement
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(1)))
struct RestartedStoreTests {
    @Test
    func serverThatComesBackWithoutItsFileIsRefused() async throws {
        try await withLocalRedis(nodes: 1, options: LocalRedisOptions(persistence: .appendOnlyAlways)) { redis in
            let store = try await SessionStore.redis(redis[0].url)
            func problem() async -> String? {
                do { _ = try await store.sessions(of: "ada") } catch { return "\(error)" }
                return nil
            }
            _ = try await redis[0].send("CONFIG", "SET", "appendonly", "no")
            #expect(await problem() == nil)
            _ = try await redis[0].send("CLIENT", "KILL", "TYPE", "normal")
            try await eventually("it is refused") { await problem()?.contains("appendonly yes") == true }
            _ = try await redis[0].send("CONFIG", "SET", "appendonly", "yes")
            try await eventually("it is used again") { await problem() == nil }
        }
    }
}
