// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import FoundationSubset
import Redlock

/// Says that a saga has changed something and may still undo that: a semantic lock, in the database of a participant.
///
/// A mark ends with the compensation of its step, or when a later step removes it. Otherwise it ends with a saga that has waits,
/// and five minutes after the deadline of any other.
public struct SagaMark: Hashable, Sendable {
    /// What a saga does that finds the mark of another.
    @nonexhaustive public enum Rule: Hashable, Sendable {
        /// Its step is called again later. Sagas that wait for each other do so until the first deadline: mark in one order.
        case wait
        /// Its step is refused.
        case refuse
        /// It goes on, and is shown the other marks.
        case show
    }

    /// The saga that has set it.
    public let saga: SagaID
    /// The step that has set it.
    public let step: String
    /// When it ends by itself.
    public let expiry: Date

    /// At the deadline, the compensation only begins.
    fileprivate static let grace = Duration.seconds(300)
    /// Set when the body of a barrier marks a resource, which saves a query in all other steps.
    static let wasSet: TaskLocal<AtomicFlag?> = TaskLocal(wrappedValue: nil)
}

extension SQLTransaction {
    /// Marks a resource for the saga of a call; for the body of a barrier.
    ///
    /// - Parameters:
    ///   - resource: a name that the participant chooses, such as `accounts/42`: 1 to 512 bytes.
    ///   - call: that of the barrier.
    ///   - rule: what to do if another saga has marked it.
    /// - Returns: the marks of other sagas; there are none unless the rule is `show`.
    /// - Throws: ``SagaFailure`` as the rule says: let it end the body. ``SagaError``; `StorageError`.
    @discardableResult
    public func mark(_ resource: String, for call: SagaCall, ifMarked rule: SagaMark.Rule) throws -> [SagaMark] {
        guard (1...512).contains(resource.utf8.count), !resource.containsControlCharacters else {
            throw SagaError(
                .invalidArgument,
                "a marked resource has a name of 1 to 512 bytes without control characters"
            )
        }
        // There may be no row to lock yet. The number keeps this apart from other uses of advisory locks.
        if dialect == .postgreSQL {
            _ = try rows("SELECT pg_advisory_xact_lock(hashtextextended(\(resource), 5381904127733))")
        }
        // Voids the expired marks of others, so that a late coordinator cannot revive them.
        let now: UnixTime = try time()
        if rule != .show {
            try run(
                "UPDATE saga_marks SET until_ms = 0 WHERE resource = \(resource) AND saga <> \(call.saga) AND until_ms BETWEEN 1 AND \(now)"
            )
        }
        let others = try marks(on: resource, at: "\(now)").filter { $0.saga != call.saga }
        if let other = others.first, rule != .show {
            let reason = "\(resource) is marked by the saga \(other.saga)"
            throw rule == .wait ? SagaFailure.retry(reason: reason) : .abort(reason: reason)
        }
        let expiry = max(UnixTime(call.deadline), now) + SagaMark.grace
        try run(
            """
            INSERT INTO saga_marks (resource, saga, step, until_ms)
            VALUES (\(resource), \(call.saga), \(call.step), \(expiry)) ON CONFLICT DO NOTHING
            """
        )
        SagaMark.wasSet.get()?.set()
        return others
    }

    /// The marks on a resource that have not expired, oldest saga first; for readers too.
    ///
    /// - Throws: `StorageError`.
    public func marks(on resource: String) throws -> [SagaMark] { try marks(on: resource, at: dialect.clock) }

    private func marks(on resource: String, at time: SQL) throws -> [SagaMark] {
        try rows(
            "SELECT saga, step, until_ms FROM saga_marks WHERE resource = \(resource) AND until_ms > \(sql: time) ORDER BY saga, step"
        ).map {
            try SagaMark(saga: $0.get("saga"), step: $0.get("step"), expiry: $0.get("until_ms", as: UnixTime.self).date)
        }
    }

    /// Removes all marks of a saga in this database; for a retriable step, when the saga cannot turn back any more.
    ///
    /// - Throws: `StorageError`.
    public func removeMarks(of saga: SagaID) throws {
        try run("DELETE FROM saga_marks WHERE saga = \(saga)")
    }
}
