// SPDX-License-Identifier: Apache-2.0

import Redlock
import Testing

@testable import TaskScheduling

/// How often one occurrence runs, and what becomes of workers that are gone, late or slow to hear.
@Suite
struct DeliveryTests {
    private static let fail = RunEnding.failed(reason: "no network")

    // MARK: At most once

    @Test
    func anOccurrenceStartsOnce() throws {
        let task = try RecordedTask(delivery: .atMostOnce)
        #expect(task.start(at: 9.999) == nil)
        let run = task.start(at: 10)
        #expect(run?.text == "10")
        task.finish(run, at: 11)
        #expect(task.start(at: 11) == nil)
        #expect(task.account == ["10 succeeded"])
        #expect(task.nextStart == 20)
    }

    @Test
    func atMostOnceIsNotRepeatedAfterAnError() throws {
        let task = try RecordedTask(delivery: .atMostOnce)
        task.finish(task.start(at: 10), as: Self.fail, at: 11)
        #expect(task.start(at: 12) == nil)
        #expect(task.account == ["10 failed"])
    }

    @Test
    func atMostOnceIsNotRepeatedAfterItsWorkerWasGone() throws {
        let task = try RecordedTask(delivery: .atMostOnce)
        task.start(at: 10)
        // The lock ends, and another worker gets it.
        #expect(task.start(at: 16) == nil)
        #expect(task.account == ["10 lost"])
        #expect(task.start(at: 20)?.text == "20")
    }

    /// The time zone database of its host may be older than the definition.
    @Test
    func aWorkerThatCannotTellTheTimesTellsTheEndAllTheSame() throws {
        let task = try RecordedTask(delivery: .atMostOnce)
        let holder = task.newHolder()
        guard case .run = task.claim(holder, at: 10) else { throw RecordViolation("nothing was due") }
        let isTaken = task.decide { record, _ in
            record.finish(holder.attemptIdentifier, as: .succeeded, at: .second(25), by: nil)
        }
        #expect(isTaken)
        #expect(task.account == ["10 succeeded"])
        #expect(task.start(at: 26)?.text == "20")
    }

    // MARK: At least once

    @Test
    func atLeastOnceIsRepeatedUntilItSucceedsWithLongerAndLongerPauses() throws {
        let backoff = Backoff.exponential(from: .seconds(1), to: .seconds(3))
        let task = try RecordedTask(.every(.seconds(100)), delivery: .atLeastOnce(attempts: 9, backoff: backoff))
        var time = 100.0
        var pauses: [Double] = []
        for _ in 1...4 {
            task.finish(task.start(at: time), as: Self.fail, at: time)
            let next = try #require(task.nextStart)
            pauses.append(next - time)
            time = next
        }
        #expect(pauses == [1, 2, 3, 3])
        task.finish(task.start(at: time), at: time)
        #expect(task.account == ["100 failed", "100/2 failed", "100/3 failed", "100/4 failed", "100/5 succeeded"])
        #expect(task.nextStart == 200)
    }

    @Test
    func atLeastOnceEndsAfterTheLastAttempt() throws {
        let task = try RecordedTask(delivery: .atLeastOnce(attempts: 2, backoff: .constant(.zero)))
        for time in [10.0, 11, 12] { task.finish(task.start(at: time), as: Self.fail, at: time) }
        #expect(task.account == ["10 failed", "10/2 failed"])
        #expect(task.record.failuresInARow == 2)
    }

    @Test
    func whatAGoneWorkerRanIsRunAgainAtOnceWithAHigherToken() throws {
        let task = try RecordedTask(delivery: .atLeastOnce())
        let first = task.start(at: 10)
        let second = task.start(at: 16)
        #expect((second?.text, second?.attempt, second?.isRecovery) == ("10", 2, true))
        #expect(try #require(second?.fencingToken) > #require(first?.fencingToken))
        #expect(task.account == ["10 lost"])
    }

    @Test
    func theEndOfAWorkerUsesUpNoAttempt() throws {
        let task = try RecordedTask(delivery: .atLeastOnce(attempts: 1))
        task.finish(task.start(at: 10), as: .interrupted(reason: "its worker was shut down"), at: 11)
        let next = task.start(at: 11)
        #expect(next?.attempt == 2)
        #expect(next?.isRecovery == false)
        task.finish(next, as: Self.fail, at: 12)
        #expect(task.account == ["10 cancelled", "10/2 failed"])
        #expect(task.nextStart == 20)
    }

