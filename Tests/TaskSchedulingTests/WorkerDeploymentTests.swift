// SPDX-License-Identifier: Apache-2.0

import Redlock
import TestSupport
import Testing

@testable import TaskScheduling

/// Workers whose code has different definitions of a task.
@Suite(.timeLimit(.minutes(2)))
struct WorkerDeploymentTests {
    /// The tasks are due at these intervals, by which their runs tell the definition.
    private static let (old, new) = (Duration.milliseconds(200), Duration.milliseconds(300))

    private static func task(_ schedule: Duration, revision: Int?, _ book: RunBook) throws -> ScheduledTask {
        try ScheduledTask("t", revision: revision, schedule: .every(schedule)) { book.note($0) }
    }

    private static func schedule(on site: Site) async throws -> Schedule? {
        try await site.ledger.status(of: "s").first?.schedule
    }

    @Test("A higher revision counts at once: workers with the old code stand aside, and nothing of the past is due")
    func higherRevisionsCount() async throws {
        try await withSite { site in
            let (former, latter) = (try site.worker("former"), try site.worker("latter"))
            let (formerBook, latterBook) = (RunBook(), RunBook())
            try former.scheduler.add(Self.task(Self.old, revision: 1, formerBook))
            try latter.scheduler.add(Self.task(Self.new, revision: 2, latterBook))
            try await former.run {
                try await eventually("the old code runs") { formerBook.count >= 2 }
                try await latter.run {
                    try await eventually("the new code runs") { latterBook.count >= 2 }
                    let count = formerBook.count
                    try await eventually("it goes on") { latterBook.count >= 5 }
                    #expect(formerBook.count == count)
                }
            }
            #expect(try await Self.schedule(on: site) == .every(Self.new))
            #expect(
                former.events.differences == [
                    "the ledger has revision 2, this worker's code 1: others run it; they differ in the schedule"
                ]
            )
            #expect(latter.events.differences.isEmpty)
            let times = latterBook.runs.map(\.occurrence.time.milliseconds)
            #expect(times.allSatisfy { $0.isMultiple(of: 300) })
            let last = try #require(formerBook.runs.last?.occurrence.time.milliseconds)
            #expect(times.allSatisfy { $0 > last })
        }
    }

    @Test("Without revisions, the old definition counts until all workers have the new one")
    func newDefinitionsWaitForAll() async throws {
        try await withSite { site in
            let (former, latter) = (try site.worker("former"), try site.worker("latter"))
            let (formerBook, latterBook) = (RunBook(), RunBook())
            try former.scheduler.add(Self.task(Self.old, revision: nil, formerBook))
            try latter.scheduler.add(Self.task(Self.new, revision: nil, latterBook))
            try await latter.run {
                try await former.run {
                    try await eventually("the first one counts") { latterBook.count + formerBook.count >= 2 }
                    // Both run what the ledger has, whichever that is.
                    let counts = try await Self.schedule(on: site)
                    try await eventually("both run it") { latterBook.count >= 2 && formerBook.count >= 2 }
                    #expect(try await Self.schedule(on: site) == counts)
                }
                try await eventually("the definition of the only worker counts") {
                    try await Self.schedule(on: site) == .every(Self.new)
                }
            }
            #expect(
                (former.events.differences + latter.events.differences).allSatisfy {
                    $0.contains("until all have this one")
                }
            )
        }
    }

    @Test("Another definition under the same revision does not count, and its worker says so")
    func conflictsAreTold() async throws {
        try await withSite { site in
            let (former, latter) = (try site.worker("former"), try site.worker("latter"))
            let book = RunBook()
            try former.scheduler.add(Self.task(Self.old, revision: 1, book))
            try latter.scheduler.add(Self.task(Self.new, revision: 1, book))
            try await former.run {
                try await eventually("the first one counts") { book.count > 0 }
                try await latter.run {
                    try await eventually("the conflict is told") { !latter.events.differences.isEmpty }
                    #expect(try await Self.schedule(on: site) == .every(Self.old))
                }
            }
            #expect(latter.events.differences.first?.contains("raise the revision with each change") == true)
            #expect(former.events.differences.isEmpty)
        }
    }
}
