// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import LocalRedis

extension LocalCommand {
    struct Failover: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Promote a replica of each primary.",
            discussion: """
                For servers from `redlock local up --topology sentinel` or `cluster`. Sends SENTINEL FAILOVER, or \
                CLUSTER FAILOVER to each replica, and waits for the promotion. The old primaries become replicas. \
                Locks resume at once if the servers prove that no lock was lost, as is usual on a cluster, and \
                otherwise after a quarantine.
                """
        )

        @OptionGroup var set: ServerSetOptions

        func run() async throws {
            try await LocalCommand.reportingErrors {
                let servers: LocalRedisSet = try set.load()
                try await servers.failOver()
                LocalCommand.printMessage("failed over; `redlock doctor` shows when locks resume")
            }
        }
    }
}
