// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import RedlockSimulation
import TaskScheduling

/// A seeded series of deploys on three workers, with rollbacks, stale hosts, kills, outages, operators and clock steps.
final class DeploySequence: @unchecked Sendable {
    private typealias Job = DeployModel.Job

    let model: DeployModel
    private(set) var story: [String] = []
    private let fleet: CrontabFleet
    private var world: SimulatedWorld { fleet.world }
    /// The file of each running worker, and since when it has been healthy with it.
    private var files: [Int: (jobs: [Job], since: Int64)] = [:]
    /// Heartbeats from before a step of the clocks count as expired until then.
    private var calmFrom: Int64 = 0
    /// The latest time that the clocks have shown.
    private var highWater: Int64 = 0
    /// The jobs that the operator has forgotten in the current deploy.
    private var forgotten: Set<String> = []
    private var hasForgotten = false

    init(seed: Int) throws {
        fleet = CrontabFleet(seed: StableHash("deploys", "\(seed)").state)
        model = DeployModel(fleet)
        defer { fleet.end() }
        fleet.observer = { [unowned self] record, before in
            model.observe(record, before)
            let news = record.news.map { entry in
                switch entry {
                case .run(let run): "\(run.occurrence) \(run.state)"
                case .omission(let omission): "\(omission)"
                case _: ""
                }
            }
            if record.name != before?.name || record.isRetired != before?.isRetired
                || record.definition != before?.definition || !news.isEmpty
            {
                tell(
                    "  \(before?.name ?? "-") is \(record.name), \(record.isRetired ? "retired" : "\(record.definition.schedule)") \(news)"
                )
            }
        }
        var jobs = ["alpha", "beta", "gamma", "delta"].map {
            Job(
                name: $0,
                minutes: world.pick([1, 2, 2, 3]),
                isNamed: world.happens(perMille: 300),
                isEnabled: $0 != "delta",
                retries: world.happens(perMille: 300)
            )
        }
        fleet.failuresPerMille = 100
        model.beginDeploy(jobs, jobs)
        for number in 0..<3 { try load(jobs, on: number) }
        wait(10)
        for _ in 0..<5 { jobs = try deploy(after: jobs) }
        for job in jobs { operate(on: job.name) { try await $0.resume($1, in: "s") } }
        for job in jobs { model.setPaused(false, job.name) }
        fleet.failuresPerMille = 0
        wait(90)
        model.checkAccounts()
        // Forgetting a task deletes the record of its run, too.
        for text in fleet.overlaps where !hasForgotten { model.violated(.once, text) }
    }

    private func tell(_ text: String) { story.append("\(UnixTime(milliseconds: fleet.second * 1_000)) \(text)") }

    private func wait(_ seconds: Int64) {
        for _ in 0..<seconds {
            // A worker that has just started or returned may not have told the ledger.
            let healthy = files.values.filter { world.now - $0.since > 7 * .second && world.now >= calmFrom }
            model.checkStarts(offered: Set(healthy.flatMap { $0.jobs.filter(\.isEnabled).map(\.version) }))
            fleet.wait(1)
            highWater = max(highWater, fleet.second)
        }
        model.checkStarts(offered: nil)
    }

    private func load(_ jobs: [Job], on number: Int) throws {
        tell("worker \(number) loads \(jobs.sorted { $0.name < $1.name }.map(\.summary))")
        files[number] = (jobs, world.now)
        try fleet.load(jobs.map(\.text).joined(), on: number)
    }

    private func edited(_ job: Job) -> Job {
        var job = job
        guard job.isEnabled else {
            job.isEnabled = world.happens(perMille: 500)
            return job
        }
        if world.happens(perMille: 100) {
            job.isEnabled = false
            return job
        }
        if world.happens(perMille: 300) { job.argument = world.pick([0, 1, 2]) }
        if world.happens(perMille: 100) { job.variable = 1 - job.variable }
        if world.happens(perMille: 150) { job.minutes = world.pick([1, 2, 3]) }
        if world.happens(perMille: 100) { job.isRespelled.toggle() }
        if world.happens(perMille: 100) { job.isNamed.toggle() }
        if world.happens(perMille: 100) { job.hasTwin.toggle() }
        return job
    }

