// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
import Redlock

/// The database store that starts sagas, reports their progress and records the decisions of operators.
///
/// It needs no lock servers. A ``SagaCoordinator`` runs the sagas, in this process or in others.
public final class SagaLog: Sendable {
    let database: any SQLDatabase
    let runtime: Runtime
    /// A random identifier of the log, generated when its tables are created.
    ///
    /// It is part of the lock names, so that several logs can share lock servers and participants.
    let identity: String
    /// The batcher for starts, which returns the ID of the existing saga, or nil for a new one.
    let startBatcher: GroupCommit<Never, SagaStart, SagaID?>
    /// The fast path for new sagas; `starts` handles repeats, errors, and the first saga of a version.
    private let newStartBatcher: GroupCommit<Never, SagaStart, Bool>
    let writeBatcher: GroupCommit<Never, SagaWrite, Bool>
    let resultWatcher: ResultWatcher

    /// Creates a log, and its tables with the prefix `saga` if they do not exist.
    ///
    /// - Parameter database: PostgreSQL, or SQLite for the processes of one machine and for tests.
    /// - Throws: ``SagaError``, with `newerSchema` if a newer version of this package created the tables.
    public convenience init(_ database: any SQLDatabase) async throws {
        try await self.init(database, runtime: .system)
    }

    package init(_ database: any SQLDatabase, runtime: Runtime) async throws {
        let schema: Schema = Self.schema(identity: runtime.randomBits())
        try await SagaError.translating { try await database.migrate(schema) }
        identity = try await database.readSagas {
            try $0.requireRow("SELECT identity FROM saga_log", of: "saga_log").get("identity")
        }
        self.database = database
        self.runtime = runtime
        newStartBatcher = GroupCommit(runtime) { [identity] in
            try await SagaStart.insertIfNew($0, intoLog: identity, database).map { .success($0) }
        }
        startBatcher = GroupCommit(runtime) { [identity] starts in
            try await database.write { try SagaStart.insert(starts, intoLog: identity, $0) }.map { $0.mapError { $0 } }
        }
        writeBatcher = GroupCommit(runtime) { writes in
            try await SagaWrite.results(
                of: writes,
                database.pipeline(SagaWrite.statements(of: writes, database.dialect))
            ).map { $0.mapError { $0 } }
        }
        resultWatcher = ResultWatcher(database, runtime)
    }

    /// The schema of the log, with a new random identity on each access in case it is used to create a log.
    package static var schema: Schema { schema(identity: Runtime.system.randomBits()) }

    private static func schema(identity: UInt64) -> Schema {
        Schema(
            SagaLogSchema.component,
            SagaLogSchema.migrations(identity: String(identity >> 24, radix: 16)) + [
                .primaryKey("identity", of: "saga_log"), SagaLogSchema.secondFormatMigration,
            ],
            privileges: [
                "saga_log": ["UPDATE"], "saga_definitions": ["INSERT"], "saga_events": ["INSERT", "DELETE"],
                "saga_shards": ["INSERT", "UPDATE"],
            ]
        )
    }

    /// Starts a saga, unless one with this ID already exists.
    ///
    /// When this returns, the saga is stored, and any coordinator with its version runs it.
    ///
    /// - Parameters:
    ///   - definition: The steps. If a repeat names another version, the first one applies.
    ///   - id: The idempotency key, which must be the same in each attempt.
    ///   - input: The input of the steps, at most 256 KiB as JSON.
    ///   - deadline: The time until the saga is compensated, unless it has reached its pivot or is stuck: 1 ms to 366
    ///     days, an hour by default. It is checked between calls by the log's clock, and excludes waits.
    /// - Returns: True for a new saga, false for a repeat.
    /// - Throws: ``SagaError``, with `repeatedWithOtherInput`, `unknownVersion`, `tooLarge`, `tooOld`, `clocksApart` or
    ///   `invalidArgument`. After `outcomeUnknown` or `storeUnavailable`, retry with the same ID.
    @discardableResult
    public func start<Input>(
        _ definition: SagaDefinition<Input>,
        id: SagaID,
        _ input: Input,
        deadline: Duration = .seconds(3_600)
    ) async throws -> Bool {
        try await submit(SagaStart(definition, id, input, deadline: deadline)) == nil
    }

