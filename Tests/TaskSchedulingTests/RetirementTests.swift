// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockTesting
import TaskScheduling
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(2)))
struct RetirementTests {
    @Test
    func aTaskThatTheCodeHasLostRetiresAfterTheRetentionAndCanReturn() async throws {
        let (locks, ledger) = (try await InMemoryLocks(), ScheduleLedger.inMemory())
        let retention = Duration.seconds(30 * 86_400)
        func listedTasks(beside names: [String]) async throws -> [String] {
            let scheduler = try TaskScheduler(locks.makeClient(), name: "s", ledger: ledger, worker: "one")
            for name in names {
                try scheduler.add(ScheduledTask(name, schedule: .every(.seconds(365 * 86_400))) { _ in })
            }
            async let running: Void = scheduler.run()
            try await eventually {
                let (workers, tasks) = try await (ledger.workers(of: "s"), ledger.status(of: "s"))
                return workers.contains { $0.tasks == names && !$0.isDraining }
                    && Set(tasks.map(\.name)).isSuperset(of: names)
            }
            try await ledger.purge("s", olderThan: retention)
            scheduler.drain()
            try await running
            return try await ledger.status(of: "s").map(\.name)
        }
        #expect(try await listedTasks(beside: ["kept", "lost"]) == ["kept", "lost"])
        await locks.jump(by: retention * 2)
        #expect(try await listedTasks(beside: ["kept"]) == ["kept", "lost"])
        await locks.jump(by: retention)
        #expect(try await listedTasks(beside: ["kept"]) == ["kept"])
        #expect(try await listedTasks(beside: ["kept", "lost"]) == ["kept", "lost"])
    }
}
