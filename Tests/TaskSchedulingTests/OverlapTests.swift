// SPDX-License-Identifier: Apache-2.0

import Redlock
import Testing

@testable import TaskScheduling

/// What becomes of the times at which a task is due while it runs.
@Suite
struct OverlapTests {
    /// Lets the occurrence of 10 run until 45, and then all that waits.
    private static func account(_ rule: WhileRunning) throws -> [String] {
        let task = try RecordedTask(whileRunning: rule)
        task.finish(task.start(at: 10), at: 45)
        while let run = task.start(at: 46) { task.finish(run, at: 46) }
        #expect(task.nextStart == 50)
        return task.account
    }

    @Test("Times that waited for a long run are not given up as missed when a worker dies in the next one")
    func aDeadWorkerDropsNoBufferedTimes() throws {
        let task = try RecordedTask(whileRunning: .buffer(atMost: 9), catchUp: .latest(within: .seconds(60)))
        task.finish(task.start(at: 10), at: 95)
        #expect(task.start(at: 95)?.text == "20")
        // Its worker is gone.
        #expect(task.start(at: 110)?.text == "30")
        #expect(!task.account.contains { $0.contains("missed") }, "\(task.account)")
    }

    @Test
    func theyAreLeftOut() throws {
        #expect(try Self.account(.skip) == ["10 succeeded", "20-40 overlap"])
    }

    @Test
    func theFirstOfThemRunsAfterwards() throws {
        #expect(try Self.account(.bufferOne) == ["10 succeeded", "30-40 overlap", "20 succeeded"])
    }

    @Test
    func theFirstOfThemRunAfterwards() throws {
        #expect(
            try Self.account(.buffer(atMost: 2)) == ["10 succeeded", "40 overlap", "20 succeeded", "30 succeeded"]
        )
        #expect(
            try Self.account(.buffer(atMost: 3)) == ["10 succeeded", "20 succeeded", "30 succeeded", "40 succeeded"]
        )
    }

    @Test
    func whatWaitsIsNeverMoreThanTheRuleAllows() throws {
        let task = try RecordedTask(whileRunning: .buffer(atMost: 2))
        for round in 1...50 {
            let start = Double(round * 100)
            task.finish(task.start(at: start), at: start + 95)
            #expect(task.record.open.count <= 2)
        }
    }

    @Test
    func aBufferedOccurrenceIsNotTooLateBecauseItHadToWait() throws {
        let task = try RecordedTask(whileRunning: .buffer(atMost: 2), catchUp: .none)
        task.finish(task.start(at: 10), at: 1_000)
        let next = task.start(at: 1_001)
        #expect(next?.text == "20")
        task.finish(next, at: 2_000)
        #expect(task.start(at: 2_001)?.text == "30")
    }

    @Test
    func asManyRunAsAreAllowed() throws {
        let task = try RecordedTask(whileRunning: .allow(2))
        let first = task.start(at: 10, slot: 0)
        #expect(task.record.earliestStart(by: task.timetable)?.slot == 1)
        let second = task.start(at: 20, slot: 1)
        #expect(task.nextStart == nil)
        #expect(task.start(at: 30, slot: 2) == nil)
        task.finish(first, at: 41)
        #expect(task.account == ["10 succeeded", "30-40 overlap"])
        #expect(task.nextStart == 50)
        #expect(task.start(at: 50, slot: 0)?.text == "50")
        task.finish(second, at: 51)
    }

    /// The lock of one slot says nothing of the worker that has another one.
    @Test
    func onlyTheSlotOfAGoneWorkerIsTakenOver() throws {
        let task = try RecordedTask(delivery: .atLeastOnce(), whileRunning: .allow(2))
        let first = task.start(at: 10, slot: 0)
        task.start(at: 20, slot: 1)
        #expect(task.start(at: 26, slot: 1)?.text == "20")
        #expect(task.account == ["20 lost"])
        #expect(task.finish(first, at: 27))
    }

    @Test
    func anOccurrenceThatWaitsForAnotherAttemptKeepsOthersFromStarting() throws {
        let task = try RecordedTask(delivery: .atLeastOnce(backoff: .constant(.seconds(15))))
        task.finish(task.start(at: 10), as: .failed(reason: "no network"), at: 11)
        #expect(task.start(at: 20) == nil)
        let second = task.start(at: 26)
        #expect(second?.attempt == 2)
        task.finish(second, at: 27)
        #expect(task.account == ["10 failed", "10/2 succeeded", "20 overlap"])
    }

    // MARK: The newest takes the place of what runs

    @Test
    func theNewestRunsOnceTheOthersHaveMadeRoom() throws {
        let task = try RecordedTask(whileRunning: .cancelOther())
        task.finish(task.start(at: 10), as: .superseded, at: 45)
        #expect(task.start(at: 46)?.text == "40")
        #expect(task.account == ["10 cancelled", "20-30 overlap"])
    }

    @Test
    func theNewestDoesNotWaitForFurtherAttemptsOfAnOlderOne() throws {
        let delivery = Delivery.atLeastOnce(backoff: .constant(.seconds(100)))
        let task = try RecordedTask(delivery: delivery, whileRunning: .cancelOther())
        task.finish(task.start(at: 10), as: .failed(reason: "no network"), at: 11)
        #expect(task.nextStart == 20)
        #expect(task.start(at: 20)?.text == "20")
        #expect(task.account == ["10 failed", "10/2 cancelled"])
    }
}
