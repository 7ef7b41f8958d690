// SPDX-License-Identifier: Apache-2.0

#if GRDB && PostgreSQL && os(Linux)

    package import Foundation
    package import LocalRedis
    package import Redlock
    package import TestSupport
    import Testing

    /// What the processes of a trial work with, and what can fail: nodes with clocks of their own, and databases.
    package struct TrialSite: Sendable {
        /// The nodes, enrolled.
        package let redis: LocalRedisSet
        /// The clocks of the nodes.
        package let clocks: [ClockShim]
        /// A server for data.
        package let postgreSQL: PostgreSQLServer
        /// A Redis server for data.
        package let store: LocalRedisServer
        /// An empty folder for data, which goes with the site.
        package let folder: URL
        /// Looks at the nodes.
        package let client: RedlockClient

        /// Waits until no node is kept from voting.
        package func allNodesVote() async throws {
            try await eventually("all nodes vote", within: .seconds(60)) {
                try await client.diagnose().allVotesCount
            }
        }
    }

    /// Runs the body on a site, and removes that.
    ///
    /// - Parameters:
    ///   - nodeCount: how many nodes there are.
    ///   - maximumTTL: that of all clients, and so how long a node that forgot has no vote.
    ///   - databaseSettings: what to set for the PostgreSQL server, as `name=value`.
    package func withTrialSite(
        nodeCount: Int = 5,
        maximumTTL: Duration,
        databaseSettings: [String] = [],
        _ body: (TrialSite) async throws -> Void
    ) async throws {
        let clocks = try (0..<nodeCount).map { _ in try ClockShim() }
        var options = LocalRedisOptions()
        options.additionalEnvironment = Dictionary(
            uniqueKeysWithValues: clocks.enumerated().map { ($0.offset + 1, $0.element.environment) }
        )
        let folder = FileManager.default.temporaryDirectory.appending(path: "redlock-trial-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        try await withPostgreSQL(settings: ["fsync=off"] + databaseSettings) { postgreSQL in
            try await withLocalRedis(nodes: 1, options: LocalRedisOptions(persistence: .appendOnlyAlways)) { stores in
                try await withLocalRedis(nodes: nodeCount, options: options) { redis in
                    var configuration = RedlockConfiguration()
                    configuration.maximumTTL = maximumTTL
                    try await RedlockClient.enrolNewSet(nodes: redis.urls, configuration: configuration)
                    let client = try RedlockClient(nodes: redis.urls, configuration: configuration)
                    let site = TrialSite(
                        redis: redis,
                        clocks: clocks,
                        postgreSQL: postgreSQL,
                        store: stores[0],
                        folder: folder,
                        client: client
                    )
                    let outcome: Result<Void, any Error>
                    do { outcome = .success(try await body(site)) } catch { outcome = .failure(error) }
                    await client.shutdown()
                    try outcome.get()
                }
            }
        }
    }

#endif
