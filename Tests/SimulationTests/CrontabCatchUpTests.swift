// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import RedlockSimulation
import RedlockTesting
import TestSupport
import Testing

@testable import RedlockSimulator
@testable import TaskScheduling

/// The occurrences that are due while workers have different crontabs.
@Suite(.serialized)
struct CrontabCatchUpTests {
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
            ["#: name=p\n* * * * * poll y", "#: name=p\n* * * * * poll y -a\n#: name=n\n3 * * * * tool x"],
            ["@daily poll y\n3 * * * * tool x", "@daily poll y", "@daily poll y -a\n3 * * * * tool x"],
            ["@daily poll y\n2 * * * * tool x", "@daily poll y", "@daily poll y -a\n3 * * * * tool x"],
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
    ///
    /// Only a maintenance window can pause a line that is removed.
    @Test(arguments: [(100, 120, 1), (170, 190, 0), (190, 200, 0)], [nil, "2", "3"])
    func aNewScheduleAppliesFromTheEndOfAPause(pause: (Int64, Int64, Int), removed: String?) throws {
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
        try fleet.ask {
            if removed == nil { try await $0.pause(name, in: "s") } else { try await $0.pauseAll(in: "s") }
        }
        if removed == nil { try fleet.ask { try await $0.trigger(name, in: "s", key: "k") } }
        wait(until: pause.1)
        try fleet.ask {
            if removed == nil { try await $0.resume(name, in: "s") } else { try await $0.resumeAll(in: "s") }
        }
        wait(until: 240)
        try fleet.load(new, on: 1)
        fleet.wait(60)
        #expect(fleet.starts.count { $0.occurrence.origin == .schedule } == pause.2)
        #expect(try fleet.omissions(of: name).contains(nil) == (pause.2 == 1 || removed == nil))
        #expect(fleet.incidents.map(\.kind) == (pause.2 == 0 ? [.missed] : []))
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
    func aFirstOfferOutlivesItsWorker(isShared: Bool) throws {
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
        #expect(fleet.starts.count == 1)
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
        let name = try fleet.beginRename()
        fleet.disconnected = [0]
        fleet.wait(230)
        fleet.stop(1, isKilled: true)
        try fleet.ask { try await $0.forget(name, in: "s") }
        fleet.disconnected = []
        fleet.wait(60)
        #expect(fleet.starts.count == 1 && fleet.violations.isEmpty)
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
    func anOldOccurrenceThatJitterDelaysBeyondARolloutIsKept() throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        try fleet.load("#: jitter=50m\n3 * * * * tool x", on: 1)
        fleet.wait(10)
        let name = try fleet.deploy(["#: jitter=50m\n0 * * * * tool x"])[0]
        fleet.wait(170)
        fleet.stop(1)
        fleet.wait(60)
        #expect(try fleet.omissions(of: name) == [nil])
    }
}
