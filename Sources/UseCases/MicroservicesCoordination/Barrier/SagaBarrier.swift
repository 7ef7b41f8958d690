// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import Logging
import Redlock

/// A guard in a participant's database that makes saga steps idempotent, whatever the order of their calls.
///
/// ```swift
/// try await barrier.run(call) { transaction in
///     try transaction.run("UPDATE accounts SET cents = cents - \(price) WHERE name = \(buyer)")
/// }
/// ```
///
/// | Call | Outcome |
/// | --- | --- |
/// | the first | `performed` |
/// | a repeat | `duplicate` with the first result, or the first refusal |
/// | a compensation of an action that had no effect | `emptyCompensation` |
/// | an action after its compensation | the error `blockedByCompensation` |
/// | from a coordinator whose successor has already called | the error `staleCoordinator` |
/// | of a saga that predates the last purge | the error `tooOld` |
///
/// The code runs only in the first case. A participant needs no lock servers, and no access to the log.
public struct SagaBarrier: Sendable {
    /// The database of the participant.
    public let database: any SQLDatabase
    /// The participant's name in statistics and traces.
    public let name: String
    let logger: Logger?
    package var runtime = Runtime.system
    /// A hook that runs in the transaction of each effect, so that tests can count the committed effects.
    package var onEffect: (@Sendable (SagaCall, any SQLTransaction) throws -> Void)?

    /// Creates a barrier, and its `saga_` tables if they do not exist.
    ///
    /// - Parameters:
    ///   - database: The database that the steps change.
    ///   - name: The participant's name, used when a coordinator runs `.transaction` steps in it directly.
    ///   - logger: Receives an error when an external step may have left an effect behind.
    /// - Throws: ``SagaError``, with `newerSchema` if a newer version of this package created the tables.
    public init(_ database: any SQLDatabase, name: String = "database", logger: Logger? = nil) async throws {
        self.database = database
        self.name = name
        self.logger = logger
        try await SagaError.translating { try await database.migrate(Self.schema) }
    }

    /// Runs an action and records it in one transaction, unless the call is a duplicate or arrives too late.
    ///
    /// - Parameters:
    ///   - call: The call from the coordinator.
    ///   - body: The action, which returns the step's result and is rolled back if it throws. Violating an immediate
    ///     constraint counts as a refusal. For effects outside the transaction, use `runExternal`.
    /// - Returns: The outcome to return to the coordinator.
    /// - Throws: ``SagaError``, with `invalidArgument` if the call is a compensation, or the error of `body`. Up to the
    ///   pivot, ``SagaFailure/abort(reason:)`` is stored and thrown for each repeat.
    public func run<Answer: Encodable & SendableMetatype>(
        _ call: SagaCall,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Answer
    ) async throws -> BarrierOutcome {
        try call.require(isCompensation: false)
        return try await execute(call, body)
    }

    /// Runs an action that returns no value.
    public func run(
        _ call: SagaCall,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Void
    ) async throws -> BarrierOutcome {
        try call.require(isCompensation: false)
        return try await execute(call, body)
    }

    /// Runs a compensation in one transaction, if its action took effect and has not been compensated.
    ///
    /// - Returns: The outcome to return to the coordinator.
    /// - Throws: ``SagaError``, with `invalidArgument` if the call is not a compensation, or the error of `body`.
    public func compensate(
        _ call: SagaCall,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Void
    ) async throws -> BarrierOutcome {
        try call.require(isCompensation: true)
        return try await execute(call, body)
    }

    /// Runs a body behind the barrier; the caller must ensure that the body matches the call's operation.
    package func execute<Answer: Encodable & SendableMetatype>(
        _ call: SagaCall,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Answer
    ) async throws -> BarrierOutcome {
        do {
            return try await withLockedRow(call) { row in
                if let verdict = try row.begin() { return verdict }
                let answer: SagaAnswer
                let hasMarks: AtomicFlag = AtomicFlag()
                do { answer = try SagaMark.wasSet.withValue(hasMarks) { try SagaAnswer(body(row.transaction)) } } catch
                {
                    throw SagaFailure(violatedConstraint: error) ?? error
                }
                try onEffect?(call, row.transaction)
                return .success(try row.complete(with: answer, hasMarks: hasMarks.isSet))
            }
        } catch SagaFailure.abort(let reason) where call.operation == .action {
            return try await storeRefusal(of: call, reason.forTimeline)
        }
    }

