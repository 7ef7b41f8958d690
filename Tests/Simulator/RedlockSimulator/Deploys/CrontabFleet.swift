// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import Redlock
import RedlockSimulation
import TaskScheduling

/// Three crontab workers in a simulated world; the second word of a command names its job.
final class CrontabFleet: @unchecked Sendable {
    struct Start {
        let job: String
        /// The command and the variable `V`.
        let version: String
        let commandHash: String
        let occurrence: Occurrence
        let attempt: Int
        let previousSuccess: Date?
        let worker: Int
        let client: SimulatedClient
        var isRunning = true
    }

    let world: SimulatedWorld
    let host: UnreliableHost
    /// The operator's way to the ledger.
    var ledger: ScheduleLedger { ScheduleLedger(Route(fleet: self, process: nil, number: nil)) }
    fileprivate let memory: MemoryLedger
    /// Sees each record that the ledger stores, and the one before it.
    var observer: (TaskRecord, TaskRecord?) -> Void = { _, _ in }
    /// Whether a process ends as soon as its scheduler returns.
    var exitsImmediately = false
    var zones = ["UTC", "UTC", "UTC"]
    var tags: [Int: Set<String>] = [:]
    var rejections: [String: String] = [:]
    /// The workers that cannot reach the ledger.
    var disconnected: Set<Int> = []
    /// The workers whose heartbeats wait before they are written.
    var stalled: Set<Int> = []
    var runSeconds: ClosedRange<Int64> = 1...25
    /// The share of runs that outlast their period, and the share that fails.
    var longRunsPerMille = 0
    var failuresPerMille = 0
    private(set) var starts: [Start] = []
    private(set) var incidents: [ScheduleIncident] = []
    /// How each reported run ended.
    private(set) var endings: [RunRecord.State] = []
    /// The differences that workers have reported.
    var differences: Set<String> = []
    var violations: [String] = []
    var overlaps: [String] = []
    /// The largest number of runs of any jobs at one time.
    private(set) var mostAtOnce = 0
    /// By how many seconds all clocks have been set.
    private(set) var clockStep: Int64 = 0
    private let node: SimulatedNode
    private var workers: [Int: (client: SimulatedClient, scheduler: TaskScheduler, task: Task<Void, Never>)] = [:]
    private var processCount = 0

    /// Since 1970.
    var second: Int64 { (Simulation.beginning + world.now) / .second + clockStep }

    init(seed: UInt64) {
        let world = SimulatedWorld(seed: seed, interpreter: ScriptInterpreter())
        self.world = world
        node = SimulatedNode(world: world, number: 0, settings: .init(), wallNanoseconds: Simulation.beginning)
        let process = SimulatedProcess(world: world, number: 0, wallNanoseconds: Simulation.beginning)
        let host = UnreliableHost(process, delays: .millisecond...20 * .millisecond, longestSilence: .second / 2)
        self.host = host
        memory = MemoryLedger { .nanoseconds(host.nanoseconds) }
        let client = makeClient()
        client.run { try? await client.enrolNewSet() }
        wait(1)
    }

    func wait(_ seconds: Int64) { world.run(until: world.now + seconds * .second) }

    func operate(_ body: @escaping @Sendable () async throws -> Void) {
        host.process.run { do { try await body() } catch { self.violations.append("\(error)") } }
        wait(1)
    }

    func entries(_ text: String, on number: Int = 0) throws -> [Crontab.Entry] {
        var entries = try Crontab(text, .init(timeZone: zones[number])).entries
        Crontab.assignNames(&entries, host: "h")
        return entries
    }

    /// Reloads a worker, or starts it.
    func load(_ text: String, on number: Int) throws {
        let (client, scheduler, _) = try workers[number] ?? start(number)
        let tasks = try entries(text, on: number).map { entry in
            var task = try entry.makeTask { [self] in try await perform(entry, $0, number, client) }
            task.source = TaskSource(entry, in: "/etc/tab")
            return task
        }
        try scheduler.replaceTasks(with: tasks, from: CrontabFileState(host: "h\(number)", rejections: rejections))
    }

    func stepAllClocks(bySeconds seconds: Int64) {
        clockStep += seconds
        stepLedgerClock(bySeconds: seconds)
        for worker in workers.values { worker.client.process.wallClock.step(by: seconds * .second, at: world.now) }
    }

    /// Sets the host clock of a worker, which starts without tasks if it is not running.
    func stepClock(of number: Int, bySeconds seconds: Int64) throws {
        let (client, _, _) = try workers[number] ?? start(number)
        client.process.wallClock.step(by: seconds * .second, at: world.now)
    }

