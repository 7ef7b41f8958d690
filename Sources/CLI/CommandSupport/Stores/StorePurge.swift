// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import InventoryManagement
import MicroservicesCoordination
import Redlock

/// The deletion of the data that no module deletes by itself: fencing tokens, barrier records and stock movements.
///
/// A purge refuses older tokens and sagas from then on, so it leaves alone the data that live work still needs.
package struct StorePurge: Sendable {
    /// What happened to one kind of data in one store.
    package struct Entry: Sendable {
        package let store: String
        package let data: String
        package var deletedCount: Int = 0
        /// The reason why nothing was deleted.
        package var refusal: String?
    }

    private let age: Duration
    private let tokenPrefix: String
    private let barrierPrefix: String
    /// The client of the lock servers, if any are configured.
    private let client: RedlockClient?

    private var tokenAge: Duration { max(age, FencingToken.minimumPurgeAge) }

    package init(olderThan age: Duration, tokenPrefix: String, barrierPrefix: String, client: RedlockClient?) {
        self.age = age
        self.tokenPrefix = tokenPrefix
        self.barrierPrefix = barrierPrefix
        self.client = client
    }

    /// - Parameter others: Stores that are not purged, but may have the logs of the sagas in a barrier.
    package func run(on stores: [StoreURL], consulting others: [StoreURL]) async throws -> [Entry] {
        var entries: [Entry] = []
        for url in stores {
            entries += try await url.withErrorContext {
                try await purge(url.connect(), named: url.description, logsIn: stores + others)
            }
        }
        return entries
    }

    private func purge(_ connection: StoreConnection, named name: String, logsIn stores: [StoreURL]) async throws
        -> [Entry]
    {
        var entries: [Entry] = []
        func purge(_ data: String, unless refusal: String?, _ delete: () async throws -> Int) async throws {
            entries.append(
                Entry(store: name, data: data, deletedCount: refusal == nil ? try await delete() : 0, refusal: refusal)
            )
        }
        func purgeBarrier(of shards: [String], _ delete: (Duration) async throws -> Int) async throws {
            guard !shards.isEmpty else { return }
            try await purge("barrier", unless: refusal(forShards: shards, logsIn: stores)) { try await delete(age) }
        }
        switch connection {
        case .sql(let database):
            if try await database.hasTokens() {
                try await purge("tokens", unless: refusalForTokens()) {
                    try await database.purgeTokens(olderThan: tokenAge)
                }
            }
            if try await connection.has(.barrier) {
                let barrier: SagaBarrier = try await SagaBarrier(database)
                try await purgeBarrier(of: barrier.shards(), barrier.purge)
            }
            if try await connection.has(.stock) {
                try await purge("movements", unless: nil) {
                    try await Inventory(database).purgeMovements(olderThan: age)
                }
            }
        case .redis(let server, let url):
            var configuration: RedisGuard.Configuration = RedisGuard.Configuration()
            configuration.tokenPrefix = tokenPrefix
            let guarded: RedisGuard = try RedisGuard(url, configuration: configuration)
            if try await server.mayRead(tokenPrefix), try await guarded.hasTokens() {
                try await purge("tokens", unless: refusalForTokens()) {
                    try await guarded.purgeTokens(olderThan: tokenAge)
                }
            }
            if try await server.mayRead(barrierPrefix) {
                let barrier: RedisSagaBarrier = try await RedisSagaBarrier(url, keyPrefix: barrierPrefix)
                try await purgeBarrier(of: barrier.shards(), barrier.purge)
            }
        }
        return entries
    }

    /// Returns the reason if a holder, such as a leader, may have a token that the purge would reject.
    private func refusalForTokens() async throws -> String? {
        guard let client else { return "only the lock servers know whether a holder needs them; set REDLOCK_REDIS" }
        let limit: Duration = .seconds(Date().timeIntervalSince1970) - tokenAge
        var refusal: String?
        try await client.forEachPageOfLocks(matching: "*") { locks in
            for lock in locks where refusal == nil {
                let tokenTime: Duration? =
                    lock.holderFencingToken.map { .microseconds($0.rawValue) }
                    ?? lock.holder?.since.map { $0 - FencingToken.maximumLag }
                if !lock.isQuorumReachable {
                    refusal = "the holder of \"\(lock.title)\" cannot be read"
                } else if let tokenTime, tokenTime <= limit {
                    refusal =
                        "\(lock.holder?.label ?? "a client") still holds \"\(lock.title)\" with a token of that age; "
                        + "restart it, or purge older ones"
                }
            }
        }
        return refusal
    }

    /// Returns the reason if a saga of that age is open, or if the log of one of the shards is unknown.
    private func refusal(forShards shards: [String], logsIn stores: [StoreURL]) async throws -> String? {
        var unknown: [String] = shards
        for url in stores where !unknown.isEmpty {
            let saga: SagaID? = try await url.withErrorContext {
                let connection: StoreConnection = try await url.connect()
                guard case .sql(let database) = connection, try await connection.has(.sagas) else { return nil }
                let log: SagaLog = try await SagaLog(database)
                guard unknown.contains(where: log.owns) else { return nil }
                unknown.removeAll(where: log.owns)
                return try await log.oldestOpenSaga(olderThan: age)
            }
            if let saga { return "the saga \(saga) is still open; end it, or purge older ones" }
        }
        return unknown.first.map {
            "only the log of the shard \($0) knows whether its sagas are open; set REDLOCK_SAGAS"
        }
    }
}
