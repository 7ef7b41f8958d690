// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockSimulation
import Testing

@testable import RedlockSimulator
@testable import TaskScheduling

/// The lines of a crontab start on one worker, unless they say otherwise.
@Suite(.serialized)
struct CrontabHomeTests {
    private let fleet = CrontabFleet(seed: 1)
    private let lines = ["a", "b", "c", "d"].map { "#: name=\($0) catch-up=none\n* * * * * tool \($0)\n" }.joined()
    private var workers: Set<Int> { Set(fleet.starts.map(\.worker)) }

    /// Starts worker 1, and then the two others.
    private func start(_ text: String) throws {
        for number in [1, 0, 2] {
            try fleet.load(text, on: number)
            fleet.wait(3)
        }
    }

    @Test
    func aWorkerThatJoinsTakesNothingOver() throws {
        defer { fleet.end() }
        try start(lines)
        fleet.wait(300)
        #expect(workers == [1] && fleet.starts.count == 20)
    }

    /// The home leaves in the second before an occurrence.
    @Test(arguments: [false, true])
    func aMoveLosesNoOccurrence(isKilled: Bool) throws {
        defer { fleet.end() }
        try start(lines)
        fleet.wait(49)
        fleet.stop(1, isKilled: isKilled)
        fleet.wait(170)
        #expect(workers.count == 1 && fleet.starts.count == 12 && fleet.incidents.isEmpty)
    }

    @Test
    func anOutageOfAllWorkersMovesNothing() throws {
        defer { fleet.end() }
        try start(lines)
        fleet.disconnected = [0, 1, 2]
        fleet.wait(30)
        fleet.disconnected = [1]
        fleet.wait(7)
        fleet.disconnected = []
        fleet.wait(100)
        #expect(workers == [1])
    }

    @Test
    func anEditedLineKeepsRunningDuringARolloutAndThenReturnsHome() throws {
        defer { fleet.end() }
        try start("* * * * * tool a")
        try fleet.load("* * * * * tool a -v", on: 1)
        fleet.wait(80)
        for number in [0, 2] { try fleet.load("* * * * * tool a -v", on: number) }
        fleet.wait(60)
        #expect(fleet.starts.map(\.version) == ["tool a", "tool a -v"] && fleet.starts.last?.worker == 1)
    }

    @Test
    func aFileCanRunAnywhere() throws {
        defer { fleet.end() }
        try start("REDLOCK_ON=any\n" + lines)
        fleet.wait(300)
        #expect(workers.count > 1 && fleet.starts.count == 20)
    }

    @Test
    func aTagSelectsTheWorkerAndItsAbsenceIsAnIncident() throws {
        defer { fleet.end() }
        fleet.tags = [2: ["db"]]
        try start("#: name=dump on=db\n*/5 * * * * tool dump\n")
        fleet.wait(330)
        #expect(workers == [2] && fleet.incidents.isEmpty)
        fleet.stop(2)
        fleet.wait(90)
        #expect(fleet.incidents.map(\.kind) == [.blocked] && fleet.incidents.first?.reason.contains("tag db") == true)
    }
}