    @Test(arguments: [
        (RunEnding.interrupted(reason: RunRecord.lockLossReason), [1, 1]),
        (.interrupted(reason: RunRecord.shutdownReason), [1, 0]), (.cancelledByOperator, [0, 0]),
        (.superseded, [0, 0]),
    ])
    func monitoringSeesUnwantedInterruptions(ending: RunEnding, counts: [Int]) throws {
        for (delivery, count) in zip([Delivery.atMostOnce, .atLeastOnce()], counts) {
            let task = try RecordedTask(delivery: delivery)
            task.finish(task.start(at: 10), as: ending, at: 11)
            #expect(task.record.failuresInARow == count)
        }
    }

    @Test
    func aShutdownAfterACancellationIsNoFailure() throws {
        let task = try RecordedTask()
        _ = task.start(at: 10)
        var record = task.record
        record.open[0].isCancelRequested = true
        record.end(record.open[0], as: .interrupted(reason: RunRecord.shutdownReason), at: record.open[0].due)
        #expect(record.last?.detail == "an operator cancelled it" && record.failuresInARow == 0)
    }

    @Test
    func attemptsKeepTheirSlotSoThatTheirTokensGrow() throws {
        let delivery = Delivery.atLeastOnce(backoff: .constant(.seconds(5)))
        let task = try RecordedTask(delivery: delivery, whileRunning: .allow(2))
        let first = task.start(at: 10, slot: 0)
        let second = task.start(at: 20, slot: 1)
        task.finish(second, as: Self.fail, at: 21)
        task.finish(first, at: 22)
        #expect(task.start(at: 26, slot: 0) == nil)
        #expect(task.record.earliestStart(by: task.timetable)?.slot == 1)
        #expect(task.start(at: 26, slot: 1)?.text == "20")
    }

    // MARK: Answers that were lost

    @Test
    func aWorkerThatAsksAgainIsGivenTheSameAttempt() throws {
        let task = try RecordedTask()
        let holder = task.newHolder()
        let answer = task.claim(holder, at: 10)
        #expect(task.claim(holder, at: 35) == answer)
        #expect(task.account.isEmpty)
    }

    @Test
    func anEndThatIsToldAgainChangesNothing() throws {
        let task = try RecordedTask()
        let run = task.start(at: 10)
        #expect(task.finish(run, at: 11))
        let record = task.record
        #expect(!task.finish(run, as: Self.fail, at: 12))
        #expect(task.record == record)
        #expect(task.account == ["10 succeeded"])
    }

    // MARK: Workers that are late

    @Test
    func aLateEndCountsAsLongAsNoOtherWorkerHasTakenOver() throws {
        let task = try RecordedTask(delivery: .atLeastOnce())
        let first = task.start(at: 10)
        let second = task.start(at: 16)
        #expect(!task.finish(first, at: 17))
        #expect(task.finish(second, at: 300))
        #expect(task.account == ["10 lost", "10/2 succeeded", "20-300 overlap"])
    }

    @Test
    func whatWasDueWhileAWorkerWasGoneDidNotOverlap() throws {
        let task = try RecordedTask(delivery: .atLeastOnce())
        task.start(at: 10)
        let second = task.start(at: 35)
        #expect(task.finish(second, at: 45))
        #expect(task.account == ["10 lost", "20-30 workerLost", "10/2 succeeded", "40 overlap"])
    }

    @Test
    func aWorkerThatHadTheLockEarlierCannotClaim() throws {
        let task = try RecordedTask()
        let stopped = task.newHolder()
        task.start(at: 5)
        guard case .stale = task.claim(stopped, at: 10) else {
            Issue.record("it was given something to run")
            return
        }
        #expect(task.start(at: 10)?.text == "10")
    }

    /// A claim may reach the ledger after its worker has given up waiting for the answer.
    @Test
    func aGrantBeginsOneAttempt() throws {
        let task = try RecordedTask()
        let holder = task.newHolder()
        guard case .run(let run) = task.claim(holder, at: 10) else {
            Issue.record("nothing was due")
            return
        }
        var again = holder
        again.attemptIdentifier = "another attempt"
        for time in [11.0, 20] {
            guard case .stale = task.claim(again, at: time) else {
                Issue.record("it was given something to run at \(time)")
                return
            }
        }
        #expect(task.finish(run, at: 21))
    }
}
