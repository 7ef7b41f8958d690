// SPDX-License-Identifier: Apache-2.0

import LocalRedis
import Redlock
import TestSupport
import Testing

@testable import TaskScheduling

/// Defects that users of other schedulers have reported: none of them is here.
@Suite(.timeLimit(.minutes(2)))
struct WorkerKnownDefectsTests {
    /// ShedLock 6, 8: a node that was a little late ran a quick task again, as its lock was free by then.
    @Test(
        "A worker that is late runs nothing again, however quick the first run was; under a lock by name it would (control)"
    )
    func lateWorkersRunNothingAgain() async throws {
        try await withSite { site in
            let workers = try site.workers(2)
            workers[1].link.state.change { $0.hostAhead = .seconds(1) }
            let book = RunBook()
            try workers.add(ScheduledTask("t", schedule: .every(.milliseconds(200))) { book.note($0) })
            try await workers.run { try await eventually("ten runs") { book.count >= 10 } }
            #expect(Set(book.runs.map(\.occurrence)).count == book.count)

            var countUnderLock = 0
            for worker in workers {
                try await worker.client.withLock("t") { _ in countUnderLock += 1 }
            }
            #expect(countUnderLock == 2)
        }
    }

    /// ShedLock 870: with a pause between runs, each node counted from its own last run, so that the task ran too often.
    @Test(
        "A pause between runs counts from the last run on any worker; if each counted its own, they would be shorter (control)",
        .tags(.deadline)
    )
    func pausesCountFromTheLastRun() async throws {
        try await withSite { site in
            let workers = try site.workers(3)
            let (book, ownBook) = (RunBook(), Shared<[ContinuousClock.Instant]>([]))
            let pause = Duration.milliseconds(300)
            try workers.add(ScheduledTask("t", schedule: .after(pause)) { book.note($0) })
            try await workers.run {
                let ownPauses = workers.enumerated().map { number, worker in
                    Task {
                        try await Task.sleep(for: .milliseconds(100 * number))
                        while !Task.isCancelled {
                            try? await worker.client.withLock("own pauses") { _ in ownBook.change { $0.append(.now) } }
                            try await Task.sleep(for: pause)
                        }
                    }
                }
                defer { for task in ownPauses { task.cancel() } }
                try await eventually("five runs") { book.count >= 5 }
            }
            func shortest(_ starts: [ContinuousClock.Instant]) -> Duration? {
                zip(starts, starts.dropFirst()).map { $1 - $0 }.min()
            }
            #expect(try #require(shortest(book.entries.map(\.start))) >= .milliseconds(295))
            #expect(try #require(shortest(ownBook.value)) < .milliseconds(250))
        }
    }

    /// Oban 1488: for 19 days two nodes took themselves for the leader, and every job was there twice.
    @Test("Workers of which each takes itself for the only one run every occurrence once")
    func theOnlyOnesRunOnce() async throws {
        try await withSite { site in
            let workers = try site.workers(3)
            for worker in workers { worker.link.state.change { $0.hidesOthers = true } }
            let book = RunBook()
            try workers.add(ScheduledTask("t", schedule: .every(.milliseconds(200))) { book.note($0) })
            try await workers.run { try await eventually("ten runs") { book.count >= 10 } }
            #expect(Set(book.runs.map(\.occurrence)).count == book.count)
        }
    }

    /// Quartz 29: nodes fired a trigger twice, as one acted on what it had read before the other fired.
    @Test("A worker whose knowledge of a task is old runs nothing again")
    func oldKnowledgeRunsNothingAgain() async throws {
        try await withSite { site in
            let workers = try site.workers(2)
            let book = RunBook()
            try workers.add(ScheduledTask("t", schedule: .every(.milliseconds(200))) { book.note($0) })
            try await workers[0].run {
                try await eventually("the task is known") { book.count > 0 }
                // For this one, nothing has run since.
                try await eventually("a record without a run") {
                    let old = try await site.ledger.storage.tasks(of: "s", .all)
                    workers[1].link.state.change { $0.oldTasks = old }
                    return old.records["t"]?.isRunning == false
                }
                try await workers[1].run {
                    try await eventually("ten runs") { book.count >= 10 }
                    try await eventually("the stale worker has tried") { workers[1].link.callCount > 10 }
                }
            }
            #expect(Set(book.runs.map(\.occurrence)).count == book.count)
        }
    }

