// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import RedlockSimulation
import RedlockTesting
import TestSupport
import Testing

@testable import RedlockSimulator
@testable import TaskScheduling

@Suite(.serialized)
struct CrontabEditTests {
    private struct Job {
        let id: String
        var version = 0
        var isCommented = false
        var isNamed = false
        var hasSecondLine = false
        var isPaused = false
        var isRespelled = false
        /// The versions that had an unnamed line beside the named one; a return to those restores that line, which inherits nothing.
        var independentVersions: Set<Int> = []
        /// The times in which all workers had it enabled, or disabled.
        var periods: [(seconds: Range<Int64>, runs: Bool)] = []

        var text: String {
            let command = "tool \(id) --version \(version)"
            return (isNamed ? "#: name=\(id)\n" : "") + (isCommented ? "#" : "") + (isRespelled ? "0-59/2" : "*/2")
                + " * * * * \(command)\n"
                + (hasSecondLine ? "\(isCommented ? "#" : "")0 0 1 7 * \(command)\n" : "")
        }

        mutating func note(_ seconds: Range<Int64>) { periods.append((seconds, !isCommented && !isPaused)) }
    }

    @Test
    func editsRunEachOccurrenceOnceAndKeepPausesAndHistory() throws {
        let count = ProcessInfo.processInfo.environment["REDLOCK_EDIT_SEEDS"].flatMap(Int.init) ?? Repetition.count(100)
        for seed in 0..<count {
            let found = try violations(seed: seed)
            if !found.isEmpty { Issue.record("seed \(seed): \(found.joined(separator: "\n"))") }
        }
    }

    @Test
    func withoutItsFilesAWorkerCatchesUpARestoredLine() throws {
        #expect(
            try (0..<40).contains {
                try violations(seed: $0, hidesFiles: true).contains { $0.contains("while disabled") }
            }
        )
    }

    /// The first old line is paused; the result is the lines that run after the edit.
    @Test(arguments: [
        ("A=1\n@hourly tool x\nA=2\n@hourly tool x", "A=1\n#@hourly tool x\nA=2\n@hourly tool x", [4]),
        ("A=2\n@hourly tool x", "A=1\n@hourly tool x\nA=2\n@hourly tool x", [2]),
        ("@hourly news x >/dev/null 2>&1", "@hourly backup y >/dev/null 2>&1", [1]),
        ("#: name=backup\n@hourly tool x", "#: name=backup\n#@hourly tool x\n@hourly tool x -v", []),
        ("@hourly backup", "\n@hourly nohup backup", []), ("#: name=n\n@hourly tool x 7", "@hourly tool x 14", []),
        ("@hourly /01.sh x", "@hourly /02.sh y", [1]), ("@hourly nohup backup x", "@hourly nohup report y", [1]),
        ("@hourly backup --keep 7", "#: name=n\n@hourly backup --keep 14 --verbose", []),
        ("@hourly $A --keep 7", "@hourly $A --keep 14", []),
        ("@hourly /v1/backup x", "\n@hourly /v2/backup y", []),
    ])
    func aPauseFollowsOnlyItsOwnLine(old: String, new: String, running: [Int]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        try fleet.load(old, on: 0)
        fleet.wait(5)
        fleet.operate { try await fleet.ledger.pause(fleet.entries(old)[0].name, in: "s") }
        try fleet.load(new, on: 0)
        fleet.wait(10)
        let lines = Shared<[Int]?>(nil)
        fleet.operate {
            let tasks = try await fleet.ledger.status(of: "s").filter { $0.pausedSince == nil }
            lines.change { $0 = tasks.compactMap { $0.source?.line } }
        }
        #expect(lines.value == running)
    }

    @Test(arguments: [false, true])
    func anEditWaitsOnlyForAKilledWorker(isKilled: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.exitsImmediately = true
        try fleet.load("@yearly tool x", on: 0)
        fleet.wait(5)
        fleet.stop(0, isKilled: isKilled)
        fleet.wait(1)
        try fleet.load("@every 1s tool x -v", on: 0)
        fleet.wait(5)
        #expect(fleet.starts.isEmpty == isKilled)
    }

    @Test
    func aSignatureThatMatchesByChancePassesNoPauseOn() throws {
        let signature = CrontabCommand("backup").signature
        let twin = try #require((0..<9_999).map { "job\($0)" }.first { CrontabCommand($0).signature == signature })
        try aPauseFollowsOnlyItsOwnLine(old: "@hourly backup", new: "\n@daily \(twin)", running: [2])
    }

    @Test
    func anEditIsPairedWithTheLineOfItsOwnUser() throws {
        func lines(_ text: String) throws -> [LineMatching.Line] {
            try Crontab(text, .init(timeZone: "UTC"), format: .init(dialect: .vixie, hasUserColumn: true)).entries.map {
                .init($0.name, try $0.scheduled { _ in }.definition, TaskSource($0, in: "/tab"))
            }
        }
        let pairs = try LineMatching.pairs(
            lines("A=1\n@hourly mail tool x -v"),
            lines("@hourly news tool x\n@hourly mail tool x")
        )
        #expect(pairs.map(\.old.source?.user) == ["mail"])
    }

