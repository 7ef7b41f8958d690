// SPDX-License-Identifier: Apache-2.0

import LocalRedis
import RedlockTesting
import TestSupport
import Testing

@testable import Redlock

@Suite(.tags(.load), .serialized)
struct BackpressureTests {
    @Test
    func burstIsGrantedBesideAHeldLease() async throws {
        try await Layout.three.withClient { _, redis in
            // Without the trace: its file lock blocks the event loop once for each grant.
            let client = try RedlockClient(nodes: redis.urls)
            try await client.withLock("unrelated", options: LockOptions(ttl: .seconds(3))) { _ in
                let grantedCount = try await withThrowingTaskGroup(of: Int.self) { group in
                    for index in 0..<20_000 {
                        group.addTask {
                            try await client.withLock("burst/\(index)", options: LockOptions(ttl: .seconds(30))) { _ in
                                1
                            }
                        }
                    }
                    return try await group.reduce(0, +)
                }
                #expect(grantedCount == 20_000)
            }
            await client.shutdown()
        }
    }

    @Test
    func callsBeyondTheLimitAreRefusedWhileTheOthersWait() async throws {
        var configuration = RedlockConfiguration()
        (configuration.nodeTimeout, configuration.maximumTTL) = (.seconds(30), .seconds(300))
        (configuration.commandWindow, configuration.maximumQueuedAcquires) = (4, 10)
        let options = LockOptions(ttl: .seconds(300))
        try await Layout.one.withClient(configuration: configuration) { client, redis in
            try await client.withLock("warm", options: options) { _ in }
            try await redis[0].pause()
            try await withThrowingTaskGroup(of: RedlockError?.self) { group in
                for index in 0..<20 {
                    group.addTask {
                        do {
                            return try await client.withLock("queued/\(index)", options: options) { _ in nil }
                        } catch let error as RedlockError {
                            return error
                        }
                    }
                }
                // Two calls are in flight, and ten are queued.
                for _ in 0..<8 {
                    let error = try await group.next() ?? nil
                    #expect(error?.code == .overloaded)
                    #expect(error?.message.contains("maximumQueuedAcquires") == true)
                }
                try await redis[0].resume()
                let grantedCount = try await group.reduce(0) { $0 + ($1 == nil ? 1 : 0) }
                #expect(grantedCount >= 10)
            }
        }
    }
}
