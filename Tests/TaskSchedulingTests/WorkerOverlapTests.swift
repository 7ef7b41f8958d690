// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import Redlock
import TestSupport
import Testing

@testable import TaskScheduling

/// Runs that take longer than they may, or than the time to the next one.
@Suite(.timeLimit(.minutes(2)))
struct WorkerOverlapTests {
    // MARK: Times at which the task still runs

    @Test("Two runs of a task are never at work together; times at which it still runs are left out, or wait")
    func oneAtATime() async throws {
        try await withSite { site in
            let workers = try site.workers(2)
            let rules: [(name: String, rule: WhileRunning)] = [("skip", .skip), ("buffer", .bufferOne)]
            let books = rules.map { _ in RunBook() }
            for (rule, book) in zip(rules, books) {
                try workers.add(
                    ScheduledTask(rule.name, schedule: .every(.milliseconds(200)), whileRunning: rule.rule) { run in
                        try await book.note(run) { try await Task.sleep(for: .milliseconds(500)) }
                    }
                )
            }
            try await workers.run {
                try await eventually("runs of both") { books.allSatisfy { $0.count >= 3 } }
            }
            for (rule, book) in zip(rules, books) {
                #expect(book.mostAtATime == 1)
                let omissions = try await site.account(of: rule.name).compactMap(\.omission)
                #expect(omissions.contains { $0.reason == .overlap })
            }
            // What has waited is late, and what is left out is not.
            let late = try await site.attempts(of: "buffer").dropFirst().compactMap(\.lateness)
            #expect(late.contains { $0 > .milliseconds(50) })
        }
    }

    @Test("As many runs as a task allows are at work on several workers together, and no more")
    func severalAtATime() async throws {
        try await withSite { site in
            let workers = try site.workers(2)
            let book = RunBook()
            try workers.add(
                ScheduledTask("t", schedule: .every(.milliseconds(100)), whileRunning: .allow(3)) { run in
                    try await book.note(run) { try await Task.sleep(for: .milliseconds(600)) }
                }
            )
            try await workers.run {
                try await eventually("nine runs") { book.count >= 9 }
            }
            #expect(book.mostAtATime == 3)
            #expect(Set(book.runs.map(\.occurrence)).count == book.count)
            let attempts = try await site.attempts(of: "t")
            #expect(Set(attempts.map(\.worker)).count == 2)
            #expect(Set(attempts.compactMap(\.holder?.slot)) == [0, 1, 2])
        }
    }

