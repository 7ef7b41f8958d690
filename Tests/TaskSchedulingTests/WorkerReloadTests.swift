// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import TestSupport
import Testing

@testable import TaskScheduling

@Suite(.timeLimit(.minutes(2)))
struct WorkerReloadTests {
    @Test func runsWaitForAPermit() async throws {
        try await withSite { site in
            var configuration = SchedulerConfiguration.quick
            configuration.maximumConcurrentRuns = 2
            let (worker, book) = (try site.worker("a", configuration: configuration), RunBook())
            try await worker.run {
                for number in 0..<8 {
                    try worker.scheduler.add(
                        ScheduledTask("t\(number)", schedule: .every(.milliseconds(100))) { run in
                            try await book.note(run) {
                                try await eventually { book.count >= 2 }
                                try await Task.sleep(for: .milliseconds(50))
                            }
                        }
                    )
                }
                try await eventually { Set(book.runs.map(\.task)).count == 8 }
            }
            #expect(book.mostAtATime == 2)
        }
    }

    @Test func removedTaskContinuesUntilItIsCancelledAndIsNotRetried() async throws {
        try await withSite { site in
            let (worker, book, reason) = (try site.worker("a"), RunBook(), Shared<CancellationReason?>(nil))
            try worker.scheduler.add(
                ScheduledTask("t", schedule: .every(.milliseconds(100)), delivery: .atLeastOnce()) { run in
                    defer { reason.change { $0 = run.cancellationReason } }
                    try await book.note(run) { try await Task.sleep(for: .seconds(600)) }
                }
            )
            let open = try await worker.run {
                try await eventually { book.count == 1 }
                #expect(worker.scheduler.remove("t"))
                try await site.ledger.cancel("t", in: "s")
                try await eventually { try await site.attempts(of: "t").map(\.state) == [.cancelled] }
                return try await site.ledger.status(of: "s").flatMap(\.waiting)
            }
            #expect(open.isEmpty && book.count == 1 && reason.value == .requested)
        }
    }
}
