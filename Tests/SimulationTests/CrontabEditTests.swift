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
    @Test
    func deploysKeepTheInvariants() throws {
        // The last seeds have rare events: abandoned rollouts, restored twins, reused schedules and forgotten lines.
        for seed in Array(0..<Repetition.count(20)) + [545, 857, 1_073, 1_348, 1_377, 1_537, 1_676] {
            let sequence = try DeploySequence(seed: seed)
            #expect(sequence.model.violations.isEmpty, "seed \(seed): \(sequence.story.joined(separator: "\n"))")
        }
    }

    /// The first old line is paused; the result is the lines that run after the edit.
    @Test(arguments: [
        ("A=1\n@hourly tool x\nA=2\n@hourly tool x", "A=1\n#@hourly tool x\nA=2\n@hourly tool x", [4]),
        ("A=2\n@hourly tool x", "A=1\n@hourly tool x\nA=2\n@hourly tool x", [2]),
        ("@hourly news x >/dev/null 2>&1", "@hourly backup y >/dev/null 2>&1", []),
        ("#: name=backup\n@hourly tool x", "#: name=backup\n#@hourly tool x\n@hourly tool x -v", []),
        ("@hourly backup", "\n@hourly nohup backup", []), ("#: name=n\n@hourly tool x 7", "@hourly tool x 14", []),
        ("@hourly /01.sh x", "@hourly /02.sh y", []), ("@hourly nohup backup x", "@hourly nohup report y", []),
        ("@hourly backup --keep 7", "#: name=n\n@hourly backup --keep 14 --verbose", []),
        ("#: name=a\n@hourly tool x", "#: name=b\n@hourly tool y", [2]),
        ("#: name=a\n@hourly tool x", "#: name=b\n@daily tool x", []),
        ("@hourly tool x\n@daily tool y", "@hourly tool x\n@daily tool z", [2]),
        ("@hourly tool x", "@weekly other z", []), ("@hourly tool x", "#: name=n\n@daily tool x\n@weekly tool x", []),
        ("@daily tool x\n@hourly other y", "@hourly tool x\n@weekly tool x", []),
        ("@hourly $A --keep 7", "@hourly $A --keep 14", []),
        ("@hourly /v1/backup x", "\n@hourly /v2/backup y", []),
    ])
    func aPauseReachesEveryLineThatMayBeItsJob(old: String, new: String, running: [Int]) throws {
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

    @Test(arguments: [
        ["@hourly tool x", "@hourly tool x -a", "@hourly tool x -b", "#: name=n\n@hourly tool x -b", "@hourly tool x"],
        ["@hourly tool x", "@hourly tool x\n@daily tool x", "@hourly tool x"],
        ["@hourly tool x", "", "#: name=n\n@daily tool x"],
        ["@reboot tool x", "@reboot tool x -a"], ["0 0 31 2 * tool x", "0 0 31 2 * tool x -a"],
    ])
    func anEditedLineKeepsItsLockItsKeysAndItsFormerNames(versions: [String]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        let first = try fleet.deploy(versions.prefix(1))[0]
        try fleet.ask { try await $0.trigger(first, in: "s", key: "once") }
        for name in try fleet.deploy(versions.dropFirst()) {
            try fleet.ask { try await $0.trigger(name, in: "s", key: "once") }
        }
        fleet.wait(10)
        let tasks = try fleet.ask { try await $0.status(of: "s") }
        #expect(fleet.starts.count == 1 && tasks.map(\.identifier) == [first])
        #expect(try fleet.ask { try await $0.status(of: first, in: "s") } == tasks[0])
    }

    @Test(arguments: [false, true])
    func aRetiredTaskIsPurgedUnlessItIsPaused(isPaused: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let name = try fleet.deploy(["@yearly tool x"])[0]
        if isPaused { try fleet.ask { try await $0.pause(name, in: "s") } }
        _ = try fleet.deploy([""])
        #expect(try fleet.ask { try await $0.status(of: "s") } == [])
        fleet.stepAllClocks(bySeconds: 31 * 86_400)
        fleet.wait(700)
        #expect(try fleet.ask { try await $0.tasks(of: "s").records.count } == (isPaused ? 1 : 0))
    }

    @Test
    func aRollbackDoesNotPauseAResumedJob() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let name = try fleet.deploy(["2 * * * * tool x"])[0]
        try fleet.ask { try await $0.pause(name, in: "s") }
        let edited = try fleet.deploy(["2 * * * * tool x -a"])[0]
        try fleet.ask { try await $0.resume(edited, in: "s") }
        _ = try fleet.deploy(["2 * * * * tool x"])
        fleet.wait(70)
        #expect(fleet.starts.count == 1 && fleet.incidents.map(\.subject) == [edited])
    }

    /// The worker is down at minute 1, and returns with a new release folder in both lines.
    @Test
    func linesWithoutAUniqueMatchStartFromTheFormerCursorAndSeed() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        func file(_ release: Int) -> String { ["x", "y"].map { "1 * * * * /v\(release)/tool \($0)\n" }.joined() }
        _ = try fleet.deploy([file(1)])
        let former = try fleet.ask { try await $0.status(of: "s").map(\.identifier) }
        fleet.stop(0)
        fleet.wait(60)
        _ = try fleet.deploy([file(2)])
        let seeds = try fleet.ask { try await $0.tasks(of: "s").records.values.filter { !$0.isRetired }.map(\.seed) }
        #expect(fleet.starts.map(\.job).sorted() == ["x", "y"] && seeds.allSatisfy { $0.map(former.contains) == true })
    }

    @Test(arguments: [true, false])
    func aStaleHostRunsADeletedLineOnlyUntilItsRemovalIsInEffect(isRemovalInEffect: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let (new, old) = ("@daily tool y\n", "@daily tool y\n#: name=charge\n* * * * * tool x\n")
        for number in isRemovalInEffect ? [0, 1] : [1, 0] {
            try fleet.load(number == 0 ? new : old, on: number)
            fleet.wait(10)
        }
        fleet.wait(920)
        #expect(fleet.starts.isEmpty == isRemovalInEffect && fleet.incidents.map(\.kind) == [.blocked])
        #expect(fleet.differences.contains { $0.contains(isRemovalInEffect ? "adds charge" : "removes charge") })
    }

    @Test
    func aRemovedLineAcceptsNoTrigger() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let name = try fleet.deploy(["@yearly tool x", ""])[0]
        #expect(throws: ScheduleError.self) { try fleet.ask { try await $0.trigger(name, in: "s", key: "k") } }
        _ = try fleet.deploy(["@yearly tool x"])
        #expect(fleet.starts.isEmpty)
    }

    @Test
    func aLowerRevisionAppliesTwoMinutesAfterTheHigherOneHasLeft() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        try fleet.load("#: name=n revision=2\n@yearly tool x", on: 1)
        _ = try fleet.deploy(["#: name=n revision=1\n@yearly tool x"])
        fleet.stop(1)
        for (seconds, revision): (Int64, Int) in [(110, 2), (20, 1)] {
            fleet.wait(seconds)
            #expect(try fleet.ask { try await $0.status(of: "s").map(\.revision) } == [revision])
        }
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
}
