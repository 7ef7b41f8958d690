// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import RedlockSimulation
import RedlockTesting
import TestSupport
import Testing

@testable import RedlockSimulator
@testable import TaskScheduling

/// Rollouts during which a clock is wrong or is set.
@Suite(.serialized)
struct CrontabClockTests {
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
        #expect(fleet.startSeconds == [180])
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
        #expect(fleet.startSeconds == [420])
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
        #expect(fleet.startSeconds == [420])
    }

    /// The old line runs minute 3, and is forgotten while the ledger's clock is wrong.
    @Test(arguments: [-3_600, -120, 3_600], [false, true])
    func aForgetWithAWrongLedgerClockRepeatsNothing(error: Int64, isHandedOver: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        let name = try fleet.beginRename()
        fleet.wait(190)
        fleet.stepLedgerClock(bySeconds: error)
        fleet.wait(10)
        fleet.stop(1)
        fleet.wait(20)
        try fleet.ask { try await $0.forget(name, in: "s") }
        if isHandedOver { try fleet.load("3 * * * * tool x -a", on: 2) }
        fleet.wait(15)
        if isHandedOver { fleet.stop(0, isKilled: true) }
        fleet.stepLedgerClock(bySeconds: -error)
        fleet.wait(200)
        #expect(fleet.starts.count == 1 && fleet.violations.isEmpty)
    }

    /// The canary is killed after its first heartbeat, and the clock is wrong only during the `forget`.
    @Test(arguments: [-3_600, 0, 3_600])
    func aForgetAfterAFirstHeartbeatRepeatsNothing(error: Int64) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        let (old, new) = ("3 * * * * tool x", "3 * * * * tool x -a")
        try fleet.load(old, on: 1)
        fleet.wait(179)
        try fleet.load(new, on: 0)
        fleet.wait(3)
        for number in 0...1 { fleet.stop(number, isKilled: number == 0) }
        fleet.wait(1)
        let name = try fleet.entries(old)[0].name
        fleet.stepLedgerClock(bySeconds: error)
        try fleet.ask { try await $0.forget(name, in: "s") }
        fleet.stepLedgerClock(bySeconds: -error)
        try fleet.load(new, on: 2)
        fleet.wait(60)
        #expect(fleet.starts.count == 1 && fleet.violations.isEmpty)

    }

    /// The canary completes no heartbeat until the old line has run minute 3 and is forgotten.
    @Test(arguments: [-3_600, 0, 3_600])
    func aForgetDuringAFirstHeartbeatRepeatsNothing(error: Int64) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.stalled = [0]
        let name = try fleet.beginRename()
        fleet.wait(200)
        fleet.stop(1, isKilled: true)
        fleet.wait(20)
        fleet.stepLedgerClock(bySeconds: error)
        try fleet.ask { try await $0.forget(name, in: "s") }
        fleet.stepLedgerClock(bySeconds: -error)
        fleet.stalled = []
        fleet.wait(60)
        #expect(fleet.starts.count == 1 && fleet.violations.isEmpty)
    }

    /// One heartbeat of the canary is in flight while the old line runs minute 3 and is forgotten.
    @Test(arguments: [-3_600, 0, 3_600], [false, true])
    func aForgetDuringADelayedHeartbeatRepeatsNothing(error: Int64, isWrongAtReply: Bool) throws {
        let fleet = CrontabFleet(seed: 1)
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        let name = try fleet.beginRename()
        fleet.wait(143)
        fleet.stalled = [0]
        fleet.wait(9)
        fleet.stop(1)
        fleet.wait(1)
        fleet.stepLedgerClock(bySeconds: error)
        try fleet.ask { try await $0.forget(name, in: "s") }
        if isWrongAtReply {
            fleet.stalled = []
            fleet.wait(10)
        }
        fleet.stepLedgerClock(bySeconds: -error)
        fleet.stalled = []
        fleet.wait(60)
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
        #expect(fleet.startSeconds == [420])
    }
}
