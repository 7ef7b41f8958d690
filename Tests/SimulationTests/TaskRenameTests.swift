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

    /// The second worker runs minute 3 under the old line, after the first has loaded the new one.
    @Test(arguments: [
        ["30 * * * * tool x\n3 * * * * tool x", "3,30 * * * * tool x"],
        ["#: name=n\n30 * * * * tool x\n3 * * * * tool x -a", "#: name=n\n3,30 * * * * tool x"],
        ["3 * * * * tool x\n3 * * * * tool x -a", "3 * * * * tool x -a", "3 * * * * tool x"],
        ["30 * * * * dump x\n3 * * * * send y", "3 * * * * dump x && send y"],
        ["3 * * * * dump x\n3 * * * * send y", "3 * * * * dump x && send y", "3 * * * * dump x\n3 * * * * send y"],
        ["3 * * * * dump x\n3 * * * * send y", "3 * * * * script z", "3 * * * * dump x\n3 * * * * send y"],
        ["3,30 * * * * script z", "30 * * * * dump x\n3 * * * * send y"],
        ["2 * * * * tool x", "3 * * * * tool x"],
        ["3,30 * * * * tool x", "30 * * * * tool x\n3 * * * * tool x --full"],
        ["3,30 * * * * tool x\n@daily poll y", "30 * * * * tool x\n3 * * * * tool x --full\n@daily poll y -a"],
        ["#: name=n\n3,30 * * * * tool x", "#: name=n\n30 * * * * tool x\n#: name=m\n3 * * * * tool x --full"],
        ["3 * * * * tool x\n30 * * * * tool x --all", "30 * * * * tool x\n3 * * * * tool x --all"],
    ])
    func aRolloutDoesNotCatchUpWhatAnotherLineHasRun(versions: [String]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        _ = try fleet.deploy(versions.dropLast())
        try fleet.load(versions[versions.count - 2], on: 1)
        fleet.wait(10)
        _ = try fleet.deploy(versions.suffix(1))
        fleet.wait(200)
        fleet.stop(1)
        fleet.wait(60)
        #expect(fleet.starts.count == 1)
    }

    /// Minute 3 passes while only one worker has the new file.
    @Test(
        arguments: [
            ["30 * * * * tool x", "3 * * * * tool x"],
            ["30 * * * * tool x", "3 * * * * tool x -a"],
            ["30 * * * * tool x", "1-3 * * * * tool x"],
            ["* * * * * poll y", "* * * * * poll y -a\n#: name=n\n3 * * * * tool x"],
            ["@daily poll y\n3 * * * * tool x", "@daily poll y", "@daily poll y -a\n3 * * * * tool x"],
            ["@daily poll y\n2 * * * * tool x", "@daily poll y", "@daily poll y -a\n3 * * * * tool x"],
            ["* * * * * poll y", "*/2 * * * * poll y\n3 * * * * tool x"],
            ["* * * * * tool y", "*/2 * * * * tool y\n3 * * * * tool x"],
            ["3 * * * * tool y\n30 * * * * tool x", "30 * * * * tool y\n3 * * * * tool x"],
        ],
        [false, true]
    )
    func anOccurrenceThatARolloutDelaysStillRuns(versions: [String], endsWithStop: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        // An old line that runs every minute is running when the rollout ends.
        fleet.runSeconds = 25...25
        _ = try fleet.deploy(versions.dropLast())
        try fleet.load(versions[versions.count - 2], on: 1)
        fleet.wait(10)
        _ = try fleet.deploy(versions.suffix(1))
        fleet.wait(202)
        if endsWithStop { fleet.stop(1) } else { try fleet.load(versions[versions.count - 1], on: 1) }
        fleet.wait(60)
        #expect(fleet.starts.count { $0.job == "x" } == 1)
        #expect(fleet.violations.isEmpty && fleet.incidents.isEmpty)
    }

    @Test
    func anOccurrenceThatAnOldLineMayHaveRunIsRecordedAsSkipped() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        try fleet.load("3 * * * * dump x && send y", on: 1)
        fleet.wait(10)
        let name = try fleet.deploy(["3 * * * * send y\n3 * * * * dump x"])[0]
        fleet.wait(200)
        fleet.stop(1)
        fleet.wait(60)
        #expect(try fleet.omissions(of: name) == [.superseded] && fleet.starts.count == 1)
    }

    @Test(arguments: [false, true], [false, true])
    func aPauseAppliesToTheNewScheduleOfARollout(catchesUp: Bool, resumesFirst: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        try fleet.load("30 * * * * tool x", on: 1)
        let name = try fleet.deploy(["30 * * * * tool x"])[0]
        try fleet.ask { try await $0.pause(name, in: "s") }
        _ = try fleet.deploy(["3 * * * * tool x"])
        fleet.wait(200)
        for resumes in [resumesFirst, !resumesFirst] {
            if resumes {
                try fleet.ask { try await $0.resume(name, in: "s", isCatchingUp: catchesUp) }
            } else {
                try fleet.load("3 * * * * tool x", on: 1)
            }
            fleet.wait(20)
        }
        #expect(fleet.starts.count == (catchesUp ? 1 : 0))
    }

    /// The line is due at second 180, in a rollout that reschedules or restores it; both workers have had its removal.
    @Test(arguments: [(100, 120, 1), (170, 190, 0), (190, 200, 1)], [nil, "2", "3"])
    func onlyTheOccurrencesOfABriefPauseAreSkipped(pause: (Int64, Int64, Int), removed: String?) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let line = "\(removed ?? "30") * * * * tool x"
        let name = try fleet.entries(line)[0].name
        for text in ["\(line)\n@daily poll y"] + (removed == nil ? [] : ["@daily poll y"]) {
            try fleet.load(text, on: 1)
            _ = try fleet.deploy([text])
        }
        let new = "3 * * * * tool x\n@daily poll y -a"
        try fleet.load(new, on: 0)
        func wait(until second: Int64) { fleet.wait(second - fleet.second % 3_600) }
        wait(until: pause.0)
        try fleet.ask { try await $0.pause(name, in: "s") }
        if removed == nil { try fleet.ask { try await $0.trigger(name, in: "s", key: "k") } }
        wait(until: pause.1)
        try fleet.ask { try await $0.resume(name, in: "s") }
        wait(until: 240)
        try fleet.load(new, on: 1)
        fleet.wait(60)
        #expect(fleet.starts.count { $0.occurrence.origin == .schedule } == pause.2)
        #expect(try fleet.omissions(of: name).contains(.paused) == (pause.2 == 0))
    }

    /// The last words of the first pair have the same signature.
    @Test(arguments: [
        ("python manage.py clearsessions", "", "python manage.py sitemap", 2), ("tool x", "DB=b", "tool x", 2),
        ("tool x", "DB=b", "tool x -a", 2), ("tool x", "", "tool x -a", 1),
    ])
    func onlyAVariantTakesOverATimeSlot(first: String, variable: String, second: String, runCount: Int) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        func text(_ a: Int, _ b: Int) -> String {
            "#: name=a\n\(a) * * * * \(first)\n\(variable)\n#: name=b\n\(b) * * * * \(second)"
        }
        // As in 0.3.0, the records have no source.
        fleet.hidesFiles = true
        try fleet.load(text(3, 30), on: 1)
        fleet.wait(10)
        fleet.hidesFiles = false
        _ = try fleet.deploy([text(30, 3)])
        fleet.wait(200)
        fleet.stop(1)
        fleet.wait(60)
        #expect(fleet.starts.count == runCount)
    }

    /// The line is due at the seconds 60, 120 and 180.
    @Test(arguments: [(5, 3), (60, 2)])
    func aPauseKeepsTheRestOfACatchUp(pauseSeconds: Int64, runCount: Int) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        let options = "#: name=n catch-up=1h,10\n"
        try fleet.load(options + "30 * * * * tool x", on: 1)
        fleet.wait(10)
        _ = try fleet.deploy([options + "1-3 * * * * tool x"])
        fleet.wait(40)
        try fleet.ask { try await $0.pause("n", in: "s") }
        fleet.wait(pauseSeconds)
        try fleet.ask { try await $0.resume("n", in: "s") }
        fleet.wait(150)
        fleet.stop(1)
        fleet.wait(60)
        #expect(fleet.starts.count == runCount)
    }

    /// The first worker loads the line before minute 3 and the outage, and reconnects last.
    @Test(arguments: ["3 * * * * tool x", "3 * * * * tool x -a", "3 * * * * other x"], [false, true])
    func aLedgerOutageKeepsTheFirstLoad(line: String, hasThirdWorker: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let others = hasThirdWorker ? [1, 2] : [1]
        for number in others { try fleet.load("30 * * * * tool x", on: number) }
        fleet.wait(10)
        _ = try fleet.deploy([line])
        fleet.disconnected = [0, 1, 2]
        fleet.wait(900)
        for number in others { try fleet.load(line, on: number) }
        fleet.disconnected = [0, 2]
        fleet.wait(30)
        fleet.disconnected = []
        fleet.wait(60)
        #expect(fleet.starts.count == 1 && fleet.violations.isEmpty)
    }

    /// The first worker is killed after minute 3, and the third one ends the rollout.
    @Test(arguments: [false, true])
    func aLoadOutlivesItsWorkerIfAnotherHasTheLine(isShared: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        for number in 1...2 { try fleet.load("30 * * * * tool x", on: number) }
        fleet.wait(10)
        _ = try fleet.deploy(["3 * * * * tool x"])
        fleet.wait(200)
        if isShared { try fleet.load("3 * * * * tool x", on: 1) }
        fleet.wait(10)
        fleet.stop(0, isKilled: true)
        fleet.wait(60)
        for number in 1...2 { try fleet.load("3 * * * * tool x", on: number) }
        fleet.wait(60)
        #expect(fleet.starts.count == (isShared ? 1 : 0))
    }

    /// The killed worker's heartbeat still announces its load when the task is forgotten.
    @Test
    func aForgottenTaskIgnoresTheLoadOfAKilledWorker() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        try fleet.load("30 * * * * tool x", on: 1)
        fleet.wait(10)
        let name = try fleet.deploy(["3 * * * * tool x"])[0]
        fleet.wait(200)
        fleet.stop(0, isKilled: true)
        try fleet.load("3 * * * * tool x", on: 1)
        fleet.wait(3)
        try fleet.ask { try await $0.forget(name, in: "s") }
        fleet.wait(60)
        #expect(fleet.starts.count == 1)
    }

    /// Worker 0 loads the line before minute 3, and is cut off until the task has run and been forgotten.
    @Test(arguments: [[], ["30 * * * * tool x", "3 * * * * tool x -a"]])
    func aLoadFromBeforeAForgetRepeatsNothing(laterVersions: [String]) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        try fleet.load("30 * * * * tool x", on: 1)
        fleet.wait(10)
        let name = try fleet.deploy(["3 * * * * tool x -a"])[0]
        fleet.wait(200)
        fleet.disconnected = [0]
        try fleet.load("3 * * * * tool x -a", on: 1)
        fleet.wait(60)
        #expect(fleet.starts.count == 1)
        fleet.stop(1, isKilled: true)
        try fleet.ask { try await $0.forget(name, in: "s") }
        fleet.disconnected = []
        for text in laterVersions {
            try fleet.load(text, on: 1)
            fleet.wait(30)
        }
        fleet.wait(60)
        #expect(fleet.starts.count == 1 && fleet.violations.isEmpty)
    }

    /// The old line runs minute 3, so the history that is forgotten is the only evidence of that run.
    @Test
    func aForgottenOldLineIsNotRepeated() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let old = "3 * * * * tool x"
        try fleet.load(old, on: 1)
        fleet.wait(10)
        _ = try fleet.deploy(["3 * * * * tool x -a"])
        fleet.disconnected = [0]
        fleet.wait(230)
        fleet.stop(1, isKilled: true)
        let name = try fleet.entries(old)[0].name
        try fleet.ask { try await $0.forget(name, in: "s") }
        fleet.disconnected = []
        fleet.wait(60)
        #expect(fleet.starts.count == 1 && fleet.violations.isEmpty)
    }

    /// Minute 3 passes between the loads, and the worker with the later load reconnects first.
    @Test(arguments: [false, true])
    func aLineAddedDuringAnOutageKeepsItsFirstLoad(isRestored: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let (old, new) = ("@daily poll y", "@daily poll y\n3 * * * * tool x")
        for text in [isRestored ? new : old, old] {
            for number in 0...1 { try fleet.load(text, on: number) }
            fleet.wait(20)
        }
        fleet.disconnected = [0, 1]
        _ = try fleet.deploy([new])
        fleet.wait(200)
        try fleet.load(new, on: 1)
        fleet.wait(10)
        fleet.disconnected = [0]
        fleet.wait(4)
        fleet.disconnected = []
        fleet.wait(60)
        #expect(fleet.starts.count == 1 && fleet.violations.isEmpty)
    }

    /// A heartbeat from before the first load is written after minute 3 and the second load.
    @Test
    func aStalledHeartbeatDoesNotHideALoad() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let (old, new) = ("@daily poll y", "@daily poll y\n3 * * * * tool x")
        for number in 0...1 { try fleet.load(old, on: number) }
        fleet.wait(171)
        fleet.stalled = [0]
        fleet.wait(6)
        fleet.disconnected = [0]
        try fleet.load(new, on: 0)
        fleet.wait(3)
        fleet.stalled = []
        fleet.wait(1)
        try fleet.load(new, on: 1)
        fleet.wait(1)
        fleet.disconnected = []
        fleet.wait(60)
        #expect(fleet.starts.count == 1)
    }

    /// Minute 3 passes between the start of the worker and its first heartbeat.
    @Test(arguments: [false, true])
    func aWorkerThatStartsInAnOutageKeepsItsLoad(isStall: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.wait(170)
        if isStall { fleet.stalled = [0] } else { fleet.disconnected = [0] }
        _ = try fleet.deploy(["3 * * * * tool x"])
        (fleet.stalled, fleet.disconnected) = ([], [])
        fleet.wait(60)
        #expect(fleet.starts.count == 1)
    }

    /// The worker restarts with a wrong host clock before minute 3, and the clock is corrected before or after that minute.
    @Test(arguments: [-3_600, 3_600], [20, 200])
    func aWrongClockAtTheStartDoesNotDateAnEdit(error: Int64, duration: Int64) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        _ = try fleet.deploy(["30 * * * * tool x"])
        fleet.stop(0)
        fleet.wait(20)
        try fleet.stepClock(of: 0, bySeconds: error)
        try fleet.load("3 * * * * tool x", on: 0)
        fleet.wait(duration)
        try fleet.stepClock(of: 0, bySeconds: -error)
        fleet.wait(200)
        #expect(fleet.starts.map { $0.occurrence.time.milliseconds / 1_000 % 3_600 } == [180])
    }

    /// The line is absent at minute 3, and present at minute 7.
    @Test(arguments: [-3_600, 3_600])
    func aWrongClockAtTheStartDoesNotDateARestoredLine(error: Int64) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let line = "3,7 * * * * tool x"
        _ = try fleet.deploy([line, "#" + line])
        fleet.stop(0)
        fleet.wait(200)
        try fleet.stepClock(of: 0, bySeconds: error)
        _ = try fleet.deploy([line])
        try fleet.stepClock(of: 0, bySeconds: -error)
        fleet.wait(200)
        #expect(fleet.starts.map { $0.occurrence.time.milliseconds / 1_000 % 3_600 } == [420])
    }

    /// The line is loaded between minutes 3 and 7, while the ledger's clock is wrong.
    @Test(arguments: [-3_600, -120, 3_600], [nil, "@daily poll y", "30 * * * * tool x"])
    func aWrongLedgerClockDoesNotDateALoad(error: Int64, previous: String?) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        if let previous { for number in 0...1 { try fleet.load(previous, on: number) } }
        fleet.wait(200)
        fleet.stepLedgerClock(bySeconds: error)
        fleet.wait(10)
        for number in 0...1 { try fleet.load("@daily poll y\n3,7 * * * * tool x", on: number) }
        fleet.wait(20)
        // One worker then finds a heartbeat from before the correction.
        fleet.stop(1, isKilled: true)
        fleet.stepLedgerClock(bySeconds: -error)
        fleet.wait(250)
        #expect(fleet.starts.map { $0.occurrence.time.milliseconds / 1_000 % 3_600 } == [420])
    }

    /// The old line runs minute 3, and is forgotten while the ledger's clock is wrong.
    @Test(arguments: [-3_600, -120, 3_600], [false, true])
    func aForgetWithAWrongLedgerClockRepeatsNothing(error: Int64, isHandedOver: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let old = "3 * * * * tool x"
        try fleet.load(old, on: 1)
        fleet.wait(10)
        _ = try fleet.deploy(["3 * * * * tool x -a"])
        fleet.wait(190)
        fleet.stepLedgerClock(bySeconds: error)
        fleet.wait(10)
        fleet.stop(1)
        fleet.wait(20)
        let name = try fleet.entries(old)[0].name
        try fleet.ask { try await $0.forget(name, in: "s") }
        if isHandedOver { try fleet.load("3 * * * * tool x -a", on: 2) }
        fleet.wait(15)
        if isHandedOver { fleet.stop(0, isKilled: true) }
        fleet.stepLedgerClock(bySeconds: -error)
        fleet.wait(200)
        #expect(fleet.starts.count == 1 && fleet.violations.isEmpty)
    }

    /// Only the canary has the line at minute 3; it stops before the clock of its successor is corrected.
    @Test
    func aWorkerWithAWrongClockTakesOverALoad() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        try fleet.load("30 * * * * tool x", on: 2)
        fleet.wait(10)
        _ = try fleet.deploy(["3 * * * * tool x"])
        fleet.wait(200)
        try fleet.stepClock(of: 1, bySeconds: 60)
        try fleet.load("3 * * * * tool x", on: 1)
        for number in [0, 2] {
            fleet.wait(20)
            fleet.stop(number)
        }
        try fleet.stepClock(of: 1, bySeconds: -60)
        fleet.wait(60)
        #expect(fleet.starts.count == 1)
    }

    /// The line is loaded after minute 3 and waits for a rollout, while all clocks jump forward and back.
    @Test
    func aReversedClockStepDoesNotMoveALoad() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        try fleet.load("30 * * * * tool x", on: 1)
        fleet.wait(190)
        _ = try fleet.deploy(["3,7 * * * * tool x"])
        for step: Int64 in [120, -120] {
            fleet.stepLedgerClock(bySeconds: step)
            for number in 0...1 { try fleet.stepClock(of: number, bySeconds: step) }
            fleet.wait(20)
        }
        try fleet.load("3,7 * * * * tool x", on: 1)
        fleet.wait(200)
        #expect(fleet.starts.map { $0.occurrence.time.milliseconds / 1_000 % 3_600 } == [420])
    }

    /// The line is loaded after minute 3; worker 2 is cut off while the ledger's clock is behind, and reports first.
    @Test(arguments: [false, true])
    func aMissedClockStepRunsNothingFromBeforeALoad(hostsStep: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let line = "3,7 * * * * tool x"
        try fleet.load("30 * * * * tool x", on: 1)
        fleet.wait(190)
        for number in [0, 2] { try fleet.load(line, on: number) }
        fleet.wait(40)
        for (number, step, duration): (Int, Int64, Int64) in [(2, -30, 40), (0, 30, 5)] {
            fleet.disconnected = [number]
            fleet.stepLedgerClock(bySeconds: step)
            for host in 0...2 where hostsStep { try fleet.stepClock(of: host, bySeconds: step) }
            fleet.wait(duration)
        }
        fleet.disconnected = []
        fleet.wait(20)
        try fleet.load(line, on: 1)
        fleet.wait(200)
        #expect(fleet.starts.map { $0.occurrence.time.milliseconds / 1_000 % 3_600 } == [420])
    }

    /// The canary loads the line just before minute 3, and is killed before the second worker starts.
    @Test(arguments: [(4, 1), (-60, 1), (60, 0)])
    func theLoadOfASkewedCanaryRunsOrIsRecorded(error: Int64, runCount: Int) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        try fleet.load("30 * * * * tool x", on: 2)
        fleet.wait(177)
        try fleet.stepClock(of: 0, bySeconds: error)
        let name = try fleet.deploy(["3 * * * * tool x"])[0]
        fleet.stop(0, isKilled: true)
        fleet.wait(5)
        try fleet.stepClock(of: 1, bySeconds: -3)
        try fleet.load("3 * * * * tool x", on: 1)
        fleet.wait(20)
        fleet.stop(2)
        fleet.wait(60)
        #expect(fleet.starts.count == runCount)
        #expect(try fleet.omissions(of: name).count == 1)
    }

    /// Worker 1 takes over the run of minute 1, whose end worker 0 cannot record.
    @Test
    func aLossDuringAnOutageIsReportedOnce() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 20...20
        _ = try fleet.deploy(["1 * * * * tool x"])
        fleet.wait(45)
        fleet.disconnected = [0]
        try fleet.load("1 * * * * tool x", on: 1)
        fleet.wait(300)
        fleet.disconnected = []
        fleet.wait(120)
        #expect(fleet.endings == [.lost])
    }

    /// Minute 3 passes in the second rollout of the same schedule.
    @Test
    func aKilledWorkerDoesNotDateALaterRollout() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        let (old, new) = ("30 * * * * tool x", "1,3 * * * * tool x")
        for number in 1...2 { try fleet.load(old, on: number) }
        fleet.wait(10)
        _ = try fleet.deploy([new])
        fleet.stop(0, isKilled: true)
        for text in [new, old] {
            for number in 1...2 { try fleet.load(text, on: number) }
            fleet.wait(50)
        }
        for number in 1...2 {
            try fleet.load(new, on: number)
            fleet.wait(70)
        }
        #expect(fleet.starts.count == 2 && fleet.violations.isEmpty)
    }

    /// The ledger is down from just after the start at minute 1 until after minute 2.
    @Test(arguments: [(10, 2), (70, 1)])
    func onlyTheRunItselfCausesAnOverlapInALedgerOutage(runSeconds: Int64, runCount: Int) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = runSeconds...runSeconds
        let name = try fleet.deploy(["1,2 * * * * tool x"])[0]
        fleet.wait(44)
        fleet.disconnected = [0]
        fleet.wait(75)
        fleet.disconnected = []
        fleet.wait(60)
        #expect(fleet.starts.count == runCount)
        #expect(try fleet.omissions(of: name).contains(.overlap) == (runCount == 1))
    }

    @Test
    func aLedgerOutageDoesNotEndARollout() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        try fleet.load("30 * * * * tool x", on: 1)
        fleet.wait(10)
        let name = try fleet.deploy(["30 * * * * tool x -a"])[0]
        fleet.disconnected = [0, 1]
        fleet.wait(60)
        fleet.disconnected = [1]
        fleet.wait(3)
        #expect(try fleet.ask { try await $0.status(of: name, in: "s") } == nil)
        // The control: a worker that stays away counts as gone.
        fleet.wait(20)
        #expect(try fleet.ask { try await $0.status(of: name, in: "s") } != nil)
    }

    @Test
    func anOldOccurrenceThatJitterDelaysBeyondARolloutIsRecorded() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        try fleet.load("#: jitter=50m\n3 * * * * tool x", on: 1)
        fleet.wait(10)
        let name = try fleet.deploy(["#: jitter=50m\n0 * * * * tool x"])[0]
        fleet.wait(170)
        fleet.stop(1)
        fleet.wait(60)
        #expect(try fleet.omissions(of: name) == [.superseded] && fleet.starts.isEmpty)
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
    @Test(arguments: 1...60 as ClosedRange<UInt64>)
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

extension CrontabFleet {
    /// Loads each version in turn, and returns the names of their first tasks.
    fileprivate func deploy(_ versions: [String]) throws -> [String] {
        try versions.compactMap { text in
            try load(text, on: 0)
            wait(20)
            return try entries(text).first?.name
        }
    }

    /// The reason of each entry in the history; nil for a run.
    fileprivate func omissions(of task: String) throws -> [Omission.Reason?] {
        try ask {
            try await $0.storage.account(of: TaskKey(scheduler: "s", task: task), since: nil, through: nil, limit: 9)
        }.map { if case .omission(let omission) = $0 { omission.reason } else { nil } }
    }

    @discardableResult
    fileprivate func ask<Value: Sendable>(_ body: @escaping @Sendable (ScheduleLedger) async throws -> Value) throws
        -> Value
    {
        let answer = Shared<Value?>(nil)
        operate {
            let value = try await body(self.ledger)
            answer.change { $0 = value }
        }
        guard let value = answer.value else { throw ScheduleError(.invalidArgument, "\(violations)") }
        return value
    }
}