    package func execute(
        _ call: SagaCall,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Void
    ) async throws -> BarrierOutcome {
        try await execute(call) { transaction -> SagaAnswer in
            try body(transaction)
            return .empty
        }
    }

    /// Stores a refusal, so that repeats of the call are refused too.
    ///
    /// Otherwise a late copy of a refused pivot could succeed, and no compensation would undo it.
    ///
    /// - Returns: The outcome of another copy of the call, if one has succeeded since this attempt was rolled back.
    private func storeRefusal(of call: SagaCall, _ reason: String) async throws -> BarrierOutcome {
        try await withLockedRow(call) { try $0.refuse(because: reason) }
    }

    /// Runs a transaction on the row of a call.
    ///
    /// A failure that the body returns is thrown after the commit.
    func withLockedRow<Value: Sendable>(
        _ call: SagaCall,
        _ body: @escaping @Sendable (BarrierRow) throws -> Result<Value, any Error>
    ) async throws -> Value {
        try call.validate()
        SagaCall.barrierUsedFlag.get()?.set()
        let verdict: Result<Value, any Error> = try await database.writeSagas {
            try body(BarrierRow(call: call, transaction: $0))
        }
        return try verdict.flaggingRefusal().get()
    }

    /// Deletes the records and marks of old sagas, and rejects their later calls with `tooOld`.
    ///
    /// Call it daily from any process of the participant. New calls wait briefly for those in flight to end.
    ///
    /// - Parameter age: A positive age, longer than any saga takes from the creation of its ID to its end, including
    ///   time spent waiting or stuck. An older open saga must be resolved manually.
    /// - Returns: The number of step records deleted.
    /// - Throws: ``SagaError``.
    @discardableResult
    public func purge(olderThan age: Duration) async throws -> Int {
        let epoch = try await runtime.purgeEpoch(age: age, storeTime: database.readSagas { try $0.time() })
        try await refuseSagas(before: epoch)
        let first = SagaID.first(at: epoch)
        try await database.writeSagas { try $0.run("DELETE FROM saga_marks WHERE saga < \(first)") }
        return try await inBatches { limit in
            try await database.writeSagas { transaction in
                try transaction.run(
                    """
                    DELETE FROM saga_barrier
                    WHERE (saga, step) IN (SELECT saga, step FROM saga_barrier WHERE saga < \(first) LIMIT \(limit))
                    """
                )
            }
        }
    }

    private func refuseSagas(before epoch: UnixTime) async throws {
        try await database.writeSagas { transaction in
            // Shared row locks can starve a waiting writer indefinitely, whereas table locks are granted in order.
            if transaction.dialect == .postgreSQL {
                try transaction.run("LOCK TABLE saga_barrier_shards IN EXCLUSIVE MODE")
            }
            for table in ["saga_barrier_epoch", "saga_barrier_shards"] {
                try transaction.run(
                    "UPDATE \(identifier: table) SET refuse_before_ms = \(epoch) WHERE refuse_before_ms < \(epoch)"
                )
            }
        }
    }
}

extension SagaBarrier {
    /// Returns the shards whose coordinators have called this participant.
    package func shards() async throws -> [String] {
        try await database.readSagas {
            try $0.rows("SELECT shard FROM saga_barrier_shards").map { try $0.get("shard") }
        }
    }

    package static let schema = Schema(
        "saga_barrier",
        BarrierRow.migrations + [.primaryKey("refuse_before_ms", of: "saga_barrier_epoch")],
        privileges: ["saga_barrier_epoch": ["UPDATE"], "saga_barrier_shards": ["INSERT", "UPDATE"]]
    )
}
