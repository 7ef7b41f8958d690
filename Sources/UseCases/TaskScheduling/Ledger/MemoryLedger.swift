// SPDX-License-Identifier: Apache-2.0

package import Redlock
import Synchronization

/// A ledger in the memory of this process.
///
/// It has no tasks of its own, and no clock or chance but what it is given, so that it can be a part of a simulated world.
package final class MemoryLedger: LedgerStorage {
    private struct Account {
        /// The attempts that have ended, by their occurrences.
        var runs: [String: [RunRecord]] = [:]
        var omissions: [Omission] = []

        var entries: [AccountEntry] {
            runs.values.flatMap { $0.map { .run($0) } } + omissions.map { .omission($0) }
        }

        mutating func add(_ entry: AccountEntry) {
            switch entry {
            case .run(let run): runs[run.occurrence.identifier, default: []].append(run)
            case .omission(let omission): omissions.append(omission)
            }
        }

        /// - Returns: how many entries there were.
        mutating func removeEntries(endedBefore time: UnixTime) -> Int {
            let countBefore = entries.count
            runs = runs.mapValues { $0.filter { !AccountEntry.run($0).ended(before: time) } }.filter {
                !$0.value.isEmpty
            }
            omissions.removeAll { AccountEntry.omission($0).ended(before: time) }
            return countBefore - entries.count
        }
    }

    private struct State {
        var records: [TaskKey: TaskRecord] = [:]
        var accounts: [TaskKey: Account] = [:]
        /// What workers said last, by schedulers and their own names.
        var reports: [String: [String: WorkerReport]] = [:]
        /// By scheduler.
        var lastForgets: [String: UnixTime] = [:]
        /// One hub for each listener, in the order in which they came: in that order they are told.
        var listeners: [(scheduler: String, hub: EventHub<Void>)] = []

        func hubs(of scheduler: String) -> [EventHub<Void>] {
            listeners.filter { $0.scheduler == scheduler }.map(\.hub)
        }
    }

    private let state = Mutex(State())
    let clock: MemoryStoreClock

    /// An empty ledger.
    ///
    /// - Parameter wallTime: its clock, since 1970.
    package init(wallTime: (@Sendable () -> Duration)? = nil) {
        clock = MemoryStoreClock(wallTime)
    }

    private var now: UnixTime { clock.now }

    package func decide<Answer: Sendable>(
        about task: TaskKey,
        lookingUp identifier: String?,
        _ decision: @escaping @Sendable (inout TaskRecord?, LedgerReading) throws -> Answer
    ) async throws -> Answer {
        try Task.checkCancellation()
        let (answer, listeners): (Answer, [EventHub<Void>]) = try state.withLock { state in
            let kept = state.records[task]
            let former = identifier.flatMap { state.accounts[task]?.runs[$0]?.last }
            var decided = kept
            let lastForget: UnixTime? = kept == nil ? state.lastForgets[task.scheduler] : nil
            let answer = try decision(&decided, LedgerReading(now: now, former: former, lastForget: lastForget))
            guard var record = decided else { return (answer, []) }
            let listeners = record.calls(forAttentionAfter: kept) ? state.hubs(of: task.scheduler) : []
            for entry in record.news { state.accounts[task, default: Account()].add(entry) }
            record.news = []
            state.records[task] = record
            return (answer, listeners)
        }
        for listener in listeners { listener.tell(()) }
        return answer
    }

    package func schedulers() async throws -> Set<String> {
        state.withLock { Set($0.records.keys.map(\.scheduler)) }
    }

    package func tasks(of scheduler: String, named names: Set<String>?) async throws -> LedgerTasks {
        state.withLock { state in
            var records: [String: TaskRecord] = [:]
            for (key, record) in state.records where key.scheduler == scheduler && names?.contains(key.task) ?? true {
                records[key.task] = record
            }
            return LedgerTasks(now: now, records: records)
        }
    }

    package func report(_ worker: WorkerReport, of scheduler: String) async throws -> LedgerWorkers {
        try Task.checkCancellation()
        return state.withLock { state in
            let now = self.now
            var report = worker
            report.seen = min(worker.seen ?? now, now)
            var reports = state.reports[scheduler] ?? [:]
            reports[worker.worker] = report
            let workers = LedgerWorkers(
                now: now,
                reports: reports.values.sorted { $0.worker < $1.worker },
                lastForget: state.lastForgets[scheduler]
            )
            let kept = workers.heard(within: LedgerWorkers.longestAge).reports
            state.reports[scheduler] = Dictionary(uniqueKeysWithValues: kept.map { ($0.worker, $0) })
            return workers.heard(within: LedgerWorkers.longestAgeForWorkers)
        }
    }

    package func lastForget(of scheduler: String) async throws -> UnixTime? {
        state.withLock { $0.lastForgets[scheduler] }
    }

    package func workers(of scheduler: String) async throws -> LedgerWorkers {
        state.withLock { state in
            let reports = (state.reports[scheduler] ?? [:]).values.sorted { $0.worker < $1.worker }
            return LedgerWorkers(now: now, reports: reports, lastForget: state.lastForgets[scheduler])
                .heard(within: LedgerWorkers.longestAge)
        }
    }

    package func account(of task: TaskKey, since start: UnixTime?, through end: UnixTime?, limit: Int) async throws
        -> [AccountEntry]
    {
        state.withLock { state in
            let open = state.records[task]?.open.map { AccountEntry.run($0) } ?? []
            return (open + (state.accounts[task]?.entries ?? [])).newest(limit, since: start, through: end)
        }
    }

    package func forget(_ task: TaskKey) async throws -> Bool {
        try Task.checkCancellation()
        let listeners: [EventHub<Void>]? = state.withLock { state in
            state.accounts[task] = nil
            guard state.records.removeValue(forKey: task) != nil else { return nil }
            state.lastForgets[task.scheduler] = now
            return state.hubs(of: task.scheduler)
        }
        for listener in listeners ?? [] { listener.tell(()) }
        return listeners != nil
    }

    package func purge(_ scheduler: String, endedBefore time: UnixTime) async throws -> Int {
        try Task.checkCancellation()
        return state.withLock { state in
            var count = 0
            for key in state.accounts.keys.filter({ $0.scheduler == scheduler }) {
                count += state.accounts[key]?.removeEntries(endedBefore: time) ?? 0
            }
            return count
        }
    }

    package func changes(of scheduler: String) -> AsyncStream<Void> {
        let hub = EventHub<Void>()
        let changes = hub.listen(keepingNewest: 1)
        state.withLock { state in
            state.listeners.removeAll { !$0.hub.hasListeners }
            state.listeners.append((scheduler, hub))
        }
        hub.tell(())
        return changes
    }
}
