// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import Logging
import Redlock

/// Gives each step of a saga one effect in the database of a participant, however often and in whatever order it is called.
///
/// ```swift
/// try await barrier.run(call) { transaction in
///     try transaction.run("UPDATE accounts SET cents = cents - \(price) WHERE name = \(buyer)")
/// }
/// ```
///
/// | The call is | It gets |
/// | --- | --- |
/// | the first | `performed` |
/// | a repeat | `duplicate` with the first answer, or the first refusal |
/// | a compensation of an action that had no effect | `emptyCompensation` |
/// | an action after its compensation | the error `blockedByCompensation` |
/// | from a coordinator whose successor has been here | the error `staleCoordinator` |
/// | of a saga from before the last purge | the error `tooOld` |
///
/// The code runs only in the first case. A participant needs no lock servers, and no access to the log.
public struct SagaBarrier: Sendable {
    /// The database of the participant.
    public let database: any SQLDatabase
    /// What the participant is called in statistics and traces.
    public let name: String
    let logger: Logger?
    package var runtime = Runtime.system
    /// Runs in the transaction of each effect, so that a test can count the effects that stay.
    package var witness: (@Sendable (SagaCall, any SQLTransaction) throws -> Void)?

    /// The barrier of a database; its tables are made if they are not there, and their names begin with `saga_`.
    ///
    /// - Parameters:
    ///   - database: where the effects are.
    ///   - name: what the participant is called, if a coordinator runs transactions in it itself.
    ///   - logger: is told when an external step may have left an effect behind.
    /// - Throws: ``SagaError``, with `newerSchema` if a newer version of this package has made the tables.
    public init(_ database: any SQLDatabase, name: String = "database", logger: Logger? = nil) async throws {
        (self.database, self.name, self.logger) = (database, name, logger)
        try await SagaError.translating { try await database.migrate(Self.schema) }
    }

    /// Carries out an action in one transaction with the row of its step, unless it is a repeat or comes too late.
    ///
    /// - Parameters:
    ///   - call: what the coordinator has sent.
    ///   - body: the action; what it returns is the answer. It must change nothing outside of the transaction: for that, there is
    ///     `runExternal`. If it throws, nothing of it stays.
    /// - Returns: what to send back to the coordinator.
    /// - Throws: ``SagaError``, with `invalidArgument` if the call is a compensation; what the body throws. Up to the pivot,
    ///   ``SagaFailure/abort(reason:)`` is kept, and thrown for each repeat.
    public func run<Answer: Encodable & SendableMetatype>(
        _ call: SagaCall,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Answer
    ) async throws -> BarrierOutcome {
        try call.require(isCompensation: false)
        return try await carryOut(call, body)
    }

    /// Carries out an action that has no answer.
    public func run(
        _ call: SagaCall,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Void
    ) async throws -> BarrierOutcome {
        try call.require(isCompensation: false)
        return try await carryOut(call, body)
    }

    /// Carries out a compensation in one transaction, if its action has had an effect that is not undone yet.
    ///
    /// - Returns: what to send back to the coordinator.
    /// - Throws: ``SagaError``, with `invalidArgument` if the call is no compensation; what the body throws.
    public func compensate(
        _ call: SagaCall,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Void
    ) async throws -> BarrierOutcome {
        try call.require(isCompensation: true)
        return try await carryOut(call, body)
    }

    /// For a body that is known to fit the operation of the call.
    package func carryOut<Answer: Encodable & SendableMetatype>(
        _ call: SagaCall,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Answer
    ) async throws -> BarrierOutcome {
        do {
            return try await decide(call) { row in
                if let verdict = try row.begin() { return verdict }
                let answer: SagaAnswer
                let hasMarks: AtomicFlag = AtomicFlag()
                do { answer = try SagaMark.wasSet.withValue(hasMarks) { try SagaAnswer(body(row.transaction)) } } catch
                {
                    throw SagaFailure(violatedConstraint: error) ?? error
                }
                try witness?(call, row.transaction)
                return .success(try row.complete(with: answer, hasMarks: hasMarks.isSet))
            }
        } catch SagaFailure.abort(let reason) where call.operation == .action {
            return try await keepRefusal(of: call, reason.forTimeline)
        }
    }

    package func carryOut(
        _ call: SagaCall,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Void
    ) async throws -> BarrierOutcome {
        try await carryOut(call) { transaction -> SagaAnswer in
            try body(transaction)
            return .empty
        }
    }

    /// A refusal is an answer too.
    ///
    /// Else a late copy of a refused pivot could succeed, and no compensation would undo it.
    ///
    /// - Returns: the answer of a copy that has succeeded since the refusal was rolled back.
    private func keepRefusal(of call: SagaCall, _ reason: String) async throws -> BarrierOutcome {
        try await decide(call) { try $0.refuse(because: reason) }
    }

    /// Runs a transaction on the row of a call.
    ///
    /// A failure that the body returns is thrown after the commit.
    func decide<Value: Sendable>(
        _ call: SagaCall,
        _ body: @escaping @Sendable (BarrierRow) throws -> Result<Value, any Error>
    ) async throws -> Value {
        try call.validate()
        SagaCall.barrierUse.get()?.set()
        let verdict: Result<Value, any Error> = try await database.writeSagas {
            try body(BarrierRow(call: call, transaction: $0))
        }
        return try verdict.notingRefusal().get()
    }

    /// Forgets the sagas whose IDs are older than a time, and refuses their calls with `tooOld` from then on.
    ///
    /// Call it once a day, from any process of the participant. New calls wait for a moment, until those under way have ended.
    ///
    /// - Parameter age: longer than from the making of any ID to the end of its saga, stuck sagas included. An older saga has
    ///   to be resolved by hand.
    /// - Returns: how many steps were forgotten.
    /// - Throws: ``SagaError``.
    @discardableResult
    public func purge(olderThan age: Duration) async throws -> Int {
        let epoch = try await runtime.purgeEpoch(age: age, storeTime: database.readSagas { try $0.time() })
        try await refuseSagas(before: epoch)
        let first = SagaID.first(at: epoch)
        try await database.writeSagas { try $0.run("DELETE FROM saga_marks WHERE saga < \(first)") }
        return try await inPortions { limit in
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
            // Calls that share a row overtake a writer that waits for it, without end. For a table, all stand in line.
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
    package static let schema = Schema(
        "saga_barrier",
        BarrierRow.migrations + [.primaryKey("refuse_before_ms", of: "saga_barrier_epoch")],
        privileges: ["saga_barrier_epoch": ["UPDATE"], "saga_barrier_shards": ["INSERT", "UPDATE"]]
    )
}
