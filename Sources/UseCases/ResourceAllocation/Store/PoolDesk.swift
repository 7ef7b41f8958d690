// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import LockCore
import Logging
import Redlock
import Synchronization

/// Where the decisions of this process about a pool wait for the database.
///
/// Those that come while a transaction is open share the next one, each with its own answer.
final class PoolDesk: Sendable {
    private typealias Request = (scope: PoolScope, decision: any StateChange<PoolBook>)

    /// Rolls a transaction back, so that it is repeated with the whole pool.
    private struct PartialBook: Error {}

    /// What this process knows of the pool.
    private final class SharedCache: Sendable {
        let state: Mutex<PoolCache> = Mutex(PoolCache())
    }

    let pool: String
    /// Tells this process from others.
    let client: String
    let database: any SQLDatabase
    private let runtime: Runtime
    /// For how long a database is asked again that does not answer.
    private let patience: Duration
    /// Is given the book whenever this process has read it.
    private let notify: @Sendable (PoolBook) -> Void
    private let cached: SharedCache = SharedCache()
    private let commits: GroupCommit<Never, Request, Void>

    /// What is announced when others have something to do.
    let topic: String
    private let logger: Logger

    /// Whether a read has found a restore that no decision has handled yet.
    var needsDistrust: Bool { cached.state.withLock { $0.needsDistrust } }

    func lockName(of unit: String) -> String { "pool/\(pool)/\(unit)" }

    /// What stands in the locks of this pool, so that processes with another database are found out.
    var lockNote: String { "\(noteBeginning)\(cached.state.withLock { $0.identity })" }
    private var noteBeginning: String { "pool \(pool) in database " }

    /// Whether the note of a lock tells of another database with a pool of the same name.
    func isOfOtherDatabase(_ note: String) -> Bool {
        note.firstRange(of: noteBeginning) != nil && !note.hasSuffix(lockNote)
    }

    /// What this process has read last.
    var book: PoolBook { cached.state.withLock { $0.book } }

    init(
        _ pool: String,
        client: String,
        _ database: any SQLDatabase,
        _ runtime: Runtime,
        patience: Duration,
        logger: Logger = .silent,
        notify: @escaping @Sendable (PoolBook) -> Void,
        wake: @escaping @Sendable (_ client: String) -> Void = { _ in }
    ) {
        (self.pool, self.client, self.database) = (pool, client, database)
        (self.runtime, self.patience, self.notify) = (runtime, patience, notify)
        self.logger = logger
        topic = "pool/\(pool)"
        commits = GroupCommit(runtime) { [cached, topic] decisions in
            func commit(isWhole: Bool) async throws -> (PoolCache, isRestored: Bool, sleepers: Set<String>) {
                // A load from the start is slow, and every other decision would wait for it under the write lock.
                var former: PoolCache = cached.state.withLock { $0 }
                if former.needsLoad(isWhole: isWhole) {
                    former = try await database.read { [former] in try former.refreshed(pool, isWhole: isWhole, in: $0)
                    }
                }
                if former.book.isPartial, !former.book.line.isEmpty { throw PartialBook() }
                let newIdentity = String(runtime.randomBits(), radix: 36)
                return try await database.write { [former] transaction in
                    var cache: PoolCache = former
                    let isRestored: Bool = try cache.lock(
                        pool,
                        isWhole: isWhole,
                        newIdentity: newIdentity,
                        in: transaction
                    )
                    try cache.loadFreeUnits(for: decisions.flatMap { $0.scope.needs ?? [] }, of: pool, in: transaction)
                    let before: PoolBook = cache.book
                    if isRestored {
                        cache.book.distrustAll(because: "the database was put back to an older state")
                    } else {
                        for request in decisions { request.decision.apply(to: &cache.book) }
                    }
                    guard cache.book.isSufficient(since: before) else { throw PartialBook() }
                    let hasNews = cache.book.hasNews(forOthersThan: client)
                    let sleepers: Set<String> = cache.book.clientsToWake(since: before)
                    try cache.write(to: pool, in: transaction)
                    if hasNews { try transaction.announceChange(of: topic) }
                    return (cache, isRestored, sleepers)
                }
            }
            let (cache, isRestored, sleepers): (PoolCache, Bool, Set<String>)
            do {
                (cache, isRestored, sleepers) = try await commit(isWhole: decisions.contains { $0.scope.needs == nil })
            } catch is PartialBook {
                (cache, isRestored, sleepers) = try await commit(isWhole: true)
            }
            cached.state.withLock { $0 = cache }
            for sleeper in sleepers.sorted() where sleeper != client { wake(sleeper) }
            notify(cache.book)
            return decisions.map { _ in isRestored ? .failure(PoolError.databaseRestored(pool)) : .success(()) }
        }
    }

