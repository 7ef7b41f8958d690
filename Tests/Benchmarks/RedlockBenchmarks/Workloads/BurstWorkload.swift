// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Many simultaneous acquires, then as many simultaneous releases, beside leases that are renewed.
struct BurstWorkload: Sendable {
    struct Result: Sendable {
        var grantedCount: Int = 0
        /// Leases of the burst, or beside it, that were lost or whose release was not confirmed.
        var lostCount: Int = 0
        var seconds: Double = 0
    }

    let client: RedlockClient

    /// Each name is new, so that every run pays for creating its counters.
    private let prefix: String = "burst/\(MonotonicClock.now)/"

    init(client: RedlockClient) {
        self.client = client
    }

    /// The reference: the same number of cycles, by 64 tasks; returns the seconds.
    func steady(count: Int) async throws -> Double {
        let begin: Int64 = Int64(MonotonicClock.now)
        try await withThrowingDiscardingTaskGroup { group in
            for task in 0..<64 {
                group.addTask {
                    for index in stride(from: task, to: count, by: 64) {
                        try await client.acquire("\(prefix)\(index)").release()
                    }
                }
            }
        }
        return Double(Int64(MonotonicClock.now) - begin) / 1e9
    }

    func burst(count: Int) async -> Result {
        let begin: Int64 = Int64(MonotonicClock.now)
        let leases: [Lease<Fenced>] = await acquire(count: count, ttl: .seconds(30))
        let lostCount: Int = await Self.release(leases)
        return Result(
            grantedCount: leases.count,
            lostCount: lostCount,
            seconds: Double(Int64(MonotonicClock.now) - begin) / 1e9
        )
    }

    func acquire(count: Int, ttl: Duration) async -> [Lease<Fenced>] {
        await withTaskGroup(of: Lease<Fenced>?.self) { group in
            for index in 0..<count {
                group.addTask {
                    try? await client.acquire("\(prefix)\(index)", options: LockOptions(ttl: ttl), renewal: .automatic)
                }
            }
            return await group.reduce(into: []) { leases, lease in if let lease { leases.append(lease) } }
        }
    }

    /// Returns how many of the leases were not held until a confirmed release.
    static func release(_ leases: [Lease<Fenced>]) async -> Int {
        await withTaskGroup(of: Bool.self) { group in
            for lease in leases {
                group.addTask {
                    let wasValid: Bool = lease.isValid
                    await lease.release()
                    return wasValid && lease.releaseOutcome == .released
                }
            }
            return await group.reduce(0) { $0 + ($1 ? 0 : 1) }
        }
    }
}
