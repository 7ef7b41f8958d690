// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock

extension SagaCoordinator {
    /// Periodically updates the backlog metrics, migrates orphaned sagas where possible, and logs an error for the
    /// rest.
    func watchVersions() async {
        // This counts the consecutive polls in which a version had no coordinator. One poll is not enough: after an
        // outage of the log, or when all processes start together, a running coordinator may not have reported yet.
        var orphanedPollCounts: [SagaVersion: Int] = [:]
        var openCount: Int = 0
        repeat {
            do {
                let backlogs: [SagaLog.Backlog] = try await log.backlogs()
                openCount = backlogs.reduce(0) { $0 + $1.openCount }
                for backlog in backlogs {
                    SagaMetrics.recordBacklog(backlog)
                    let count = backlog.hasCoordinator ? 0 : orphanedPollCounts[backlog.version, default: 0] + 1
                    orphanedPollCounts[backlog.version] = count
                    guard count >= 2, backlog.openCount > 0, try await migrate(backlog.version) == 0 else { continue }
                    logger.error(
                        "sagas are orphaned: run a coordinator that has their version, or a migration from it",
                        metadata: ["definition": "\(backlog.version)", "open": "\(backlog.openCount)"]
                    )
                }
            } catch {
                orphanedPollCounts = [:]
                logOutage.failed(error)
            }
        } while await pause(for: max(configuration.lockTTL, Self.pollIntervalPerSaga * openCount))
    }

    /// A poll counts all open sagas, so its interval grows with their number, which keeps its share of time constant.
    private static let pollIntervalPerSaga: Duration = .microseconds(200)

    /// Migrates the sagas of a version, and returns the number that were moved or became stuck because they cannot be.
    private func migrate(_ version: SagaVersion) async throws -> Int {
        let newest = definitions.filter { $0.migrations[version] != nil }.max { $0.plan.number < $1.plan.number }
        guard let newest, let convert = newest.migrations[version] else { return 0 }
        return try await inBatches { limit in
            let sagas = try await log.migrate(limit, of: version, to: newest.plan, by: name, convert)
            for saga in sagas { logger.logEvents(of: saga) }
            return sagas.count
        }
    }
}
