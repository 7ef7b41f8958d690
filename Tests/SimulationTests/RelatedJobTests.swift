// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockSimulation
import Testing

@testable import RedlockSimulator
@testable import TaskScheduling

/// Jobs that share a lock, follow each other, or are paused together.
@Suite(.serialized)
struct RelatedJobTests {
    private let fleet = CrontabFleet(seed: 1)
    private let chain = """
        REDLOCK_ON=any
        #: name=dump
        * * * * * tool dump
        #: name=upload after=dump
        @manual tool upload
        #: name=report after=upload
        @manual tool report
        """

    private func start(_ text: String) throws { for number in 0..<3 { try fleet.load(text, on: number) } }

    private func occurrences(of job: String) -> [String] {
        fleet.starts.filter { $0.job == job }.map(\.occurrence.identifier)
    }

    @Test(arguments: [("lock=db", 1), ("", 3)])
    func jobsWithOneLockTakeTurns(option: String, mostAtOnce: Int) throws {
        defer { fleet.end() }
        fleet.runSeconds = 10...10
        try start(["a", "b", "c"].map { "#: name=\($0) on=any \(option)\n* * * * * tool \($0)\n" }.joined())
        fleet.wait(170)
        #expect(fleet.mostAtOnce == mostAtOnce && fleet.starts.count == 6)
    }

    @Test
    func aRunThatWaitsForItsLockMovesWithItsFile() throws {
        defer { fleet.end() }
        fleet.runSeconds = 40...40
        let text = ["a", "b"].map { "#: name=\($0) lock=db\n1 * * * * tool \($0)\n" }.joined()
        try fleet.load(text, on: 0)
        fleet.wait(70)
        try fleet.load(text, on: 1)
        fleet.stop(0)
        fleet.wait(100)
        #expect(fleet.starts.map(\.worker) == [0, 1] && fleet.mostAtOnce == 1 && fleet.incidents.isEmpty)
    }

    @Test
    func aFollowerRunsOnceForEachSuccessDespiteLostMessages() throws {
        defer { fleet.end() }
        fleet.runSeconds = 1...1
        try start(chain)
        fleet.wait(20)
        (fleet.failuresPerMille, fleet.host.failuresPerMille) = (300, 100)
        fleet.wait(600)
        (fleet.failuresPerMille, fleet.host.failuresPerMille) = (0, 0)
        fleet.wait(80)
        for (first, second) in [("dump", "upload"), ("upload", "report")] {
            let history = try fleet.ask { try await $0.account(of: first, in: "s") }.compactMap(\.attempt)
            let successes = history.filter { $0.state == .succeeded }.map(\.occurrence.identifier).sorted()
            #expect(occurrences(of: second) == successes && !successes.isEmpty && successes.count < 11)
        }
    }

    @Test
    func aPausedFollowerRecordsWhatItSkips() throws {
        defer { fleet.end() }
        try start(chain)
        fleet.wait(10)
        try fleet.ask { try await $0.pause("upload", in: "s") }
        fleet.wait(90)
        #expect(try fleet.omissions(of: "upload") == [.paused] && occurrences(of: "report").isEmpty)
    }

    @Test
    func aFollowerRunsAfterTheMaintenanceWindowInWhichItsPredecessorEnded() throws {
        defer { fleet.end() }
        fleet.runSeconds = 10...10
        try start(chain)
        fleet.wait(63)
        try fleet.ask { try await $0.pauseAll(in: "s") }
        fleet.wait(20)
        #expect(occurrences(of: "upload").isEmpty)
        try fleet.ask { try await $0.resumeAll(in: "s") }
        fleet.wait(3)
        #expect(occurrences(of: "upload").count == 1)
    }

    @Test(arguments: [
        ("#: name=a after=b\n@manual x\n#: name=b after=a\n@manual y", "cycle: a after b after a"),
        ("#: name=a after=a\n@manual x", "cycle"), ("#: name=a after=b\n@manual x", "name=b"),
        ("#: name=a\n@daily x\n#: after=a\n@daily y", "@manual"), ("#: on=db\n@reboot x", "every host"),
        ("#: alert-after=0\n@daily x", "from 1"), ("#: alert-after=3 while-running=allow,4\n@daily x", "in a row"),
    ])
    func anImpossibleRelationIsAnErrorOfTheFile(text: String, reason: String) throws {
        defer { fleet.end() }
        let error = #expect(throws: Crontab.Problems.self) { try fleet.entries(text) }
        #expect(error?.problems.first?.message.contains(reason) == true, "\(String(describing: error?.problems))")
    }

    @Test
    func aMaintenanceWindowCoversNewLinesAndLeavesOwnPauses() throws {
        defer { fleet.end() }
        func file(_ names: String...) -> String { names.map { "#: name=\($0)\n* * * * * tool \($0)\n" }.joined() }
        _ = try fleet.deploy([file("before", "during", "healthy")])
        try fleet.ask { try await $0.pause("before", in: "s") }
        #expect(try fleet.ask { try await $0.pauseAll(in: "s") } == ["during", "healthy"])
        try fleet.ask { try await $0.pause("during", in: "s") }
        try fleet.ask { try await $0.resume("healthy", in: "s") }
        _ = try fleet.deploy([file("before", "during", "healthy", "new")])
        fleet.wait(100)
        #expect(fleet.starts.isEmpty)
        #expect(try fleet.ask { try await $0.resumeAll(in: "s") } == ["healthy", "new"])
        fleet.wait(60)
        #expect(fleet.starts.map(\.job).sorted() == ["healthy", "new"] && fleet.incidents.isEmpty)
    }
}
