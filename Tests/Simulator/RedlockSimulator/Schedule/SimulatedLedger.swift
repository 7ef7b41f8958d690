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
struct LedgerRoute: LedgerStorage {
    let ledger: SimulatedLedger
    let process: SimulatedProcess
    /// The edition of the code that the process runs.
    var edition = 0
    /// How many seconds the clocks of regions are ahead, by the time zone database of the host.
    var zoneOffset = 0
    /// Ends the process.
    var die: @Sendable () -> Void = {}

    func decide<Answer: Sendable>(
        about task: TaskKey,
        lookingUp identifier: String?,
        _ decision: @escaping @Sendable (inout TaskRecord?, LedgerReading) throws -> Answer
    ) async throws -> Answer {
        try await ledger.carryOut(for: self) {
            try await ledger.memory.decide(about: task, lookingUp: identifier) { record, reading in
                let before = record
                let answer = try decision(&record, reading)
                if let record { ledger.judge.decided(record, before, about: task.task, by: self) }
                return answer
            }
        }
    }

    func schedulers() async throws -> Set<String> {
        try await ledger.carryOut(for: self) { try await ledger.memory.schedulers() }
    }

    func tasks(of scheduler: String, named names: Set<String>?) async throws -> LedgerTasks {
        try await ledger.carryOut(for: self) { try await ledger.memory.tasks(of: scheduler, named: names) }
    }

    func report(_ worker: WorkerReport, of scheduler: String) async throws -> LedgerWorkers {
        try await ledger.carryOut(for: self) { try await ledger.memory.report(worker, of: scheduler) }
    }

    func lastForget(of scheduler: String) async throws -> UnixTime? {
        try await ledger.carryOut(for: self) { try await ledger.memory.lastForget(of: scheduler) }
    }

    func workers(of scheduler: String) async throws -> LedgerWorkers {
        try await ledger.carryOut(for: self) { try await ledger.memory.workers(of: scheduler) }
    }

    func account(of task: TaskKey, since start: UnixTime?, through end: UnixTime?, limit: Int) async throws
        -> [AccountEntry]
    {
        try await ledger.carryOut(for: self) {
            try await ledger.memory.account(of: task, since: start, through: end, limit: limit)
        }
    }

    func forget(_ task: TaskKey) async throws -> Bool {
        try await ledger.carryOut(for: self) { try await ledger.memory.forget(task) }
    }

    func purge(_ scheduler: String, endedBefore time: UnixTime) async throws -> Int {
        try await ledger.carryOut(for: self) { try await ledger.memory.purge(scheduler, endedBefore: time) }
    }

    /// Some processes never hear of changes, and find them with the next look.
    func changes(of scheduler: String) -> AsyncStream<Void> {
        process.number.isMultiple(of: 4) ? AsyncStream { $0.finish() } : ledger.memory.changes(of: scheduler)
    }
}