    /// Rolls a new file out, or partly out and back, and returns the file that all workers have in the end.
    private func deploy(after old: [Job]) throws -> [Job] {
        let new = old.map(edited).shuffled(using: &world.random)
        let order = (0..<3).shuffled(using: &world.random)
        let reach = world.pick([1, 2, 3, 3, 3, 3])
        let final = reach == 3 ? new : old
        let steps = order.prefix(reach).map { ($0, new) } + (reach == 3 ? [] : order.prefix(reach).map { ($0, old) })
        var firstOffer: Int64?
        forgotten = []
        model.deleted = []
        model.beginDeploy(old, new)
        fleet.longRunsPerMille = 150
        wait(world.pick([0, 60]))
        // After a backward step, the clocks show a time before `start`.
        let (start, startByClock) = (highWater + 1, fleet.second + 1)
        for (index, (number, jobs)) in steps.enumerated() {
            if world.happens(perMille: 300) { stop(number) }
            try load(jobs, on: number)
            if index == 0, world.happens(perMille: 500) {
                fleet.differences = []
                wait(12)
                firstOffer = highWater + 1
                checkReports(old, new)
            }
            try disturb(old + new)
            wait(world.pick([0, 2, 10, 70]))
        }
        for number in 0..<3 where files[number] == nil { try load(final, on: number) }
        fleet.longRunsPerMille = 0
        // A new line waits for the runs of the lines that it may replace.
        for index in fleet.starts.indices {
            while fleet.starts[index].isRunning, !fleet.starts[index].client.process.isDead { wait(1) }
        }
        wait(50)
        let settled = highWater + 1
        model.deleted = Set(final.filter { !$0.isEnabled }.map(\.name))
        resumeInheritedPauses()
        if reach == 3, world.happens(perMille: 300) { try returnStaleHost(order[0], old, new) }
        wait(world.number(in: 20...120))

        for (before, after) in zip(old.sorted { $0.name < $1.name }, new.sorted { $0.name < $1.name }) {
            let both = Set(before.seconds(in: start..<settled)).intersection(after.seconds(in: start..<settled))
            let later = (reach == 3 ? after : before).seconds(in: settled..<max(settled, highWater - 5))
            for second in both.sorted() + later { model.expect(after.name, atAnyOf: [second]) }
            guard reach == 3, let firstOffer else { continue }
            let due = after.seconds(in: firstOffer..<max(firstOffer, settled))
            if !before.isEnabled {
                // A line continues from where a line with its schedule has left off.
                // A line that gains or loses a twin can be without a unique match, too.
                let twinned = old.filter { job in new.contains { $0.name == job.name && $0.hasTwin != job.hasTwin } }
                let leavers = DeployModel.lines(of: old, unmatchedIn: new) + twinned.filter(\.isEnabled)
                guard !leavers.contains(where: { $0.schedule == after.schedule }) else { continue }
                for second in due { model.expect(after.name, atAnyOf: [second]) }
            } else if !due.isEmpty, !forgotten.contains(after.name) {
                // Either schedule may apply during the rollout, but only a forget drops the job between them.
                model.expect(after.name, atAnyOf: due + before.seconds(in: min(start, startByClock)..<settled))
            }
        }
        return final
    }

    /// Lifts the pauses that incidents have reported, and no others.
    private func resumeInheritedPauses() {
        fleet.operate { [fleet, model] in model.checkPauses(of: try await fleet.ledger.status(of: "s")) }
        for job in model.inheritedPauses.sorted() where model.pauses[job] == nil {
            if operate(on: job, { try await $0.resume($1, in: "s") }) { model.setPaused(false, job) }
        }
    }

    /// Restarts a worker with the file that a finished deploy has replaced.
    private func returnStaleHost(_ number: Int, _ old: [Job], _ new: [Job]) throws {
        stop(number)
        fleet.differences = []
        try load(old, on: number)
        wait(world.pick([20, 130]))
        checkReports(new, old)
        try load(new, on: number)
    }

    private func checkReports(_ old: [Job], _ new: [Job]) {
        guard files.count == 3 else { return }
        for (before, after) in zip(old.sorted { $0.name < $1.name }, new.sorted { $0.name < $1.name })
        where before.isEnabled != after.isEnabled || after.isEnabled && before.version != after.version {
            if !fleet.differences.contains(where: { $0.contains(after.name) }) {
                model.violated(.oneVersion, "\(after.name) differs, and no worker reports it")
            }
        }
    }

