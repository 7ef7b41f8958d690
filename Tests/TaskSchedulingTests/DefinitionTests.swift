// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import Testing

@testable import TaskScheduling

/// What a new definition of a task changes, and which workers may bring one.
@Suite
struct DefinitionTests {
    // MARK: The schedule

    @Test
    func aNewTaskIsNotDueForItsPast() throws {
        let definition = try RecordedTask().record.definition
        let timetable = try definition.validated(as: "task")
        let record = TaskRecord(definition, revision: nil, at: .second(1_005), by: timetable)
        #expect(record.nextStart(by: timetable) == .second(1_010))
    }

    @Test
    func aNewScheduleFiresNothingOfThePast() throws {
        let task = try RecordedTask(revision: 1)
        try task.deploy(revision: 2, at: 35) { $0.schedule = .every(.seconds(7)) }
        #expect(task.account == ["10-30 superseded"])
        #expect(task.nextStart == 42)
    }

    @Test(arguments: [false, true])
    func aRunThatWaitedForItsLockOutlivesADeploy(isDeployedFirst: Bool) throws {
        let task = try RecordedTask(revision: 1)
        let run = task.start(at: 10)
        if isDeployedFirst { try task.deploy(revision: 2, at: 11) { $0.lock = "other" } }
        task.finish(run, as: .postponed, at: 12)
        try task.deploy(revision: 3, at: 13) { $0.lock = "third" }
        #expect(task.record.open.map(\.occurrence) == [run?.occurrence])
    }

    /// Nothing else would say why it never runs.
    @Test
    func aNewTimeInThePastIsRecordedAsMissed() throws {
        let task = try RecordedTask(revision: 1)
        try task.deploy(revision: 2, at: 35) { $0.schedule = .at(Date(timeIntervalSince1970: 20)) }
        #expect(task.account == ["10-30 superseded", "20 missed"])
        #expect(task.nextStart == nil)
    }

    @Test
    func pendingOccurrencesOfTheOldScheduleNeverStart() throws {
        let task = try RecordedTask(whileRunning: .buffer(atMost: 5), revision: 1)
        task.finish(task.start(at: 10), at: 35)
        try task.deploy(revision: 2, at: 36) { $0.schedule = .every(.seconds(100)) }
        #expect(task.account == ["10 succeeded", "20 superseded", "30 superseded"])
        #expect(task.nextStart == 100)
    }

    @Test
    func occurrencesDelayedByJitterAreAlsoInTheHistory() throws {
        let task = try RecordedTask(.every(.seconds(1_000)), jitter: 999_000, revision: 1)
        let due = try #require(task.nextStart)
        #expect(due > 1_000)
        try task.deploy(revision: 2, at: 1_000) { $0.schedule = .every(.seconds(2_000)) }
        #expect(task.account == ["1000 superseded"])
    }

    @Test
    func otherRulesLeaveTheScheduleAsItIs() throws {
        let task = try RecordedTask(revision: 1)
        try task.deploy(revision: 2, at: 35) { $0.catchUp = .all(within: .seconds(60)) }
        #expect(task.nextStart == 10)
        #expect(task.start(at: 35)?.text == "10")
    }

    /// When it is 02:30 in UTC, it was 02:30 in Helsinki hours ago.
    @Test
    func theSameTimeInAnotherTimeZoneIsAnotherOccurrence() throws {
        let task = try RecordedTask(.cron("30 2 * * *", timeZone: "Europe/Helsinki"), revision: 1)
        let first = task.start(at: 1_800)
        task.finish(first, at: 1_801)
        try task.deploy(revision: 2, at: 1_802) { $0.schedule = .cron("30 2 * * *", timeZone: "UTC") }
        let second = task.start(at: 9_000)
        #expect(first?.occurrence.identifier == "1970-01-01T02:30:00[Europe/Helsinki]")
        #expect(second?.occurrence.identifier == "1970-01-01T02:30:00[UTC]")
    }

    /// The time zone database of the other host has another edition, in which the clocks show a second more.
    @Test
    func aTimeThatAnotherHostHasBegunIsNotDueAgainAfterADeploy() throws {
        let task = try RecordedTask(.cron("*/4 * * * * *", dialect: .spring), revision: 1)
        let schedule = task.record.definition.schedule
        let otherHost = try Timetable(schedule, task: "task", zone: TimeZoneRules("UTC", offset: 1))
        let holder = task.newHolder()
        let answer = task.decide { record, _ in
            record.claim(holder, revision: record.revision, at: .second(3), by: otherHost)
        }
        guard case .run(let run) = answer else {
            Issue.record("the other host was given nothing")
            return
        }
        #expect(run.occurrence.identifier == "1970-01-01T00:00:04[UTC]")
        task.finish(run, at: 3.1)
        try task.deploy(revision: 2, at: 3.2) { $0.schedule = .cron("*/2 * * * * *", dialect: .spring) }
        #expect(task.nextStart == 6)
    }

    // MARK: What has begun

    @Test
    func aStartedRunContinues() throws {
        let task = try RecordedTask(delivery: .atLeastOnce(), revision: 1)
        task.start(at: 10)
        try task.deploy(revision: 2, at: 12) { $0.schedule = .every(.seconds(100)) }
        #expect(task.start(at: 16)?.attempt == 2)
        #expect(task.account == ["10 lost"])
    }

    /// Its code may rely on that it runs once.
    @Test
    func aRunStartedAsAtMostOnceIsNotRepeated() throws {
        let task = try RecordedTask(delivery: .atMostOnce, revision: 1)
        task.start(at: 10)
        try task.deploy(revision: 2, at: 12) { $0.delivery = .atLeastOnce() }
        #expect(task.start(at: 16) == nil)
        #expect(task.account == ["10 lost"])
    }

