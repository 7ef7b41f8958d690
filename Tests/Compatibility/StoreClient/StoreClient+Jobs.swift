// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import MicroservicesCoordination

extension StoreClient {
    /// Leaves a job in each state in a new log; if the log already has them, runs the due job and prints all.
    static func runJobs(in database: any SQLDatabase) async throws {
        let log = try await SagaLog(database)
        let double = try DelayedJob("double", retryPolicy: SagaRetryPolicy(attempts: 1)) { (job: JobContext<Int>) in
            guard job.payload > 0 else { throw SagaFailure.retry(reason: "no number") }
            return job.payload * 2
        }
        async let _ = coordinate(double, in: log)
        guard try await log.state(of: double, key: "done") == nil else {
            for key in ["done", "failed", "cancelled", "due"] { print(try await log.result(of: double, key: key)) }
            if case .waiting = try await log.state(of: double, key: "later") { print("waiting") }
            return
        }
        for (key, payload) in [("done", 1), ("failed", 0)] {
            try await log.enqueue(double, key: key, payload)
            _ = try await log.result(of: double, key: key)
        }
        for key in ["later", "cancelled"] { try await log.enqueue(double, key: key, 2, at: Date() + 86_400) }
        try await log.cancel(double, key: "cancelled", reason: "paid")
        try await log.enqueue(double, key: "due", 3, at: Date() + 8)
    }
}