    private func violations(seed: Int, hidesFiles: Bool = false) throws -> [String] {
        let fleet = CrontabFleet(seed: StableHash("edits", "\(seed)").state)
        defer { fleet.end() }
        let world = fleet.world
        fleet.hidesFiles = hidesFiles
        if !hidesFiles { fleet.zones[2] = world.pick(["UTC", "Asia/Kolkata"]) }
        var jobs = ["alpha", "beta", "gamma"].map { Job(id: $0, isNamed: world.happens(perMille: 300)) }
        var story: [String] = []
        func name(of job: Job) throws -> String? {
            try fleet.entries(jobs.map(\.text).joined()).first { $0.command.line.contains(job.id) }?.name
        }
        for number in 0..<3 {
            try fleet.load(jobs.map(\.text).joined(), on: number)
            fleet.wait(2)
        }
        fleet.host.failuresPerMille = world.pick([0, 50])
        for _ in 0..<10 {
            let (before, began) = (jobs, fleet.second)
            for index in jobs.indices {
                switch world.number(in: 0...(jobs[index].isCommented ? 1 : 9)) {
                case 0: jobs[index].isCommented.toggle()
                case 2, 3:
                    let version = Int(world.number(in: 0...2))
                    if jobs[index].isNamed || !jobs[index].independentVersions.contains(version) {
                        jobs[index].version = version
                    }
                case 4: jobs[index].isNamed.toggle()
                case 5: jobs[index].hasSecondLine.toggle()
                case 6: jobs[index].isRespelled.toggle()
                default: break
                }
                if jobs[index].isNamed, jobs[index].hasSecondLine {
                    jobs[index].independentVersions.insert(jobs[index].version)
                }
            }
            let text = jobs.shuffled(using: &world.random).map(\.text).joined()
            story.append(
                "at \(UnixTime(milliseconds: began * 1_000)), paused \(jobs.filter(\.isPaused).map(\.id)):\n\(text)"
            )
            try rollOut(text, to: fleet)
            let settled = fleet.second + 2
            // The next edit is shortly before or after an occurrence.
            fleet.wait(200 - (fleet.second + 80) % 120 + world.pick([-20, -4, 8, 20]))
            for index in jobs.indices {
                jobs[index].note(
                    (jobs[index].isCommented == before[index].isCommented ? began : settled)..<fleet.second
                )
            }
            let index = world.pick([0, 1, 2])
            if world.happens(perMille: 300), let name = try name(of: jobs[index]) {
                jobs[index].isPaused.toggle()
                fleet.operate { [isPaused = jobs[index].isPaused] in
                    try await isPaused ? fleet.ledger.pause(name, in: "s") : fleet.ledger.resume(name, in: "s")
                }
            }
        }
        fleet.wait(60)
        for job in jobs { try check(job, named: name(of: job), in: fleet) }
        return fleet.violations.isEmpty ? [] : fleet.violations + story
    }

    private func rollOut(_ text: String, to fleet: CrontabFleet) throws {
        let world = fleet.world
        if world.happens(perMille: 250) {
            for number in 0..<3 { fleet.stop(number, isKilled: world.happens(perMille: 300)) }
            fleet.wait(world.number(in: 0...25))
        }
        for number in (0..<3).shuffled(using: &world.random) {
            if world.happens(perMille: 400) { fleet.stop(number, isKilled: world.happens(perMille: 400)) }
            fleet.wait(world.number(in: 0...6))
            try fleet.load(text, on: number)
        }
    }

    private func check(_ job: Job, named name: String?, in fleet: CrontabFleet) {
        let ran = Set(fleet.starts.filter { $0.job == job.id }.map(\.occurrence))
        fleet.operate {
            var (lost, history) = (Set<Int64>(), Set<Occurrence>())
            let names = try await fleet.ledger.names(of: name ?? "", in: "s")
            for task in try await fleet.ledger.status(of: "s").map(\.name) {
                for run in try await fleet.ledger.account(of: task, in: "s").compactMap(\.attempt) {
                    if run.state == .lost { lost.insert(run.occurrence.time.second) }
                    if names.contains(task) { history.insert(run.occurrence) }
                }
            }
            if name != nil, !ran.isSubset(of: history) { fleet.violations.append("\(job.id) lost its history") }
            if !ran.allSatisfy({ $0.identifier.hasSuffix("[UTC]") }) { fleet.violations.append("\(job.id) moved") }
            for (seconds, runs) in job.periods {
                for second in seconds
                where second % 120 == 0 && ran.contains(where: { $0.time.second == second }) != runs {
                    // A worker can be killed between its claim and the start.
                    guard !runs || !lost.contains(second) else { continue }
                    fleet.violations.append(
                        "\(job.id) \(runs ? "did not run" : "ran while disabled") at \(UnixTime(milliseconds: second * 1_000))"
                    )
                }
            }
        }
    }
}
