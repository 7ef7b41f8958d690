// SPDX-License-Identifier: Apache-2.0

import Redlock
import Testing

@testable import TaskScheduling

/// What becomes of the times at which a task was due and no worker could start it.
@Suite
struct CatchUpTests {
    /// Runs all that is due at 105, after an outage from the beginning.
    private static func account(_ rule: CatchUp) throws -> [String] {
        let task = try RecordedTask(catchUp: rule)
        while let run = task.start(at: 105) { task.finish(run, at: 105) }
        #expect(task.nextStart == 110)
        return task.account
    }

    @Test
    func theLastOfThemRunsLate() throws {
        #expect(try Self.account(.latest(within: .seconds(60))) == ["10-90 missed", "100 succeeded"])
        #expect(try Self.account(.latest(within: .seconds(5))) == ["10-90 missed", "100 succeeded"])
    }

    @Test
    func noneRunsThatIsTooLate() throws {
        #expect(try Self.account(.latest(within: .seconds(4))) == ["10-100 missed"])
    }

    @Test
    func theLastOfThemRunInTheirOrder() throws {
        #expect(
            try Self.account(.all(within: .seconds(60), atMost: 3)) == [
                "10-70 missed", "80 succeeded", "90 succeeded", "100 succeeded",
            ]
        )
        #expect(
            try Self.account(.all(within: .seconds(20))) == ["10-80 missed", "90 succeeded", "100 succeeded"]
        )
    }

    @Test
    func aWeekOfSecondsIsOneEntry() throws {
        let task = try RecordedTask(.every(.seconds(1)))
        #expect(task.start(at: 604_800)?.text == "604800")
        #expect(task.account == ["1-604799 missed"])
    }

    /// While the rest is caught up, new occurrences are due while the task runs.
    @Test
    func whatWaitsIsNeverMoreThanTheRuleAllows() throws {
        let task = try RecordedTask(
            whileRunning: .allow(2),
            catchUp: .all(within: .seconds(3_600), atMost: 5)
        )
        for time in stride(from: 100.0, to: 1_000, by: 35) {
            let slot = task.record.earliestStart(by: task.timetable)?.slot
            task.finish(task.start(at: time, slot: slot), at: time + 1)
            #expect(task.record.open.count <= 5)
        }
    }

    /// Workers die while occurrences wait: then these are as late as others.
    @Test
    func whatWaitedBeforeAnOutageIsNotRunDaysLater() throws {
        let task = try RecordedTask(whileRunning: .bufferOne, catchUp: .latest(within: .seconds(60)))
        task.finish(task.start(at: 10), at: 25)
        #expect(task.record.open.map(\.text) == ["20"])
        #expect(task.start(at: 86_400)?.text == "86400")
        #expect(task.account == ["10 succeeded", "20 missed", "30-86390 missed"])
    }

    @Test
    func whatWasDueDuringTheRunOfAGoneWorkerIsCaughtUp() throws {
        let task = try RecordedTask()
        task.start(at: 10)
        #expect(task.start(at: 42)?.text == "40")
        #expect(task.account == ["10 lost", "20-30 missed"])
    }

    // MARK: After the end of the last run

    @Test
    func aPauseIsCountedFromTheEndOfTheRun() throws {
        let task = try RecordedTask(.after(.seconds(10)))
        task.finish(task.start(at: 10), at: 100)
        #expect(task.nextStart == 110)
        #expect(task.start(at: 109) == nil)
        #expect(task.start(at: 110)?.text == "110")
        #expect(task.account == ["10 succeeded"])
    }

    @Test
    func aPauseIsCountedFromTheMomentAtWhichARunTurnsOutToBeLost() throws {
        let task = try RecordedTask(.after(.seconds(10)))
        task.start(at: 10)
        #expect(task.start(at: 100) == nil)
        #expect(task.nextStart == 110)
        #expect(task.account == ["10 lost"])
    }

    @Test
    func whatIsDueAfterTheLastRunIsNeverTooLate() throws {
        let task = try RecordedTask(.after(.seconds(10)), catchUp: .none)
        #expect(task.start(at: 86_400)?.text == "10")
        #expect(task.account.isEmpty)
    }
}
