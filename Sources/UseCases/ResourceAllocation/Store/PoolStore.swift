// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import LockCore
import Logging
import Redlock
import Synchronization

/// Runs this process's transactions on a pool, and caches the pool's state.
///
/// Changes submitted while a transaction is open are batched into the next one, and each gets its own result.
final class PoolStore: Sendable {
    private typealias Request = (scope: PoolScope, decision: any StateChange<PoolState>)
    private typealias Commit = (cache: PoolCache, isRestored: Bool, withholdsUnits: Bool, clientsToWake: Set<String>)

    /// The error that rolls back a transaction on a partial state, so that it is repeated with the whole pool.
    private struct WholePoolRequired: Error {}

    /// A reference to the cache, which the commit closure can capture without capturing the store.
    private final class SharedCache: Sendable {
        let state: Mutex<PoolCache> = Mutex(PoolCache())
    }

    let pool: String
    /// The unique name of this process in the pool's records.
    let client: String
    let database: any SQLDatabase
    private let runtime: Runtime
    /// The time for which a transaction is retried while the database is unavailable.
    private let retryTimeout: Duration
    /// The callback that receives the pool's state after each read or commit.
    private let notify: @Sendable (PoolState) -> Void
    private let cached: SharedCache = SharedCache()
    private let commits: GroupCommit<Never, Request, Void>

    /// The database topic that is notified of changes that concern other processes.
    let topic: String
    private let logger: Logger

    /// Whether a read has detected a database restore, and the units are not yet marked unclean.
    var hasUnhandledRestore: Bool { cached.state.withLock { $0.hasUnhandledRestore } }

    func lockName(of unit: String) -> String { "pool/\(pool)/\(unit)" }

    /// The note stored in this pool's locks, which exposes processes that use a different database.
    var lockNote: String { "\(lockNotePrefix)\(cached.state.withLock { $0.identity })" }
    private var lockNotePrefix: String { "pool \(pool) in database " }

    /// Returns whether a lock's note refers to a pool with the same name in a different database.
    func isOfOtherDatabase(_ note: String) -> Bool {
        note.firstRange(of: lockNotePrefix) != nil && !note.hasSuffix(lockNote)
    }

    /// The state of the pool as this process last read it.
    var poolState: PoolState { cached.state.withLock { $0.poolState } }

    init(
        _ pool: String,
        client: String,
        _ database: any SQLDatabase,
        _ runtime: Runtime,
        retryTimeout: Duration,
        witness: PoolWitness? = nil,
        logger: Logger = .silent,
        notify: @escaping @Sendable (PoolState) -> Void,
        wake: @escaping @Sendable (_ client: String) -> Void = { _ in }
    ) {
        self.pool = pool
        self.client = client
        self.database = database
        self.runtime = runtime
        self.retryTimeout = retryTimeout
        self.notify = notify
        self.logger = logger
        topic = "pool/\(pool)"
        commits = GroupCommit(runtime) { [cached, topic] decisions in
            func commit(isWhole: Bool) async throws -> Commit {
                // A full load is slow, so it runs before taking the write lock, where it would block all others.
                var previous: PoolCache = cached.state.withLock { $0 }
                if previous.needsLoad(isWhole: isWhole) {
                    previous = try await database.read { [previous] in
                        try previous.refreshed(pool, isWhole: isWhole, in: $0)
                    }
                }
                if previous.poolState.isPartial, !previous.poolState.queue.isEmpty { throw WholePoolRequired() }
                let newIdentity = String(runtime.randomBits(), radix: 36)
                let knownVersion: Int64 = await witness?.knownVersion(of: previous.copyIdentity) ?? 0
                return try await database.write { [previous] transaction in
                    var cache: PoolCache = previous
                    let isRestored: Bool = try cache.lock(
                        pool,
                        isWhole: isWhole,
                        newIdentity: newIdentity,
                        knownVersion: knownVersion,
                        in: transaction
                    )
                    try cache.loadFreeUnits(for: decisions.flatMap { $0.scope.needs ?? [] }, of: pool, in: transaction)
                    let before: PoolState = cache.poolState
                    if isRestored {
                        cache.poolState.forceAllUnclean(because: "the database was put back to an older state")
                    } else {
                        for request in decisions { request.decision.apply(to: &cache.poolState) }
                    }
                    guard cache.poolState.isSufficient(since: before) else { throw WholePoolRequired() }
                    let concernsOthers = cache.poolState.hasChanges(forOthersThan: client)
                    let clientsToWake: Set<String> = cache.poolState.clientsToWake(since: before)
                    let withholdsUnits: Bool = cache.poolState.withholdsChangedUnits
                    try cache.write(to: pool, in: transaction)
                    if concernsOthers { try transaction.announceChange(of: topic) }
                    return (cache, isRestored, withholdsUnits, clientsToWake)
                }
            }
            let result: Commit
            do {
                result = try await commit(isWhole: decisions.contains { $0.scope.needs == nil })
            } catch is WholePoolRequired {
                result = try await commit(isWhole: true)
            }
            cached.state.withLock { $0 = result.cache }
            for other in result.clientsToWake.sorted() where other != client { wake(other) }
            await witness?.record(result.cache.version, of: result.cache.copyIdentity, isUrgent: result.withholdsUnits)
            notify(result.cache.poolState)
            return decisions.map { _ in result.isRestored ? .failure(PoolError.databaseRestored(pool)) : .success(()) }
        }
    }