    func stepLedgerClock(bySeconds seconds: Int64) { host.process.wallClock.step(by: seconds * .second, at: world.now) }

    func stop(_ number: Int, isKilled: Bool = false) {
        guard let (client, scheduler, task) = workers.removeValue(forKey: number) else { return }
        guard isKilled else { return scheduler.drain() }
        client.kill()
        task.cancel()
    }

    func end() {
        for number in 0..<3 { stop(number, isKilled: true) }
        wait(60)
        world.end()
    }

    private func makeClient() -> SimulatedClient {
        processCount += 1
        return SimulatedClient(
            process: SimulatedProcess(
                world: world,
                number: processCount,
                wallNanoseconds: Simulation.beginning + world.now + clockStep * .second
            ),
            nodeNames: ["n0"],
            nodes: [(node, SimulatedRoute(world: world, delays: 1_000...1_000_000))],
            configuration: RedlockConfiguration()
        )
    }

    private func start(_ number: Int) throws -> (SimulatedClient, TaskScheduler, Task<Void, Never>) {
        let client = makeClient()
        let route = ScheduleLedger(Route(fleet: self, process: client.process, number: number))
        let scheduler = try TaskScheduler(
            client.redlock,
            name: "s",
            ledger: route,
            worker: "w\(processCount)",
            configuration: .init(lockTTL: .seconds(10), tags: tags[number] ?? [])
        )
        let stream = scheduler.incidentHub.listen()
        let listener = client.run { for await incident in stream { self.incidents.append(incident) } }
        let events = scheduler.eventHub.listen()
        let recorder = client.run {
            for await event in events {
                if case .ended(_, let run) = event { self.endings.append(run.state) }
                if case .definitionDiffers = event { self.differences.insert(event.description) }
            }
        }
        let task = client.run {
            try? await scheduler.run()
            listener.cancel()
            recorder.cancel()
            if self.exitsImmediately { return client.kill() }
            await client.redlock.shutdown()
        }
        workers[number] = (client, scheduler, task)
        return (client, scheduler, task)
    }

    private func perform(_ entry: Crontab.Entry, _ run: Run, _ number: Int, _ client: SimulatedClient) async throws {
        guard !client.process.isDead else { return }
        let job = String(entry.command.line.split(separator: " ")[1])
        for other in starts where other.job == job {
            if other.occurrence.scheduledFor == run.occurrence.scheduledFor, other.attempt == run.attempt,
                other.occurrence.origin == .schedule, run.occurrence.origin == .schedule
            {
                violations.append("\(job) ran twice for \(run.occurrence)")
            }
            if other.isRunning, !other.client.process.isDead {
                overlaps.append("\(job) overlaps at \(run.occurrence)")
            }
        }
        mostAtOnce = max(mostAtOnce, starts.count { $0.isRunning && !$0.client.process.isDead } + 1)
        let index = starts.count
        starts.append(
            Start(
                job: job,
                version: entry.command.line + (entry.value(of: "V") ?? ""),
                commandHash: "\(TaskSource(entry, in: "").commandHash ?? 0)",
                occurrence: run.occurrence,
                attempt: run.attempt,
                previousSuccess: run.previousSuccess,
                worker: number,
                client: client
            )
        )
        defer { starts[index].isRunning = false }
        let isLong = longRunsPerMille > 0 && world.happens(perMille: longRunsPerMille)
        try await client.process.sleep(nanoseconds: world.number(in: isLong ? 70...200 : runSeconds) * .second)
        if failuresPerMille > 0, world.happens(perMille: failuresPerMille) { throw RunFailure("exit code 1") }
    }
}

/// Delays and loses what workers send; an operator has no process.
private struct Route: RelayedLedger {
    let fleet: CrontabFleet
    let process: SimulatedProcess?
    let number: Int?

    var storage: any LedgerStorage { fleet.memory }

    func relay<Answer: Sendable>(_ request: @escaping @Sendable () async throws -> Answer) async throws -> Answer {
        guard let process, let number else { return try await request() }
        guard !process.isDead else { throw CancellationError() }
        guard !fleet.disconnected.contains(number) else { throw StorageError(.unreachable, "disconnected") }
        return try await fleet.host.carryOut(for: process, die: {}, request)
    }

    func observe(_ record: TaskRecord, _ before: TaskRecord?, about id: String) { fleet.observer(record, before) }

    func storeHeartbeat(_ worker: WorkerHeartbeat, of scheduler: String, counter: Int64?) async throws -> LedgerWorkers
    {
        while let process, let number, fleet.stalled.contains(number) {
            try await process.sleep(nanoseconds: .second / 10)
        }
        return try await relay { try await storage.storeHeartbeat(worker, of: scheduler, counter: counter) }
    }
}
