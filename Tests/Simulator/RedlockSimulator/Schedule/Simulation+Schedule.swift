// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockSimulation
import RedlockTesting
import TaskScheduling

/// Workers of one scheduler: that of the library, unchanged, with the ledger in memory.
///
/// What the judge says of them holds whatever befalls the locks, but for bodies that run at the same time.
extension Simulation {
    static let scheduler = "tasks"

    func makeLedger() -> SimulatedLedger? {
        scenario.schedule.map { plan in
            SimulatedLedger(on: makeUnreliableHost(), judge: ScheduleJudge(plan, world: world, judge: judge))
        }
    }

    // MARK: Workers

    /// Has a member run tasks until its process dies or clients begin no new work.
    func beginWorker(of member: Member) {
        guard let plan = scenario.schedule, let ledger else { return }
        let client = member.client
        let edition = plan.edition(at: world.now - workBegan)
        let route = LedgerRoute(
            ledger: ledger,
            process: client.process,
            edition: edition,
            zoneOffset: member.number % 2,
            die: { [unowned self] in if member.client === client, isOpen { replace(member) } }
        )
        begin(client) { [self] in
            do {
                let scheduler = try worker(of: member, plan, route)
                let work = client.run { [self] in await run(scheduler, in: client) }
                while isOpen, member.client === client {
                    try? await client.process.sleep(nanoseconds: scenario.maximumTTL / 4)
                }
                if client.process.isDead || world.happens(perMille: 500) { work.cancel() } else { scheduler.drain() }
                await work.value
                if member.client !== client { await client.redlock.shutdown() }
            } catch {
                judge.violated(.starved, "there can be no worker: \(error)")
            }
        }
    }

    private func worker(of member: Member, _ plan: SchedulePlan, _ route: LedgerRoute) throws -> TaskScheduler {
        var times = SchedulerConfiguration()
        times.lockTTL = .nanoseconds(scenario.maximumTTL)
        times.reportInterval = .nanoseconds(plan.reportInterval)
        let client = member.client
        let scheduler = try TaskScheduler(
            client.redlock,
            name: Self.scheduler,
            ledger: ScheduleLedger(route, zones: ["UTC": TimeZoneRules("UTC", offset: route.zoneOffset)]),
            worker: plan.isNamedByProcess ? label(of: client) : "member \(member.number)",
            configuration: times
        )
        for task in plan.tasks {
            try scheduler.add(
                task.scheduled(inEdition: route.edition) { [self] run in
                    try await work(on: run, of: task, client, route.ledger.judge)
                }
            )
        }
        return scheduler
    }

    private func run(_ scheduler: TaskScheduler, in client: SimulatedClient) async {
        do {
            try await scheduler.run()
        } catch is CancellationError {
        } catch {
            world.note(Int64(client.process.number), "process \(client.process.number) runs no more tasks: \(error)")
            guard isOpen, !client.process.isDead else { return }
            judge.violated(.starved, "a worker gives up: \(error)")
        }
    }

    /// The body of all tasks.
    private func work(on run: Run, of task: PlannedTask, _ client: SimulatedClient, _ judge: ScheduleJudge) async throws
    {
        // The dead write nothing.
        guard !client.process.isDead else { throw CancellationError() }
        let row = judge.begins(run, of: task, in: client.process)
        var hasSucceeded = false
        defer { judge.ended(row, of: task, hasSucceeded: hasSucceeded) }
        let time = world.number(in: 0...task.longestWork)
        if world.happens(perMille: 100) {
            // Some do not notice that they are to end.
            await client.run { try? await client.process.sleep(nanoseconds: time) }.value
        } else {
            try await client.process.sleep(nanoseconds: time)
        }
        guard !world.happens(perMille: 100) else { throw PlannedFailure() }
        hasSucceeded = true
    }

    // MARK: Deploys

    func planDeploys() {
        guard let plan = scenario.schedule else { return }
        for deploy in plan.deploys {
            for member in members {
                // One after the other.
                let time = workBegan + deploy.time + Int64(member.number) * world.number(in: 0...scenario.maximumTTL)
                world.schedule(at: time) { [unowned self] in
                    guard isOpen else { return }
                    // No two workers may have one name at a time, so that the old one must be gone.
                    if plan.isNamedByProcess { restart(member) } else { replace(member) }
                }
            }
        }
    }

    // MARK: The operator

    /// Has an operator do whatever can be done to tasks, until faults end.
    func beginOperating() {
        guard let plan = scenario.schedule, let ledger else { return }
        let process = makeProcess()
        let desk = ScheduleLedger(LedgerRoute(ledger: ledger, process: process))
        begin(in: process) { [self] in
            var count = 0
            while world.now < workBegan + scenario.faultsEnd, isOpen {
                try? await process.sleep(nanoseconds: world.number(in: 0...8 * .second))
                count += 1
                await operate(desk, on: world.pick(plan.tasks).name, number: count, in: process)
            }
        }
    }