    @Test
    func atMostOnceAlsoAppliesToRetries() throws {
        let task = try RecordedTask(delivery: .atLeastOnce(), revision: 1)
        task.finish(task.start(at: 10), as: .failed(reason: "no network"), at: 10)
        try task.deploy(revision: 2, at: 10.5) { $0.delivery = .atMostOnce }
        #expect(task.start(at: 19) == nil)
        #expect(task.account == ["10 failed", "10/2 cancelled"])
    }

    @Test
    func aDeadWorkerOfASlotIsDetectedAfterTheTaskLosesItsSlots() throws {
        let task = try RecordedTask(whileRunning: .allow(3), revision: 1)
        task.start(at: 10, slot: 0)
        task.start(at: 20, slot: 1)
        try task.deploy(revision: 2, at: 21) { $0.whileRunning = .skip }
        #expect(task.start(at: 30) == nil)
        #expect(task.start(at: 31, slot: 0) == nil)
        #expect(task.start(at: 32, slot: 1) == nil)
        #expect(task.account == ["10 lost", "20 lost"])
        #expect(task.start(at: 32)?.text == "30")
    }

    // MARK: Revisions

    @Test
    func aHigherRevisionIsAdopted() throws {
        let task = try RecordedTask(revision: 7)
        #expect(try task.deploy(revision: 8, at: 1) { $0.jitter = 5 } == .adopted)
        #expect(try task.deploy(revision: 8, at: 2) == .current)
        #expect(task.record.revision == 8)
    }

    /// Also where only the code behind the definition has changed, and where its code is from before there were revisions.
    @Test(arguments: [6, nil], [0, 5])
    func aWorkerWithALowerRevisionDoesNotRunTheTask(revision: Int?, jitter: Int64) throws {
        let task = try RecordedTask(revision: 7)
        let registration = try task.deploy(revision: revision, support: .all, at: 1) { $0.jitter = jitter }
        #expect(registration == .outdated(revision: 7))
        let holder = task.newHolder()
        #expect(task.claim(holder, revision: revision, at: 10) == .outdated)
        guard case .run = task.claim(holder, revision: 7, at: 10) else {
            Issue.record("a worker with the same revision was given nothing")
            return
        }
    }

    @Test
    func twoDefinitionsUnderOneRevisionAreAConflict() throws {
        let task = try RecordedTask(revision: 7)
        #expect(try task.deploy(revision: 7, support: .all, at: 1) { $0.jitter = 5 } == .conflicting)
        #expect(task.record.definition.jitter == 0)
    }

    @Test
    func withoutRevisionsADefinitionIsAdoptedWhenAllWorkersHaveIt() throws {
        let task = try RecordedTask()
        #expect(try task.deploy(at: 1) { $0.jitter = 5 } == .awaitingOthers)
        #expect(try task.deploy(support: .all, at: 2) { $0.jitter = 5 } == .adopted)
    }

    @Test(arguments: [6, nil], [0, 5])
    func aRolledBackDeployIsAbandoned(revision: Int?, jitter: Int64) throws {
        let task = try RecordedTask(revision: 7)
        #expect(try task.deploy(revision: revision, support: .allAndStable, at: 1) { $0.jitter = jitter } == .adopted)
        #expect(task.record.revision == revision)
    }

    // MARK: What operators want adopted

    /// Without the wish, a worker with a lower revision stands aside, and one with another definition under the same revision
    /// follows that of the ledger.
    @Test(arguments: [(6, RegistrationResult.outdated(revision: 7)), (7, .conflicting)])
    func anAdoptionRequestAppliesTheDefinitionOfTheWorkersImmediately(revision: Int, otherwise: RegistrationResult)
        throws
    {
        let task = try RecordedTask(revision: 7)
        #expect(try task.deploy(revision: revision, support: .all, at: 1) { $0.jitter = 5 } == otherwise)
        task.adoptDefinitionOfWorkers(at: 2)
        #expect(try task.deploy(revision: revision, support: .all, at: 3) { $0.jitter = 5 } == .adopted)
        #expect(task.record.revision == revision && task.record.definition.jitter == 5)
    }

    @Test
    func anAdoptionRequestWaitsUntilTheWorkersAgree() throws {
        let task = try RecordedTask(revision: 7)
        task.adoptDefinitionOfWorkers(at: 1)
        #expect(try task.deploy(revision: 6, support: .some, at: 2) == .outdated(revision: 7))
        #expect(try task.deploy(revision: 7, support: .some, at: 3) == .current)
        #expect(try task.deploy(revision: 6, support: .all, at: 4) == .adopted)
    }

    /// The next deploy that is rolled back waits again.
    @Test
    func anAdoptionRequestAppliesOnce() throws {
        for revision in [6, 8] {
            let task = try RecordedTask(revision: 7)
            task.adoptDefinitionOfWorkers(at: 1)
            #expect(try task.deploy(revision: revision, support: .all, at: 2) == .adopted)
            #expect(try task.deploy(revision: 5, support: .all, at: 3) == .outdated(revision: revision))
        }
    }

    @Test
    func anAdoptionRequestEndsWhenAllWorkersMatchTheLedger() throws {
        let task = try RecordedTask(revision: 7)
        task.adoptDefinitionOfWorkers(at: 1)
        #expect(try task.deploy(revision: 7, support: .all, at: 2) == .current)
        #expect(try task.deploy(revision: 6, support: .all, at: 3) == .outdated(revision: 7))
    }
}
