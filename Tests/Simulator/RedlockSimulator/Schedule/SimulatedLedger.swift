// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock
import RedlockSimulation
import TaskScheduling

/// The ledger of a world: that in memory, on a host that others reach through a network.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
final class SimulatedLedger: @unchecked Sendable {
    let host: UnreliableHost
    let judge: ScheduleJudge
    fileprivate let memory: MemoryLedger

    init(on host: UnreliableHost, judge: ScheduleJudge) {
        self.host = host
        self.judge = judge
        memory = MemoryLedger(wallTime: { [unowned host] in .nanoseconds(host.nanoseconds) })
    }

    /// What its clock shows, in milliseconds since 1970.
    var milliseconds: Int64 { host.nanoseconds / .millisecond }

    /// Carries out what a process asks, on the host of the ledger.
    fileprivate func carryOut<Answer: Sendable>(
        for asker: LedgerRoute,
        _ request: @escaping @Sendable () async throws -> Answer
    ) async throws -> Answer {
        try Task.checkCancellation()
        // The dead ask nothing.
        guard !asker.process.isDead else { throw StorageError(.refused, "the process is dead") }
        judge.asks(asker.process)
        return try await host.carryOut(for: asker.process, die: asker.die, request)
    }
}

/// The way of one process to the ledger.
struct LedgerRoute: RelayedLedger {
    let ledger: SimulatedLedger
    let process: SimulatedProcess
    /// The edition of the code that the process runs.
    var edition = 0
    /// How many seconds the clocks of regions are ahead, by the time zone database of the host.
    var zoneOffset = 0
    /// Ends the process.
    var die: @Sendable () -> Void = {}

    var storage: any LedgerStorage { ledger.memory }

    func relay<Answer: Sendable>(_ request: @escaping @Sendable () async throws -> Answer) async throws -> Answer {
        try await ledger.carryOut(for: self, request)
    }

    func observe(_ record: TaskRecord, _ before: TaskRecord?, about id: String) {
        ledger.judge.decided(record, before, about: id, by: self)
    }

    /// Some processes never hear of changes, and find them with the next look.
    func changes(of scheduler: String) -> AsyncStream<Void> {
        process.number.isMultiple(of: 4) ? AsyncStream { $0.finish() } : ledger.memory.changes(of: scheduler)
    }
}