    private func operate(_ desk: ScheduleLedger, on task: String, number: Int, in process: SimulatedProcess) async {
        let (scheduler, key) = (Self.scheduler, "\(number)")
        switch world.number(in: 0...5) {
        case 0, 1: await patiently(process) { try await desk.trigger(task, in: scheduler, key: key) }
        case 2:
            await patiently(process) { try await desk.pause(task, in: scheduler) }
            try? await process.sleep(nanoseconds: world.number(in: 0...5 * .second))
            let isCatchingUp = world.happens(perMille: 500)
            await patiently(process) { try await desk.resume(task, in: scheduler, isCatchingUp: isCatchingUp) }
        case 3:
            let end = (ledger?.milliseconds ?? 0) - 8_000
            let range = (start: UnixTime(milliseconds: end - 10_000).date, end: UnixTime(milliseconds: end).date)
            await patiently(process) {
                try await desk.backfill(task, in: scheduler, key: key, from: range.start, through: range.end)
            }
        default:
            let age = Duration.nanoseconds(1 + world.number(in: 0...4 * .second))
            await patiently(process) { try await desk.purge(scheduler, olderThan: age) }
        }
    }

    /// Tries until the ledger has answered; what it refuses is not tried again.
    private func patiently(_ process: SimulatedProcess, _ wish: @escaping @Sendable () async throws -> some Sendable)
        async
    {
        while !isDone {
            do {
                _ = try await wish()
                return
            } catch is ScheduleError {
                return
            } catch {
                try? await process.sleep(nanoseconds: 100 * .millisecond)
            }
        }
    }

    // MARK: Faults

    func makeUnreliableHost() -> UnreliableHost {
        UnreliableHost(makeProcess(), delays: scenario.delays, longestSilence: scenario.maximumTTL)
    }

    /// Where the stores of the use case are.
    var storeHosts: [UnreliableHost] {
        sagas?.hosts ?? [ledger?.host, sessions?.host, stock?.host, pool?.host].compactMap { $0 }
    }

    /// Strikes one of these hosts.
    func strikeStore(_ fault: PlannedFault, _ random: inout SeededRandom) {
        guard !storeHosts.isEmpty else { return }
        let host = storeHosts[Int(fault.chance % UInt64(storeHosts.count))]
        switch fault.kind {
        case .ledgerLoss:
            host.failuresPerMille = Int.random(in: 1...1_000, using: &random)
            host.isDeadly = scenario.faultKinds.contains(.crash)
            world.schedule(after: fault.duration) { host.failuresPerMille = 0 }
        case .ledgerStop:
            host.process.pause(.process)
            world.schedule(after: fault.duration) { host.process.resume() }
        default:
            host.process.wallClock.step(by: Int64.random(in: -6 * .second...6 * .second, using: &random), at: world.now)
        }
    }

    // MARK: The end

    /// Expects that all tasks go on when faults have ended, and that everything is accounted for.
    func expectTasksToRun() {
        guard let ledger, let plan = scenario.schedule else { return }
        calmDown()
        keepClocksRight()
        let calm = ledger.milliseconds
        // A definition that no worker has any more is given up after two minutes.
        let deploy = plan.deploys.count > 1 ? 150 * .second : 0
        runUntil(world.now + longestRecovery + deploy) { ledger.judge.unsettled(since: calm).isEmpty }
        guard judge.violation == nil else { return }
        let unsettled = ledger.judge.unsettled(since: calm)
        // Where tokens may have gone back, locks are of no use until they are higher again.
        if !unsettled.isEmpty, judge.claimsTokenOrder {
            judge.violated(.starved, "these tasks do not go on: \(unsettled.joined(separator: ", "))")
        }
        ledger.judge.judgeAccounts()
    }
}

extension Simulation {
    /// Sets all wall clocks again and again, as NTP does: those that run apart would be seconds off after some minutes.
    fileprivate func keepClocksRight() {
        for member in members { member.client.process.setWallClockRight() }
        ledger?.host.process.setWallClockRight()
        world.schedule(after: 10 * .second) { [weak self] in self?.keepClocksRight() }
    }
}

extension SimulatedProcess {
    /// The wall clock shows the true time again.
    func setWallClockRight() {
        wallClock.step(by: Simulation.beginning + world.now - wallClock.read(at: world.now), at: world.now)
    }
}

private struct PlannedFailure: Error {}
