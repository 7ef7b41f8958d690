// SPDX-License-Identifier: Apache-2.0

#if SQLite
    import FencedStorage
    import Redlock
    import RedlockTesting
    import TestSupport
    import Testing

    @testable import ResourceAllocation

    /// More identical claims than a process puts into the stored queue.
    @Suite(.timeLimit(.minutes(5)))
    struct ClaimBurstTests {
        private let request = UnitRequest("slot")
        private let count = ClaimThrottle.limit + 10

        private func makePools(units: Int) async throws -> (ResourcePool, ResourcePool) {
            let locks = try await InMemoryLocks()
            let database = try await locks.makeDatabase()
            let pool = try await ResourcePool("lab", in: database, redlock: locks.makeClient())
            try await pool.define(
                (0..<units).map {
                    UnitDefinition("u\($0)", kind: "slot", protectedBy: .processGroup, needsCleaning: false)
                }
            )
            return (pool, try await ResourcePool("lab", in: database, redlock: locks.makeClient()))
        }

        @Test
        func aLaterClaimOfAnotherProcessDoesNotOvertakeTheBurst() async throws {
            let (pool, other) = try await makePools(units: 1)
            let holder = try #require(try await other.tryClaim(request))
            let served = Shared<[Int]>([])
            var tasks = (0..<count).map { number in
                Task.immediate { try await pool.withClaim(request) { _ in served.change { $0.append(number) } } }
            }
            try await eventually { try await pool.claims().count == ClaimThrottle.limit + 1 }
            let error = await #expect(throws: PoolError.self) {
                try await pool.withClaim(request, wait: .atMost(.milliseconds(300))) { _ in }
            }
            #expect(error?.code == .timedOut)
            let cancelled = tasks.remove(at: count - 2)
            cancelled.cancel()
            await #expect(throws: CancellationError.self) { try await cancelled.value }
            tasks.append(Task { try await other.withClaim(request) { _ in served.change { $0.append(-1) } } })
            try await eventually { try await pool.claims().count == ClaimThrottle.limit + 2 }
            try await holder.giveBack()
            for task in tasks { try await task.value }
            #expect(served.value.count == count && served.value.last == -1)
        }

        @Test
        func moreClaimsThanTheLimitHoldUnitsTogether() async throws {
            let (pool, _) = try await makePools(units: count)
            let holders = Shared(0)
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<count {
                    group.addTask {
                        try await pool.withClaim(request) { _ in
                            holders.change { $0 += 1 }
                            try await eventually(within: .seconds(120)) { holders.value == count }
                        }
                    }
                }
            }
        }
    }
#endif
