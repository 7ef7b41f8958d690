// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import TestSupport
import Testing

@testable import TaskScheduling

/// What workers cost that have nothing to do.
@Suite(.tags(.deadline), .serialized)
struct IdleWorkerTests {
    @Test(
        "Idle workers ask the ledger less than once a second, with ten tasks or a thousand, and need next to no processor time"
    )
    func idleWorkersCostNothing() async throws {
        try await withSite { site in
            let other = Site(redis: site.redis, ledger: .inMemory())
            let workers = try site.workers(2, configuration: SchedulerConfiguration())
            let few = try other.worker("few", configuration: SchedulerConfiguration())
            for number in 0..<1_000 {
                let task = try ScheduledTask("task-\(number)", schedule: .cron("0 0 1 1 *", timeZone: "Europe/Berlin"))
                { _ in }
                try workers.add(task)
                if number < 10 { try few.scheduler.add(task) }
            }
            let all = workers + [few]
            try await all.run {
                try await eventually("all are ready") { all.allSatisfy { $0.events.events.contains(.ready) } }
                // What they read at the beginning is behind them.
                try await Task.sleep(for: .seconds(1))
                let (counts, usage) = (all.map(\.link.callCount), Self.processorTime())
                let seconds = 11
                try await Task.sleep(for: .seconds(seconds))
                for (worker, count) in zip(all, counts) {
                    let calls = worker.link.callCount - count
                    #expect(1..<seconds ~= calls, "\(worker.scheduler.worker) made \(calls) calls")
                }
                // Without optimisation, three workers need a thirtieth of a processor; a worker without rest needs all of it.
                let used = Self.processorTime() - usage
                #expect(used < .seconds(seconds) * 0.2, "\(used) of processor time in \(seconds) s")
            }
        }
    }

    /// How long this process has kept processors busy.
    private static func processorTime() -> Duration {
        .microseconds(Int64(clock()) * 1_000_000 / Int64(CLOCKS_PER_SEC))
    }
}
