// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Foundation
import LocalRedis
import Redlock

/// Measures backpressure, with the default configuration.
struct BurstCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "bursts",
        abstract: "Measures bursts of acquires and releases beside 1,000 held leases, against the rate of 64 tasks."
    )

    @Option(help: "The number of servers.")
    var nodes: Int = 3
    @Option(help: "The number of rounds for each size.")
    var rounds: Int = 5
    @Flag(help: "Fails if a call fails, a lease is lost, or a target is missed.")
    var check: Bool = false

    private static let sizes: [Int] = [10_000, 100_000]
    private static let minimumRatio: Double = 0.7
    private static let maximumBytesPerCall: Int = 4_000

    func validate() throws {
        guard nodes >= 1, rounds >= 1 else { throw ValidationError("--nodes and --rounds must be at least 1") }
    }

    func run() async throws {
        // First, while the allocator has no freed memory to reuse.
        var isMet: Bool = try await measureMemory()
        for size in Self.sizes where try await !measureRate(size: size) { isMet = false }
        if check, !isMet { throw ExitCode.failure }
    }

    /// The servers are paused, so that all calls are queued at once.
    private func measureMemory() async throws -> Bool {
        let count: Int = 100_000
        var bytes: Int = 0
        try await BenchmarkServers.with(nodes: nodes, isDurable: false) { servers in
            var configuration: RedlockConfiguration = RedlockConfiguration()
            (configuration.nodeTimeout, configuration.commandWindow) = (.seconds(3), 1_000)
            let client: RedlockClient = try RedlockClient(nodes: servers.redis.urls, configuration: configuration)
            try await client.acquire("warm-up", options: LockOptions(ttl: .seconds(30))).release()
            for server in servers.redis.servers { _ = try await server.send("CLIENT", "PAUSE", "2500") }
            let before: Int = ProcessUsage.now.peakMemoryBytes
            async let leases: [Lease<Fenced>] = BurstWorkload(client: client).acquire(
                count: count,
                ttl: .seconds(30)
            )
            try await Task.sleep(for: .seconds(2))
            bytes = (ProcessUsage.now.peakMemoryBytes - before) / count
            _ = await BurstWorkload.release(leases)
            await client.shutdown()
        }
        print("\(bytes) bytes for each of \(count) queued calls, task included; at most \(Self.maximumBytesPerCall)")
        return bytes <= Self.maximumBytesPerCall
    }

    private func measureRate(size: Int) async throws -> Bool {
        var (ratios, rates): ([Double], [Double]) = ([], [])
        var (failedCount, lostCount): (Int, Int) = (0, 0)
        for _ in 0..<rounds {
            try await BenchmarkServers.with(nodes: nodes, isDurable: false) { servers in
                try await BenchmarkNodes(
                    servers: servers.redis.servers,
                    configuration: RedlockConfiguration(),
                    subject: .standard
                ).withClient { (client: RedlockClient) in
                    // A short TTL, so that these are renewed during the burst.
                    let held: [Lease<Fenced>] = await BurstWorkload(client: client).acquire(
                        count: 1_000,
                        ttl: .seconds(1)
                    )
                    let steadySeconds: Double = try await BurstWorkload(client: client).steady(count: size)
                    let burst: BurstWorkload.Result = await BurstWorkload(client: client).burst(count: size)
                    failedCount += size - burst.grantedCount + 1_000 - held.count
                    lostCount += await BurstWorkload.release(held) + burst.lostCount
                    ratios.append(steadySeconds / burst.seconds)
                    rates.append(Double(size) / burst.seconds)
                }
            }
        }
        ratios.sort()
        let ratio: String = String(format: "%.2f (%.2f-%.2f)", ratios[rounds / 2], ratios[0], ratios[rounds - 1])
        print(
            "burst of \(size): \(failedCount) failed, \(lostCount) lost, \(Int(rates.sorted()[rounds / 2])) cycles/s, "
                + "\(ratio) of the rate of 64 tasks; at least \(Self.minimumRatio)"
        )
        return failedCount == 0 && lostCount == 0 && ratios[rounds / 2] >= Self.minimumRatio
    }
}