    @Test("What runs is cancelled for a newer occurrence, which begins when it has ended")
    func newerOccurrencesCancel() async throws {
        try await withSite { site in
            let workers = try site.workers(2)
            let book = RunBook()
            try workers.add(
                ScheduledTask("t", schedule: .every(.milliseconds(400)), whileRunning: .cancelOther()) { run in
                    try await book.note(run) { try await Task.sleep(for: .seconds(60)) }
                }
            )
            try await workers.run {
                try await eventually("four runs") { book.count >= 4 }
            }
            #expect(book.mostAtATime == 1)
            let attempts = try await site.attempts(of: "t")
            #expect(
                attempts.prefix(3).allSatisfy { $0.state == .cancelled && $0.detail == "a newer occurrence was due" }
            )
        }
    }

    // MARK: Limits

    @Test(arguments: [false, true])
    func aCancellationDoesNotHideAnEarlierFailure(hasFailed: Bool) async throws {
        try await withSite { site in
            let (worker, hasBegun) = (try site.worker("w"), AtomicFlag())
            try worker.scheduler.add(
                ScheduledTask("t", schedule: .every(.milliseconds(100))) { _ in
                    hasBegun.set()
                    try? await Task.sleep(for: .seconds(60))
                    throw hasFailed ? RunFailure("exit code 3") : CancellationError()
                }
            )
            try await worker.run { try await eventually { hasBegun.isSet } }
            let run = try #require(try await site.attempts(of: "t").first)
            #expect(run.state == (hasFailed ? .failed : .cancelled))
            #expect(run.detail == (hasFailed ? "exit code 3" : RunRecord.shutdownReason))
        }
    }

    @Test("A run that is cancelled is told why")
    func reasonsForCancellation() async throws {
        try await withSite { site in
            let reasons = Shared<[String: CancellationReason]>([:])
            let hasBegun = AtomicFlag()
            func task(_ name: String, _ rule: WhileRunning = .skip, limit: Duration? = nil) throws -> ScheduledTask {
                try ScheduledTask(name, schedule: .every(.milliseconds(500)), whileRunning: rule, timeLimit: limit) {
                    run in
                    if name == "long" {
                        #expect(run.cancellationReason == nil)
                        hasBegun.set()
                    }
                    do {
                        try await Task.sleep(for: .seconds(60))
                    } catch {
                        reasons.change { $0[name] = $0[name] ?? run.cancellationReason }
                        throw error
                    }
                }
            }
            let worker = try site.worker("w")
            try worker.scheduler.add(task("limited", limit: .milliseconds(200)))
            try worker.scheduler.add(task("replaced", .cancelOther()))
            try worker.scheduler.add(task("long"))
            try await worker.run {
                try await eventually("two are cancelled") { hasBegun.isSet && reasons.value.count == 2 }
            }
            #expect(reasons.value == ["limited": .timeLimit, "replaced": .newerOccurrence, "long": .shutdown])
        }
    }

    @Test("A run that takes too long is cancelled and has failed; what it still completes counts")
    func timeLimits() async throws {
        try await withSite { site in
            let worker = try site.worker("w")
            for name in ["stops", "completes"] {
                let task = try ScheduledTask(name, schedule: .every(.seconds(1)), timeLimit: .milliseconds(200)) { _ in
                    do {
                        try await Task.sleep(for: .seconds(60))
                    } catch {
                        if name == "stops" { throw error }
                    }
                }
                try worker.scheduler.add(task)
            }
            try await worker.run {
                try await eventually("both have ended") {
                    let counts = [
                        try await site.attempts(of: "stops").count, try await site.attempts(of: "completes").count,
                    ]
                    return counts.allSatisfy { $0 > 1 }
                }
            }
            let (stopped, completed) = (
                try await site.attempts(of: "stops")[0], try await site.attempts(of: "completes")[0]
            )
            #expect(stopped.state == .failed && stopped.detail == "it took longer than 200ms")
            #expect(completed.state == .succeeded)
            let duration = try #require(stopped.ended).timeIntervalSince(try #require(stopped.started))
            #expect(duration > 0.19)
        }
    }

    @Test(
        "A body that goes on after its run was cancelled, or its lock lost, is told; a body that stops is not (control)"
    )
    func overrunsAreTold() async throws {
        try await withSite { site in
            for stops in [false, true] {
                for isLost in [false, true] {
                    let worker = try site.worker("\(stops) \(isLost)")
                    let task = "\(stops) \(isLost)"
                    // Due once more in a while, which cancels the run.
                    let schedule = Schedule.every(isLost ? .seconds(3_600) : .milliseconds(500))
                    let rule = WhileRunning.cancelOther(grace: .milliseconds(100))
                    let hasBegun = AtomicFlag()
                    try worker.scheduler.add(
                        ScheduledTask(task, schedule: schedule, whileRunning: rule) { _ in
                            hasBegun.set()
                            if stops { return try await Task.sleep(for: .seconds(60)) }
                            while worker.events.overrunCount == 0 { await sleepEvenIfCancelled() }
                        }
                    )
                    try await worker.run {
                        if isLost {
                            try await eventually("the task is known") { try await !site.ledger.status(of: "s").isEmpty }
                            try await eventually("a trigger") {
                                (try? await site.ledger.trigger(task, in: "s", key: "k")) != nil
                            }
                        }
                        try await eventually("a run") { hasBegun.isSet }
                        if isLost { try await site.redis[0].send("DEL", "redlock:lock:schedule/s/\(task)") }
                        try await eventually("its end") {
                            try await !site.attempts(of: task).filter(\.hasEnded).isEmpty
                        }
                    }
                    #expect(worker.events.overrunCount == (stops ? 0 : 1), "stops: \(stops), lock lost: \(isLost)")
                }
            }
        }
    }
}

extension AccountEntry {
    /// What did not run; nil for a run.
    var omission: Omission? { if case .omission(let omission) = self { omission } else { nil } }
}

extension RunRecord {
    var hasEnded: Bool { endTime != nil }
}