    /// Starts a saga, and returns nil, or returns the ID of the existing saga if the start is a repeat.
    func submit(_ start: SagaStart) async throws -> SagaID? {
        try await SagaError.translating {
            // A commit with an unknown outcome is not retried, because that could report a new saga as a repeat.
            try await Retry(runtime, for: .seconds(5)).run(if: { $0.hasTransientCode && $0.code != .outcomeUnknown }) {
                try await newStartBatcher.submit(start) ? nil : startBatcher.submit(start)
            }
        }
    }

    /// Starts a saga in your transaction, so that it runs if and only if the transaction commits.
    ///
    /// The transaction must be on this log's database, and its errors remain `StorageError`. Keep it short: starts with
    /// the same ID, or of a version that is new to the log, wait for it. Otherwise it behaves like
    /// ``start(_:id:_:deadline:)``.
    @discardableResult
    public func enqueue<Input>(
        _ definition: SagaDefinition<Input>,
        id: SagaID,
        _ input: Input,
        deadline: Duration = .seconds(3_600),
        in transaction: any SQLTransaction
    ) throws -> Bool {
        try SagaStart.insert([SagaStart(definition, id, input, deadline: deadline)], intoLog: identity, transaction)[0]
            .get() == nil
    }

    /// Starts a saga in a transaction of your own driver, or of `PostgreSQLGuard`, on the database of this log.
    ///
    /// - Returns: false if the saga was started before.
    @discardableResult
    public func enqueue<Input>(
        _ definition: SagaDefinition<Input>,
        id: SagaID,
        _ input: Input,
        deadline: Duration = .seconds(3_600),
        in transaction: some AsyncSQLTransaction
    ) async throws -> Bool {
        let start: SagaStart = try SagaStart(definition, id, input, deadline: deadline)
        return try await transaction.replay { try SagaStart.insert([start], intoLog: identity, $0)[0].get() } == nil
    }

    /// Waits until a saga has ended or is stuck, whichever process runs it.
    ///
    /// - Throws: ``SagaError`` with `unknownSaga`, or with `storeUnavailable` after an outage of 30 s;
    ///   `CancellationError`, also at a graceful shutdown. The saga continues in either case.
    public func result(of id: SagaID) async throws -> SagaResult {
        try await runtime.waitUnlessShutDown(withGraceOf: nil) { try await resultWatcher.result(of: id) }
    }

    /// Waits for a limited time until a saga has ended or is stuck.
    ///
    /// - Returns: The result, or nil if the saga is still in progress after the timeout, or at the graceful shutdown of
    ///   the caller's service; it is not cancelled.
    /// - Throws: The errors of ``result(of:)``.
    public func result(of id: SagaID, timeout: Duration) async throws -> SagaResult? {
        struct TimedOut: Error {}
        do {
            return try await runtime.withTimeLimit(timeout, throwing: TimedOut()) { try await self.result(of: id) }
        } catch let error where error is TimedOut || error is CancellationError && !Task.isCancelled {
            // A short timeout can end before the first read.
            return try? await runtime.withTimeLimit(.seconds(1)) { try await self.status(of: id).result }
        }
    }

    /// Deletes the sagas that ended more than `age` ago, and refuses to start IDs older than that from then on.
    ///
    /// Coordinators call this hourly; see ``SagaCoordinator/Configuration/sagaLife``.
    ///
    /// - Returns: The number of sagas deleted.
    /// - Throws: ``SagaError``, with `invalidArgument` unless `age` is positive.
    @discardableResult
    public func purge(olderThan age: Duration) async throws -> Int {
        let epoch = try await runtime.purgeEpoch(age: age, storeTime: database.readSagas { try $0.time() })
        try await database.writeSagas {
            try $0.run("UPDATE saga_log SET refuse_before_ms = \(epoch) WHERE refuse_before_ms < \(epoch)")
        }
        return try await inBatches { limit in
            try await database.writeSagas { transaction in
                let dialect = transaction.dialect
                let ids: [String] = try transaction.rows(
                    """
                    DELETE FROM sagas WHERE id IN (
                        SELECT id FROM sagas WHERE id < \(SagaID.first(at: epoch)) AND closed_ms < \(epoch)
                        LIMIT \(limit) \(sql: dialect.forUpdateSkippingLocked)
                    ) RETURNING id
                    """
                ).map { try $0.get("id") }
                try transaction.run("DELETE FROM saga_events WHERE \(sql: dialect.isOne("saga", of: ids))")
                return ids.count
            }
        }
    }
}
