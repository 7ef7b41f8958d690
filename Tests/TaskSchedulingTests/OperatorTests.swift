// SPDX-License-Identifier: Apache-2.0

import Redlock
import Testing

@testable import TaskScheduling

/// Pauses, triggers and backfills.
@Suite
struct OperatorTests {
    // MARK: Pauses

    @Test("A pause leaves out the times in it, and none before it")
    func whatWasDueBeforeAPauseStillRuns() throws {
        let task = try RecordedTask()
        task.pause(at: 15)
        task.resume(at: 35)
        #expect(task.account == ["20-30 paused"])
        #expect(task.start(at: 36)?.text == "10")

        let busy = try RecordedTask(whileRunning: .buffer(atMost: 5))
        let run = busy.start(at: 10)
        busy.pause(at: 25)
        busy.resume(at: 35)
        busy.finish(run, at: 36)
        #expect(busy.start(at: 36)?.text == "20")
        #expect(busy.account.contains("30 paused"))
    }

    @Test
    func nothingStartsInAPauseAndItsTimesAreLeftOut() throws {
        let task = try RecordedTask()
        task.pause(at: 5)
        #expect(task.start(at: 10) == nil)
        #expect(task.nextStart == nil)
        task.resume(at: 45)
        #expect(task.account == ["10-40 paused"])
        #expect(task.nextStart == 50)
    }

    @Test
    func thePausedTimesAreCaughtUpIfThatIsWanted() throws {
        let task = try RecordedTask(catchUp: .all(within: .seconds(25)))
        task.pause(at: 5)
        task.resume(isCatchingUp: true, at: 45)
        #expect(task.start(at: 45)?.text == "20")
        #expect(task.account == ["10 missed"])
    }

    @Test
    func whatRunsGoesOnAndFurtherAttemptsWaitForTheEndOfThePause() throws {
        let task = try RecordedTask(delivery: .atLeastOnce())
        let first = task.start(at: 10)
        task.pause(at: 11)
        #expect(task.finish(first, as: .failed(reason: "no network"), at: 12))
        #expect(task.start(at: 15) == nil)
        task.resume(at: 16)
        #expect(task.start(at: 16)?.attempt == 2)
    }

    // MARK: Triggers

    @Test
    func aTriggerRunsOnceForEachKey() throws {
        let task = try RecordedTask(.every(.seconds(1_000)))
        guard case .accepted = task.trigger("ann", at: 1) else {
            Issue.record("it was not accepted")
            return
        }
        for time in [2.0, 3] {
            // The answer was lost, and the operator asks again.
            guard case .repeated = task.trigger("ann", at: time) else {
                Issue.record("the same key was taken twice")
                return
            }
            task.finish(task.start(at: time), at: time)
        }
        #expect(task.account == ["trigger/ann succeeded"])
    }

    @Test
    func aTriggerObeysTheRuleForWhatRuns() throws {
        func answers(_ rule: WhileRunning) throws -> [Bool] {
            let task = try RecordedTask(whileRunning: rule)
            task.start(at: 10, slot: task.record.earliestStart(by: task.timetable)?.slot)
            return (1...3).map {
                if case .accepted = task.trigger("\($0)", at: 11) { true } else { false }
            }
        }
        #expect(try answers(.skip) == [false, false, false])
        #expect(try answers(.bufferOne) == [true, false, false])
        #expect(try answers(.allow(3)) == [true, true, false])
        #expect(try answers(.cancelOther()) == [true, true, true])
    }

    @Test
    func aTriggerTakesThePlaceOfWhatWaitsIfTheNewestCounts() throws {
        let task = try RecordedTask(whileRunning: .cancelOther())
        let first = task.start(at: 10)
        for number in 1...100 { _ = task.trigger("\(number)", at: 11) }
        #expect(task.record.open.map(\.text) == ["10", "trigger/100"])
        task.finish(first, as: .superseded, at: 12)
        #expect(task.start(at: 12)?.text == "trigger/100")
    }

    @Test
    func aTriggerRunsInAPause() throws {
        let task = try RecordedTask()
        task.pause(at: 5)
        _ = task.trigger("ann", at: 15)
        #expect(task.nextStart == 15)
        task.finish(task.start(at: 15), at: 16)
        #expect(task.account == ["trigger/ann succeeded"])
        #expect(task.nextStart == nil)
    }

    /// An operator pauses a task that fails, mends it and tries it.
    @Test
    func aTriggerInAPauseDoesNotWaitForAttemptsThatThePauseHoldsBack() throws {
        let task = try RecordedTask(delivery: .atLeastOnce())
        task.finish(task.start(at: 10), as: .failed(reason: "no network"), at: 10)
        task.pause(at: 11)
        _ = task.trigger("ann", at: 12)
        let trial = task.start(at: 12)
        #expect(trial?.text == "trigger/ann")
        task.resume(at: 13)
        #expect(task.nextStart == nil)
        task.finish(trial, at: 14)
        #expect(task.start(at: 14)?.text == "10")
    }

    // MARK: Backfills

    @Test
    func theTimesOfARangeRunAgainOneAfterTheOther() throws {
        let task = try RecordedTask()
        task.backfill("ann", from: 20, through: 40, pace: .seconds(2), at: 101)
        // What is due comes first.
        let current = task.start(at: 101)
        #expect(current?.text == "100")
        task.finish(current, at: 101)
        var starts: [Double] = []
        while let next = task.nextStart, next < 110 {
            starts.append(next)
            task.finish(task.start(at: next), at: next)
        }
        #expect(starts == [101, 103, 105])
        #expect(
            task.account == [
                "10-90 missed", "100 succeeded",
                "backfill/ann/1 succeeded", "backfill/ann/2 succeeded", "backfill/ann/3 succeeded",
            ]
        )
        #expect(task.record.previousSuccess == .second(100))
    }

    @Test
    func aRangeRunsOnceForEachKey() throws {
        let task = try RecordedTask(.every(.seconds(1_000)))
        for time in [2_001.0, 2_002, 2_003] {
            task.backfill("ann", from: 0, through: 1_000, at: time)
            task.finish(task.start(at: time), at: time)
        }
        #expect(
            task.account == [
                "1000 missed", "2000 succeeded", "backfill/ann/1 succeeded", "backfill/ann/2 succeeded",
            ]
        )
    }

    @Test
    func whatIsDueDuringABackfillRunsAfterIt() throws {
        let task = try RecordedTask(catchUp: .none)
        task.finish(task.start(at: 10), at: 10)
        task.backfill("ann", from: 10, through: 10, at: 11)
        let run = task.start(at: 11)
        #expect(run?.text == "backfill/ann/1")
        task.finish(run, at: 65)
        #expect(task.start(at: 66)?.text == "60")
        #expect(task.account == ["10 succeeded", "backfill/ann/1 succeeded", "20-50 overlap"])
    }
}
