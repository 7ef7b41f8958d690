// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockSimulation
import Testing

@testable import RedlockSimulator
@testable import TaskScheduling

/// Three workers report each incident once.
@Suite(.serialized)
struct ScheduleIncidentTests {
    private let fleet = CrontabFleet(seed: 1)
    private let line = "* * * * * tool job\n"
    private var kinds: [ScheduleIncident.Kind] { fleet.incidents.map(\.kind) }

    private func run(_ text: String, for seconds: Int64, on workers: Range<Int> = 0..<3) throws {
        for number in workers { try fleet.load(text, on: number) }
        fleet.wait(seconds)
    }

    @Test(arguments: [(70, 0), (900, 1)])
    func aHungRunIsAnIncidentAndAnOverlapIsNot(seconds: Int64, count: Int) throws {
        defer { fleet.end() }
        fleet.runSeconds = seconds...seconds
        try run(line, for: 100)
        try run("* * * * * tool job --edited\n", for: 500)
        #expect(kinds == Array(repeating: .hung, count: count) && fleet.violations == [])
    }

    @Test(arguments: [(50, 0), (300, 1)])
    func anOutageIsAnIncidentUnlessItIsCaughtUp(seconds: Int64, count: Int) throws {
        defer { fleet.end() }
        try run(line, for: 90)
        for number in 0..<3 { fleet.stop(number) }
        fleet.wait(seconds)
        try run(line, for: 120)
        #expect(kinds == Array(repeating: .missed, count: count))
    }

    @Test
    func aRejectedFileIsAnIncidentEachTimeAndItsJobsAreCaughtUp() throws {
        defer { fleet.end() }
        try run(line, for: 40)
        for _ in 1...2 {
            fleet.rejections = ["/etc/tab": "bad"]
            try run("", for: 30)
            fleet.rejections = [:]
            try run(line, for: 30)
        }
        #expect(kinds == [.rejected, .rejected] && fleet.starts.count == 2)
    }

    @Test
    func anUnfinishedRolloutAndAnotherTimeZoneAreIncidents() throws {
        defer { fleet.end() }
        fleet.zones[1] = "Asia/Tokyo"
        try run(line, for: 10, on: 0..<1)
        try run("* * * * * tool job --edited\n", for: 1_000, on: 1..<3)
        #expect(kinds == [.timeZone, .blocked] && fleet.violations == [])
    }

    @Test
    func theTaggedTaskOfAHostThatIsDownIsNotRetired() throws {
        defer { fleet.end() }
        fleet.tags = [1: ["b"]]
        let file = "#: name=a\n@daily tool a\n#: name=b on=b\n" + line
        try run(file, for: 11, on: 0..<2)
        fleet.stop(1)
        fleet.wait(130)
        #expect(kinds == [.blocked, .missed])
        try run(file, for: 10, on: 1..<2)
        #expect(kinds == [.blocked, .missed] && fleet.starts.count == 1)
    }

    @Test
    func aLineThatWaitsLongForItsPredecessorIsAnIncident() throws {
        defer { fleet.end() }
        fleet.runSeconds = 2_000...2_000
        try run("1 0 * * * tool job\n", for: 70, on: 0..<1)
        try run("* * * * * nohup tool job\n", for: 920, on: 0..<1)
        #expect(fleet.starts.count == 1 && kinds == [.blocked])
    }

    @Test
    func anotherJobDoesNotRunWhatWasDueBeforeIt() throws {
        defer { fleet.end() }
        try run(line, for: 30, on: 0..<1)
        fleet.stop(0)
        fleet.wait(40)
        try run("0-59 * * * * wipe all\n", for: 20)
        #expect(fleet.starts.isEmpty && kinds == [.missed])
    }

    @Test
    func aLineThatWasAddedDuringALedgerOutageIsCaughtUp() throws {
        defer { fleet.end() }
        try run("", for: 30)
        fleet.host.process.pause(.process)
        try run(line, for: 40)
        fleet.host.process.resume()
        fleet.wait(20)
        #expect(fleet.starts.count == 1)
    }

    @Test(arguments: [false, true])
    func aLineCommentedOutDuringALedgerOutageIsNotCaughtUp(isRestoredDuringOutage: Bool) throws {
        defer { fleet.end() }
        try run(line, for: 30)
        fleet.host.process.pause(.process)
        try run("#" + line, for: 50)
        if isRestoredDuringOutage { try run(line, for: 1) }
        fleet.host.process.resume()
        fleet.wait(5)
        try run(line, for: 60)
        #expect(fleet.starts.map { $0.occurrence.time.second % 3_600 } == [120])
    }
}