    /// Changes the pool's state in a transaction that has exclusive access to it.
    ///
    /// - Parameters:
    ///   - scope: The part of the pool that the change reads.
    ///   - deadline: The time at which to give up; by default, once the pool has made no progress for the retry
    ///     timeout.
    ///   - decision: The change, which is discarded if it throws. It must be idempotent, because it may run again even
    ///     after it was committed.
    /// - Throws: ``PoolError``; `CancellationError` if nothing was committed.
    func transact<Answer: Sendable>(
        _ scope: PoolScope = .whole,
        by deadline: ContinuousClock.Instant? = nil,
        _ decision: @escaping @Sendable (inout PoolState) throws(PoolError) -> Answer
    ) async throws -> Answer {
        try await PoolError.translating {
            var limit: ContinuousClock.Instant = deadline ?? runtime.now() + retryTimeout
            var version: Int64 = cached.state.withLock { $0.version }
            return try await Retry(runtime, until: deadline).run(if: { $0.hasTransientCode && runtime.now() < limit }) {
                let pending: PendingDecision<PoolState, Answer> = PendingDecision(decision)
                do {
                    try await commits.submit((scope, pending), by: deadline)
                } catch let error as StorageError where error.code == .conflict && deadline == nil {
                    // The write lock is not fair. If others are committing, the database is only busy, so the timeout
                    // restarts.
                    _ = try? await refresh(isWhole: false)
                    let latest: Int64 = cached.state.withLock { $0.version }
                    if exchange(&version, with: latest) != latest { limit = runtime.now() + retryTimeout }
                    throw error
                }
                return try pending.committedResult()
            }
        }
    }

    /// Whether this process has read enough expired tombstones to make a purge worthwhile.
    var hasManyExpiredTombstones: Bool { cached.state.withLock { $0.expiredTombstoneCount >= 100 } }

    /// Deletes expired tombstones, and the uses that are older than the history's retention.
    func purgeOldRecords(historyLife: Duration) async throws {
        cached.state.withLock { $0.expiredTombstoneCount = 0 }
        try await database.write { [pool] in try PoolCache.purgeTombstones(of: pool, in: $0) }
        try await inBatches { [pool] limit in
            try await database.write {
                try PoolCache.purgeUses(of: pool, olderThan: historyLife, limit: limit, in: $0)
            }
        }
    }

    /// Reads the changes that other processes have committed, and returns the updated state.
    ///
    /// - Throws: `StorageError`.
    @discardableResult
    func refresh(isWhole: Bool = true) async throws -> PoolState {
        let previous = cached.state.withLock { $0 }
        let cache = try await database.read { [pool] in try previous.refreshed(pool, isWhole: isWhole, in: $0) }
        if cache.restoreCount > previous.restoreCount {
            logger.warning("the database of the pool has lost commits, by a restore or a failover")
        }
        let book = cached.state.withLock { state in
            // A concurrent commit may already have stored a newer cache.
            if cache.isNewer(than: state) { state = cache }
            return state.poolState
        }
        notify(book)
        return book
    }
}

extension PoolError {
    fileprivate static func databaseRestored(_ pool: String) -> PoolError {
        PoolError(
            .databaseRestored,
            "the database of the pool \(pool) was restored to an older state, so all its units are "
                + "unclean: run the cleaners, or check each unit and run `redlock pool clean`; then repeat this request"
        )
    }
}

extension PoolState {
    /// Whether the pending changes leave a unit unclean or out of service, which a restore must not undo in silence.
    fileprivate var withholdsChangedUnits: Bool {
        units.changedNames.contains { name in
            units[name].map { !$0.isInService || $0.isMarkedUnclean && $0.claim == nil } ?? false
        }
    }

    /// Returns whether the pending changes include any that other processes may be waiting for.
    fileprivate func hasChanges(forOthersThan client: String) -> Bool {
        claims.changedNames.contains { name in
            claims[name].map { $0.client != client || $0.revocation != nil } ?? false
        }
            || units.changedNames.contains { name in
                units[name].map { $0.claim == nil && !$0.isClean } ?? false
            }
    }
}