    /// Oban 1156: a job whose cron expression was changed ran at once, for a time before the change.
    @Test("With a new schedule, nothing runs for a time before it came")
    func newSchedulesHaveNoPast() async throws {
        try await withSite { site in
            let (former, latter) = (try site.worker("former"), try site.worker("latter"))
            let book = RunBook()
            let years = Schedule.cron("0 0 1 1 *", timeZone: "UTC")
            try former.scheduler.add(ScheduledTask("t", revision: 1, schedule: years) { book.note($0) })
            try await former.run {
                try await eventually("it is known") { try await !site.ledger.status(of: "s").isEmpty }
            }
            try latter.scheduler.add(
                ScheduledTask("t", revision: 2, schedule: .every(.seconds(86_400))) { book.note($0) }
            )
            try await latter.run {
                try await eventually("the new one counts") {
                    try await site.ledger.status(of: "s").first?.revision == 2
                }
                try await Task.sleep(for: .milliseconds(500))
            }
            #expect(book.count == 0)
            #expect(try await site.account(of: "t").isEmpty)
        }
    }

    /// RedBeat 208: an error while the lock was acquired was swallowed, and the tasks were sent all the same.
    @Test("A task whose lock cannot be had for an error does not run, and keeps no other task from running")
    func errorsOfLocksRunNothing() async throws {
        try await withSite { site in
            let worker = try site.worker("w")
            let (book, other) = (RunBook(), RunBook())
            let key = "redlock:lock:schedule/s/t"
            try await site.redis[0].send("HSET", key, "foreign", "data")
            try worker.scheduler.add(ScheduledTask("t", schedule: .every(.milliseconds(200))) { book.note($0) })
            try worker.scheduler.add(ScheduledTask("other", schedule: .every(.milliseconds(200))) { other.note($0) })
            try await worker.run {
                try await eventually("ten runs of the other task") { other.count >= 10 }
                #expect(book.count == 0)
                try await site.redis[0].send("DEL", key)
                try await eventually("a run") { book.count > 0 }
            }
        }
    }

    /// RedBeat 127: a scheduler that had lost its lock went on extending it, though it was another one's by then.
    @Test("A worker that has lost its lock stops, and touches nothing of its successor's")
    func lostLocksAreLeftAlone() async throws {
        try await withSite { site in
            let workers = try site.workers(2)
            let book = RunBook()
            let key = "redlock:lock:schedule/s/t"
            let owners = Shared<[String?]>([])
            try workers.add(
                ScheduledTask("t", schedule: .every(.seconds(2)), delivery: .atLeastOnce()) { run in
                    try await book.note(run) {
                        if book.count == 2 {
                            let former = try await site.redis[0].send("GET", key)
                            // Longer than the lock of the first worker lived.
                            try await Task.sleep(for: .milliseconds(2_200))
                            let latter = try await site.redis[0].send("GET", key)
                            owners.change { $0 = [former, latter] }
                        }
                        guard book.count == 1 else { return }
                        try await Task.sleep(for: .milliseconds(200))
                        try await site.redis[0].send("DEL", key)
                        try await Task.sleep(for: .seconds(60))
                    }
                }
            )
            try await workers.run {
                try await eventually("a success") {
                    try await site.attempts(of: "t").contains { $0.state == .succeeded }
                }
            }
            let attempts = try await site.attempts(of: "t")
            #expect(attempts.prefix(2).map(\.attempt) == [1, 2])
            #expect(attempts[1].state == .succeeded)
            #expect(owners.value.count == 2 && owners.value[0] != nil && owners.value[0] == owners.value[1])
        }
    }

    /// River 1035: after two weeks without a worker, a job for each time of a schedule of seconds was made.
    @Test(
        "Two weeks that were missed every five seconds are one run and one line in the account, within moments",
        .tags(.deadline)
    )
    func longOutagesAreOneEntry() async throws {
        try await withSite { site in
            let worker = try site.worker("w")
            let book = RunBook()
            let task = try ScheduledTask("t", schedule: .every(.seconds(5))) { book.note($0) }
            try worker.scheduler.add(task)
            try await site.know(task, for: .seconds(14 * 86_400))
            let begun = ContinuousClock.now
            try await worker.run {
                try await eventually("a run") { try await site.attempts(of: "t").first?.hasEnded == true }
            }
            #expect(ContinuousClock.now - begun < .seconds(10))
            let omissions = try await site.account(of: "t").compactMap(\.omission)
            #expect(omissions.count == 1)
            #expect(241_919...241_930 ~= omissions[0].count)
        }
    }
}