    private func stop(_ number: Int) {
        let isKilled = world.happens(perMille: 500)
        tell("worker \(number) is \(isKilled ? "killed" : "stopped")")
        files[number] = nil
        fleet.stop(number, isKilled: isKilled)
        wait(world.pick([0, 3, 20]))
    }

    private func disturb(_ jobs: [Job]) throws {
        let (job, number) = (world.pick(jobs).name, world.pick([0, 1, 2]))
        switch world.number(in: 0...20) {
        case 0, 1:
            let file = files[number]?.jobs
            stop(number)
            if let file { try load(file, on: number) }
        case 2, 3, 4:
            tell("pause \(job)")
            model.requestedPause = job
            defer { model.requestedPause = nil }
            guard operate(on: job, { try await $0.pause($1, in: "s") }) else { return }
            // A run that the ledger has granted may be about to start.
            wait(1)
            model.setPaused(true, job)
        case 5, 6:
            tell("resume \(job)")
            if operate(on: job, { try await $0.resume($1, in: "s") }) { model.setPaused(false, job) }
        case 7:
            tell("forget \(job)")
            let wasListed = operate(on: job) { [model] ledger, task in
                let seen = try await ledger.undecided(of: task, in: "s") + ledger.account(of: task, in: "s")
                model.take(seen, as: job, isDeleted: true)
                try await ledger.forget(task, in: "s")
            }
            if wasListed { model.setPaused(false, job) }
            hasForgotten = true
            forgotten.insert(job)
            calmFrom = world.now + 7 * .second
            wait(1)
        case 8:
            let step: Int64 = world.pick([-150, -40, 40, 300])
            tell("all clocks step by \(step) s")
            fleet.stepAllClocks(bySeconds: step)
            if step < 0 { model.clocksWereSetBack(over: fleet.second..<fleet.second - step + 1) }
            calmFrom = world.now + 12 * .second
        case 9:
            let step: Int64 = world.pick([-3_600, -100, 100, 3_600])
            tell("the ledger's clock is off by \(step) s")
            fleet.stepLedgerClock(bySeconds: step)
            outage { fleet.stepLedgerClock(bySeconds: -step) }
        case 10:
            fleet.disconnected = world.pick([[number], [0, 1, 2]])
            tell("workers \(fleet.disconnected.sorted()) lose the ledger")
            outage { fleet.disconnected = [] }
        case 11:
            tell("the network loses requests and responses")
            fleet.host.failuresPerMille = 300
            outage { fleet.host.failuresPerMille = 0 }
        case 12, 13, 14:
            let (key, isBackfill) = ("k\(story.count)", world.happens(perMille: 400))
            tell("\(isBackfill ? "backfill" : "trigger") \(job) as \(key)")
            let now = UnixTime(milliseconds: fleet.second * 1_000).date
            operate(on: job) { [model] ledger, task in
                // A twin is another task, whose runs may overlap those of its job.
                guard let status = try await ledger.status(of: task, in: "s"),
                    !"\(status.schedule)".hasPrefix(Job.twinSchedule)
                else { return }
                model.request(key, of: status)
                if isBackfill {
                    try await ledger.backfill(
                        task,
                        in: "s",
                        key: key,
                        from: now - 300,
                        through: now,
                        pace: .seconds(40)
                    )
                } else {
                    try await ledger.trigger(task, in: "s", key: key)
                }
            }
        default: break
        }
    }

    private func outage(_ repair: () -> Void) {
        calmFrom = .max
        wait(world.pick([5, 30, 130]))
        repair()
        tell("the outage ends")
        calmFrom = world.now + 12 * .second
    }

    /// Applies a command to the tasks of a job that `schedule list` shows; returns whether there were any.
    @discardableResult
    private func operate(on job: String, _ command: @escaping @Sendable (ScheduleLedger, String) async throws -> Void)
        -> Bool
    {
        nonisolated(unsafe) var (isListed, isDone) = (false, false)
        fleet.host.process.run { [fleet] in
            defer { isDone = true }
            for task in (try? await fleet.ledger.status(of: "s")) ?? []
            where DeployModel.job(of: task.name) == job && !task.isRetired {
                isListed = (try? await command(fleet.ledger, task.name)) != nil
            }
        }
        world.run(until: world.now + .second) { isDone }
        return isListed
    }
}