    /// Decides in a transaction that has the pool for itself.
    ///
    /// - Parameters:
    ///   - scope: what the decision reads.
    ///   - deadline: when to give up; by default, once the pool has made no progress for the configured patience.
    ///   - decision: may run several times, also after it was kept; what it changes counts if it does not throw.
    /// - Throws: ``PoolError``; `CancellationError` if nothing was committed.
    func decide<Answer: Sendable>(
        _ scope: PoolScope = .whole,
        by deadline: ContinuousClock.Instant? = nil,
        _ decision: @escaping @Sendable (inout PoolBook) throws(PoolError) -> Answer
    ) async throws -> Answer {
        try await PoolError.translating {
            var limit: ContinuousClock.Instant = deadline ?? runtime.now() + patience
            var version: Int64 = cached.state.withLock { $0.version }
            return try await Retry(runtime, until: deadline).run(if: { $0.isPassing && runtime.now() < limit }) {
                let pending: PendingDecision<PoolBook, Answer> = PendingDecision(decision)
                do {
                    try await commits.submit((scope, pending), by: deadline)
                } catch let error as StorageError where error.code == .conflict && deadline == nil {
                    // The write lock is not fair. A database in which others commit is busy, and has not failed.
                    _ = try? await refresh(isWhole: false)
                    let latest: Int64 = cached.state.withLock { $0.version }
                    if exchange(&version, with: latest) != latest { limit = runtime.now() + patience }
                    throw error
                }
                return try pending.answer()
            }
        }
    }

    /// Whether this process had to read so many old records that it pays to delete them.
    var hasReadManyOldRecords: Bool { cached.state.withLock { $0.oldRemovalCount >= 100 } }

    /// Deletes records of what is gone, and the history of uses that ended long ago.
    func forgetOldRecords(historyLife: Duration) async throws {
        cached.state.withLock { $0.oldRemovalCount = 0 }
        try await database.write { [pool] in try PoolCache.forgetRemovals(of: pool, in: $0) }
        try await inPortions { [pool] limit in
            try await database.write {
                try PoolCache.forgetUses(of: pool, olderThan: historyLife, limit: limit, in: $0)
            }
        }
    }

    /// Reads what others have decided.
    ///
    /// - Throws: `StorageError`.
    @discardableResult
    func refresh(isWhole: Bool = true) async throws -> PoolBook {
        let former = cached.state.withLock { $0 }
        let cache = try await database.read { [pool] in try former.refreshed(pool, isWhole: isWhole, in: $0) }
        if cache.restoreCount > former.restoreCount {
            logger.warning("the database of the pool has lost commits, by a restore or a failover")
        }
        let book = cached.state.withLock { state in
            // A decision may have been kept meanwhile.
            if cache.isNewer(than: state) { state = cache }
            return state.book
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
                + "unclean: run the cleaners, or check each unit and run `redlock pool clean`"
        )
    }
}

extension PoolBook {
    /// Whether what has changed is something that other processes wait for.
    fileprivate func hasNews(forOthersThan client: String) -> Bool {
        claims.changedNames.contains { name in
            claims[name].map { $0.client != client || $0.revocation != nil } ?? false
        }
            || units.changedNames.contains { name in
                units[name].map { $0.claim == nil && !$0.isClean } ?? false
            }
    }
}
