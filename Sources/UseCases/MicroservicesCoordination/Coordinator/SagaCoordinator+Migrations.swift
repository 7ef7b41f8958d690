// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock

extension SagaCoordinator {
    /// Measures what is open, takes over the orphaned versions that it has a migration for, and tells of the others.
    func watchVersions() async {
        // In how many looks in a row a version had no coordinator. One look proves nothing: after an outage of the log, or when all
        // processes start together, a running coordinator has not reported yet.
        var sightings: [SagaVersion: Int] = [:]
        repeat {
            do {
                for backlog in try await log.backlogs() {
                    SagaMetrics.found(backlog)
                    let count = backlog.hasCoordinator ? 0 : sightings[backlog.version, default: 0] + 1
                    sightings[backlog.version] = count
                    guard count >= 2, backlog.openCount > 0, try await migrate(backlog.version) == 0 else { continue }
                    logger.error(
                        "sagas are orphaned: run a coordinator that has their version, or a migration from it",
                        metadata: ["definition": "\(backlog.version)", "open": "\(backlog.openCount)"]
                    )
                }
            } catch {
                sightings = [:]
                logOutage.failed(error)
            }
        } while await pause(for: configuration.lockTTL)
    }

    /// - Returns: how many sagas were moved to a newer version, or are stuck now as they cannot be.
    private func migrate(_ version: SagaVersion) async throws -> Int {
        let newest = definitions.filter { $0.migrations[version] != nil }.max { $0.plan.number < $1.plan.number }
        guard let newest, let convert = newest.migrations[version] else { return 0 }
        return try await inPortions { limit in
            let sagas = try await log.migrate(limit, of: version, to: newest.plan, by: name, convert)
            for saga in sagas { logger.tellEvents(of: saga) }
            return sagas.count
        }
    }
}
