// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import RedlockSimulation
import RedlockTesting
import TestSupport
import Testing

@testable import TaskScheduling

/// Operators' commands on a crontab line whose edits have changed its name.
@Suite(.serialized)
struct TaskRenameTests {
    private static let a = "@yearly tool x"
    private static let b = "@yearly tool x -a"
    private static let c = "@yearly tool x -a -b"
    private static let full = "0 3 1 1 * tool x --mode full"
    private static let quick = "0 5 1 1 * tool x --mode quick"

    @Test(arguments: [
        [],
        ["\(c)\n@monthly tool x -a"],
        ["\(c)\n@monthly tool x -a", "\(c)\n@monthly tool x -a -c"],
        ["\(c)\n@monthly tool x -a", "#\(c)\n@monthly tool x -a"],
    ])
    func anOldNameFollowsItsLinePastAnIntermediateName(laterVersions: [String]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let names = try fleet.deploy([Self.a, Self.b, Self.c] + laterVersions)
        let found = try fleet.ask { ledger in
            if laterVersions.isEmpty { try await ledger.forget(names[1], in: "s") }
            let listed = try await ledger.status(of: "s").first { $0.name == names[0] }?.successor
            return [try await ledger.currentName(of: names[0], in: "s"), listed]
        }
        #expect(found == [names[2], names[2]])
    }

    @Test
    func aTaskKeepsItsTenPreviousNames() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let names = try fleet.deploy((0...12).map { "@yearly tool x --build \($0)" })
        #expect(try fleet.ask { try await $0.names(of: names[12], in: "s") } == Array(names[2...]))
        #expect(try fleet.ask { try await $0.names(of: names[0], in: "s") } == [names[0]] + names[2...])
    }

    /// The worker has stopped after that many of the three steps.
    @Test(arguments: 1...3, [false, true])
    func changesDuringARenameReachTheSuccessor(steps: Int, isRollback: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let old = try #require(try fleet.deploy(isRollback ? [Self.b, Self.a] : [Self.a]).last)
        let new = try fleet.entries(Self.b)[0].name
        fleet.stop(0)
        fleet.wait(20)
        let tasks = try fleet.ask { ledger in
            let retired = try await ledger.decide(old, "s") { record, reading, _ in
                record.retire(for: .init(name: new, isSameJob: true), at: reading.now)
                return record
            }
            if steps > 1 { try await ledger.storage.createSuccessor(of: TaskKey(scheduler: "s", task: old), retired) }
            if steps > 2 {
                try await ledger.decide(old, "s") { record, _, _ in record.completeRename(retired.retirement) }
            }
            try await ledger.trigger(old, in: "s", key: "k")
            try await ledger.pause(old, in: "s", note: "disk")
            return try await ledger.status(of: "s")
        }
        #expect(tasks.filter { $0.pauseNote == "disk" }.map(\.name) == [new])
        #expect(tasks.filter { !$0.waiting.isEmpty }.map(\.name) == [new])
        _ = try fleet.deploy([Self.b, "\(Self.b)\n@monthly tool x"])
        #expect(fleet.starts.map(\.occurrence.identifier) == ["trigger/k"])
    }

    @Test
    func aChangeEndsAtANameWhoseSuccessorIsDeleted() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let names = try fleet.deploy([Self.a, Self.b])
        fleet.stop(0)
        fleet.wait(20)
        let notes = try fleet.ask { ledger in
            try await ledger.forget(names[1], in: "s")
            try await ledger.pause(names[0], in: "s", note: "disk")
            return try await ledger.status(of: "s").map(\.pauseNote)
        }
        #expect(notes == ["disk"])
    }

    @Test(arguments: [["\(b)\n@monthly tool x"], ["#\(b)", a]])
    func aLiftedPauseDoesNotReturnWithAFormerName(laterVersions: [String]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let name = try fleet.deploy([Self.a])[0]
        try fleet.ask { try await $0.pause(name, in: "s") }
        _ = try fleet.deploy([Self.b])
        try fleet.ask { try await $0.resume(name, in: "s") }
        _ = try fleet.deploy(laterVersions)
        let task = try #require(try fleet.ask { try await $0.status(of: "s") }.first { $0.name == name })
        #expect(task.pausedSince == nil)
    }

    @Test(arguments: [[], ["#\(c)"], ["@yearly report y"], ["@yearly tool z", "\n@monthly nice tool z"]])
    func aRollbackKeepsThePauseAndTheKeys(versionsBetween: [String]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        let first = try fleet.deploy([Self.a])[0]
        try fleet.ask { try await $0.trigger(first, in: "s", key: "k") }
        try fleet.ask { try await $0.pause(first, in: "s", note: "disk") }
        fleet.wait(10)
        let last = try #require(try fleet.deploy([Self.b, Self.c] + versionsBetween + [Self.b]).last)
        let task = try #require(try fleet.ask { try await $0.status(of: first, in: "s") })
        #expect(task.name == last && task.pauseNote == "disk" && !task.isRetired)
        #expect(try fleet.ask { try await $0.name(of: last, in: "s", forKey: "k") } == first)
    }

    @Test(arguments: ["#\(b)", "@yearly report y"])
    func aRollbackAfterARemovalIsARename(versionBetween: String) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        let names = try fleet.deploy([Self.a, Self.b])
        try fleet.ask { try await $0.trigger(names[0], in: "s", key: "before") }
        fleet.wait(10)
        _ = try fleet.deploy([versionBetween])
        try fleet.ask { try await $0.trigger(names[0], in: "s", key: "queued") }
        let success = try fleet.ask { try await $0.status(of: names[0], in: "s") }?.previousSuccess
        _ = try fleet.deploy([Self.a])
        #expect(fleet.starts.map(\.occurrence.identifier) == ["trigger/before", "trigger/queued"])
        #expect(success != nil && fleet.starts.last?.previousSuccess == success)
        #expect(try fleet.ask { try await $0.currentName(of: names[1], in: "s") } == names[0])
        _ = try fleet.deploy([versionBetween, Self.b])
        #expect(try fleet.ask { try await $0.currentName(of: names[0], in: "s") } == names[1])
        #expect(fleet.starts.count == 2)
    }

    @Test(arguments: ["* * * * *", "0 0 1 1 *"])
    func aRollbackAfterARemovalSkipsTheAbsence(editedSchedule: String) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        let (old, edited) = ("* * * * * tool x", "\(editedSchedule) tool x -a")
        _ = try fleet.deploy([old, edited, "#" + edited])
        fleet.wait(300)
        let (count, restored) = (fleet.starts.count, fleet.second)
        _ = try fleet.deploy([old])
        fleet.wait(120)
        let times = fleet.starts.dropFirst(count).map { $0.occurrence.time.milliseconds / 1_000 }
        #expect(times == (restored + 1..<fleet.second).filter { $0 % 60 == 0 })
    }

    /// The other line is present beside each version, and the rollback removes it.
    @Test(arguments: [[quick], [quick, "#"], [full, "0 3 1 1 * report x"]])
    func aRollbackDoesNotInheritFromAnotherLine(versions: [String]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let (old, other) = (Self.full, "0 3 1 1 * tool y")
        let name = try fleet.deploy([old])[0]
        try fleet.ask { try await $0.pause(name, in: "s", note: "own") }
        _ = try fleet.deploy([versions[0]] + versions.map { "\($0)\n\(other)" })
        let otherName = try fleet.entries(other)[0].name
        try fleet.ask { try await $0.pause(otherName, in: "s", note: "other") }
        _ = try fleet.deploy([old])
        let task = try #require(try fleet.ask { try await $0.status(of: name, in: "s") })
        #expect(task.name == name && task.pauseNote == "own" && !task.isRetired)
        #expect(try fleet.ask { try await $0.currentName(of: otherName, in: "s") } == otherName)
    }

    /// The last version before the removal has the state, and an independent task runs until the rollback.
    @Test(arguments: [[a], [a, b], [b, a]])
    func aRollbackOverALaterVersionKeepsTheStateOfBoth(versions: [String]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        var names: [String] = []
        for version in versions + [Self.c] {
            if version == Self.c {
                _ = try fleet.deploy(["#"])
                try fleet.ask { [names] in try await $0.pause(names[0], in: "s", note: "disk") }
                try fleet.ask { [names] in try await $0.trigger(names[0], in: "s", key: "queued") }
            }
            let name = try fleet.deploy([version])[0]
            try fleet.ask { try await $0.trigger(name, in: "s", key: name) }
            fleet.wait(10)
            names.append(name)
        }
        let restored = try fleet.deploy([Self.a])[0]
        for name in names {
            let task = try #require(try fleet.ask { try await $0.status(of: name, in: "s") })
            #expect(task.name == restored && task.pauseNote == "disk" && !task.isRetired)
            try fleet.ask { try await $0.trigger(restored, in: "s", key: name) }
            fleet.wait(10)
        }
        #expect(fleet.starts.map(\.occurrence.identifier) == (names + ["queued"]).map { "trigger/\($0)" })
    }

    @Test(arguments: [[], [quick]])
    func anotherJobThatTakesTheScheduleDoesNotTakeTheLine(earlierVersions: [String]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let old = try #require(try fleet.deploy(earlierVersions + [Self.full]).last)
        try fleet.ask { try await $0.pause(old, in: "s", note: "disk") }
        let new = try fleet.deploy(["\(Self.quick)\n0 3 1 1 * report y"])
        #expect(try fleet.ask { try await $0.status(of: "s") }.filter { $0.pauseNote == "disk" }.map(\.name) == new)
    }

    /// The run delays the rename until the first line is retired.
    @Test
    func theSecondLineOfACommandDoesNotInheritFromTheFirst() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 30...30
        let second = "0 5 1 1 * tool x"
        let names = try fleet.deploy([Self.a, "\(second)\n\(Self.a)"])
        try fleet.ask { try await $0.pause(names[0], in: "s") }
        try fleet.ask { try await $0.trigger(names[1], in: "s", key: "k") }
        fleet.wait(5)
        _ = try fleet.deploy([second, second, second])
        let task = try #require(try fleet.ask { try await $0.status(of: names[1], in: "s") })
        #expect(task.name == names[0] && task.pausedSince == nil)
    }

    @Test(arguments: [[a], [a, b]])
    func aRollbackOverAVersionThatNeverRanKeepsTheLastSuccess(versions: [String]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let name = try fleet.deploy(versions)[0]
        try fleet.ask { try await $0.trigger(name, in: "s", key: "k") }
        fleet.wait(40)
        let before = try #require(try fleet.ask { try await $0.status(of: name, in: "s") })
        _ = try fleet.deploy(["#", Self.c, Self.a])
        let after = try #require(try fleet.ask { try await $0.status(of: name, in: "s") })
        #expect(after.previousSuccess != nil && after.previousSuccess == before.previousSuccess)
        #expect(after.last == before.last)
    }

    @Test(arguments: [[a], [a, b]])
    func aRollbackDropsRequestsThatALaterVersionHasRun(versions: [String]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        let now = Date(timeIntervalSince1970: Double(fleet.second))
        for deploys in [versions + ["#"], [Self.c]] {
            let name = try fleet.deploy(deploys)[0]
            try fleet.ask {
                try await $0.trigger(name, in: "s", key: "k")
                try await $0.backfill(name, in: "s", key: "b", from: now - 4e7, through: now - 5)
            }
            fleet.wait(20)
        }
        _ = try fleet.deploy([Self.a, Self.a])
        #expect(fleet.starts.map(\.occurrence.identifier) == ["trigger/k", "backfill/b/1"])
    }

    @Test
    func theSecondLineOfACommandDoesNotInheritAPauseWithThePlainName() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let (name, second) = (try fleet.deploy([Self.a])[0], "0 5 1 1 * tool x")
        try fleet.ask { try await $0.pause(name, in: "s") }
        #expect(try fleet.deploy(["#", "\(Self.a)\n\(second)", second]).last == name)
        #expect(try fleet.ask { try await $0.status(of: name, in: "s") }?.next != nil)
    }

    @Test
    func aReplacementWaitsForTheRunAlthoughAnotherLineInherits() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 200...200
        _ = try fleet.deploy(["* * * * * tool x --all"])
        fleet.wait(60)
        _ = try fleet.deploy(["* * * * * other x --all\n@yearly tool x --all --verify"])
        fleet.wait(280)
        #expect(fleet.starts.count == 2 && fleet.violations == [])
    }

    @Test(arguments: ["--keep 7 --verbose", "--keep 14"])
    func aJobThatMovesIntoAnotherSlotKeepsItsOwnState(options: String) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let names = try fleet.deploy([
            "0 4 * * * backup --db users --keep 7\n0 3 * * * backup --db orders --keep 7",
            "0 5 * * * backup --db users \(options)\n0 4 * * * backup --db orders \(options)",
        ])
        #expect(try fleet.ask { try await $0.currentName(of: names[0], in: "s") } == names[1])
    }

    @Test
    func aRestoredLineWaitsForAVersionThatWasBesideIt() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 200...200
        _ = try fleet.deploy([Self.a, "\(Self.a)\n\(Self.b)", "* * * * * tool x -a"])
        fleet.wait(60)
        _ = try fleet.deploy(["* * * * * tool x"])
        fleet.wait(240)
        #expect(fleet.starts.count == 2 && fleet.violations == [])
    }

    @Test
    func aRollbackDropsARetryWhoseKeyHasSucceeded() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let old = "#: at-least-once=3\n\(Self.a)"
        let name = try fleet.deploy([old])[0]
        fleet.runSeconds = 100...100
        try fleet.ask { try await $0.trigger(name, in: "s", key: "k") }
        fleet.wait(10)
        fleet.stop(0, isKilled: true)
        fleet.runSeconds = 1...1
        let later = try fleet.deploy(["#", "#", "#", Self.b])[0]
        #expect(try fleet.ask { try await $0.status(of: name, in: "s") }?.waiting.map(\.attempt) == [2])
        try fleet.ask { try await $0.trigger(later, in: "s", key: "k") }
        _ = try fleet.deploy([Self.b, old, old])
        #expect(fleet.starts.count == 2)
        #expect(try fleet.ask { try await $0.name(of: name, in: "s", forKey: "k") } == later)
    }

    @Test(arguments: [
        ("5 0 * * * tool x -a", [true, true]), ("5 0 * * * report y", [true, false]), ("#", [false, false]),
    ])
    func anEditDoesNotCloseAMiss(edited: String, expected: [Bool]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let line = "5 0 * * * tool x"
        _ = try fleet.deploy([line])
        fleet.stop(0)
        fleet.wait(4_500)
        _ = try fleet.deploy([line, edited])
        for isOpen in expected {
            #expect(try fleet.ask { try await $0.incidents(of: "s") }.map(\.isOpen) == [isOpen])
            fleet.wait(3_600)
        }
    }

    @Test(arguments: ["", " --fast"])
    func anEditDoesNotInheritFromADeletedLineWithItsFlags(option: String) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let old = "0 4 * * * php artisan send" + option
        let names = try fleet.deploy([
            old, "0 3 * * * php artisan import --env=live --quiet\n\(old)",
            "0 4 * * * php artisan send --env=live --quiet",
        ])
        #expect(try fleet.ask { try await $0.currentName(of: names[0], in: "s") } == names[2])
    }

    @Test(arguments: 0..<3, [["--db one", "--db two", "--db three"], ["", "", ""]])
    func aMergedLineWaitsForEachPart(running: Int, options: [String]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 200...200
        let parts = options.enumerated().map { "\($0) 3 * * * tool x \($1)\n" }.joined()
        _ = try fleet.deploy([parts])
        try fleet.ask { try await $0.trigger(fleet.entries(parts)[running].name, in: "s", key: "k") }
        fleet.wait(5)
        _ = try fleet.deploy(["* * * * * tool x"])
        fleet.wait(280)
        #expect(fleet.starts.count == 2 && fleet.violations == [])
    }

    @Test(arguments: [[1, 20, 40], [20, 1, 40], [20, 40, 1]])
    func aMergeRunsOrReportsWhatWasDue(minutes: [Int]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        _ = try fleet.deploy([minutes.map { "\($0) * * * * tool x\n" }.joined()])
        fleet.stop(0)
        fleet.wait(60)
        _ = try fleet.deploy(["1,20,40 * * * * tool x"])
        #expect(fleet.starts.count + fleet.incidents.count == 1)
        #expect(try fleet.ask { try await $0.incidents(of: "s") }.allSatisfy { $0.isOpen })
    }

    @Test
    func aRestoredLineKeepsItsFailures() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 100...100
        let name = try fleet.deploy([Self.a])[0]
        try fleet.ask { try await $0.trigger(name, in: "s", key: "k") }
        fleet.wait(10)
        fleet.stop(0, isKilled: true)
        _ = try fleet.deploy([Self.a, Self.a, "@yearly report y", Self.a])
        #expect(try fleet.ask { try await $0.status(of: name, in: "s") }?.failuresInARow == 1)
    }

    @Test
    func longCommandsAreDistinguishedByTheirLastWords() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let run = "@yearly docker run " + (1...40).map { "-e V\($0)" }.joined(separator: " ")
        let billing = try fleet.deploy(["\(run) app:1 billing\n\(run) app:1 mail"])[0]
        try fleet.ask { try await $0.pause(billing, in: "s") }
        let mail = try fleet.deploy(["\(run) app:2 mail"])[0]
        #expect(try fleet.ask { try await $0.currentName(of: billing, in: "s") } != mail)
    }

    /// Two jobs are edited, removed and rolled back at random, on two workers.
    @Test(arguments: 1...UInt64(Repetition.count(100)))
    func noDeployLiftsAPauseOrRepeatsAKey(seed: UInt64) throws {
        let fleet = CrontabFleet(seed: seed)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        func choose(_ values: [String]) -> String { values[Int(fleet.world.number(in: 0...Int64(values.count - 1)))] }
        let jobs = [
            [Self.a, Self.b, Self.c, Self.full, Self.quick, "#", "#"],
            ["@yearly report y", "0 3 1 1 * report y --all", "#"],
        ]
        var (paused, used, history): (Set<String>, Set<String>, [String]) = ([], [], [])
        for _ in 1...14 {
            let text = jobs.map(choose).joined(separator: "\n")
            history.append(text)
            for worker in 0...1 {
                if choose(["reload", "reload", "restart"]) == "restart" { fleet.stop(worker) }
                try fleet.load(text, on: worker)
                fleet.wait(fleet.world.number(in: 0...3))
            }
            fleet.wait(30)
            let live = try fleet.entries(text).map(\.name)
            used.formUnion(live)
            let tasks = try fleet.ask { [used] ledger in
                var tasks: [String: TaskStatus] = [:]
                for name in used.sorted() {
                    try await ledger.trigger(name, in: "s", key: name)
                    tasks[name] = try await ledger.status(of: name, in: "s")
                }
                return tasks
            }
            fleet.wait(10)
            try #require(live.allSatisfy { tasks[$0]?.isRetired == false }, "\(history)")
            let found = Set(tasks.values.filter { $0.pauseNote == "disk" }.map(\.name))
            try #require(found == Set(paused.compactMap { tasks[$0]?.name }), "\(history)")
            let keys = fleet.starts.map(\.occurrence.identifier).sorted()
            try #require(keys == used.sorted().map { "trigger/\($0)" }, "\(history)")
            guard !used.isEmpty else { continue }
            let (name, command) = (choose(used.sorted()), choose(["pause", "resume"]))
            history.append("\(command) \(name)")
            if command == "pause" {
                try fleet.ask { try await $0.pause(name, in: "s", note: "disk") }
                paused.insert(name)
            } else {
                try fleet.ask { try await $0.resume(name, in: "s") }
                paused = paused.filter { tasks[$0]?.name != tasks[name]?.name }
            }
        }
    }

    @Test
    func linesThatCoexistedStayDistinctAfterAReplacement() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let (eu, us) = ("@yearly sync eu", "@yearly sync us")
        let name = try fleet.deploy([eu])[0]
        try fleet.ask { try await $0.pause(name, in: "s", note: "own") }
        _ = try fleet.deploy(["\(eu)\n\(us)", us, "@yearly report y", us, eu])
        #expect(try fleet.ask { try await $0.status(of: name, in: "s") }?.pauseNote == "own")
    }

    @Test
    func requestsForAReplacedLineWaitForItsReturn() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        let name = try fleet.deploy([Self.a])[0]
        let now = Date(timeIntervalSince1970: Double(fleet.second))
        let count = try fleet.ask {
            try await $0.backfill(name, in: "s", key: "b", from: now - 1e8, through: now - 5, pace: .seconds(60))
        }
        #expect(count == 4)
        fleet.wait(10)
        _ = try fleet.deploy(["@yearly report y"])
        #expect(try fleet.ask { try await $0.status(of: name, in: "s") }?.backfillCount == 3)
        try fleet.ask { try await $0.trigger(name, in: "s", key: "k") }
        _ = try fleet.deploy([Self.a])
        fleet.wait(200)
        #expect(
            fleet.starts.map { "\($0.job) \($0.occurrence.identifier)" }.sorted()
                == ["x backfill/b/1", "x backfill/b/2", "x backfill/b/3", "x backfill/b/4", "x trigger/k"]
        )
    }

    @Test
    func aKeyHasTheResultOfItsLatestAttemptAfterARollback() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let (old, new) = ("#: at-least-once=3\n\(Self.a)", "#: at-least-once=3\n\(Self.b)")
        let name = try fleet.deploy([old])[0]
        fleet.runSeconds = 100...100
        try fleet.ask { try await $0.trigger(name, in: "s", key: "k") }
        fleet.wait(10)
        fleet.stop(0, isKilled: true)
        fleet.runSeconds = 1...1
        _ = try fleet.deploy([new, new, new, new, old])
        let run = try fleet.ask { ledger in
            try await ledger.triggeredRun(of: ledger.name(of: name, in: "s", forKey: "k"), in: "s", key: "k")
        }
        #expect(run?.attempt == 2 && run?.state == .succeeded)
    }
}
