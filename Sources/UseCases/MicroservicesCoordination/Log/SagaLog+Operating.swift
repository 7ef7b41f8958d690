// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

// MARK: Queries

extension SagaLog {
    /// Returns the current status of a saga.
    ///
    /// - Throws: ``SagaError``, with `unknownSaga`.
    public func status(of id: SagaID) async throws -> SagaStatus {
        try await database.readSagas { try Self.status(of: id, in: $0) }
    }

    /// Lists stuck sagas and then other open sagas, each oldest first, followed by ended sagas, newest first.
    ///
    /// - Parameters:
    ///   - states: The states to include; all by default.
    ///   - limit: The maximum number of sagas, 0 or more; 100 by default.
    /// - Throws: ``SagaError``.
    public func sagas(
        in states: Set<SagaState> = Set(SagaState.allCases),
        limit: Int = 100
    ) async throws -> [SagaStatus] {
        try await SagaError.translating { try StorageError.requireValid(limit: limit) }
        return try await database.readSagas { transaction in
            let isWanted = try transaction.dialect.isOne("state", of: states.map(\.rawValue))
            let open = try Self.statuses(
                "closed_ms IS NULL AND \(sql: isWanted) ORDER BY state <> 'stuck', id LIMIT \(limit)",
                in: transaction
            )
            guard states.contains(where: \.isFinal) else { return open }
            let ended = try Self.statuses(
                "closed_ms IS NOT NULL AND \(sql: isWanted) ORDER BY id DESC LIMIT \(limit - open.count)",
                in: transaction
            )
            // A saga may have ended between the two queries.
            let endedIDs = Set(ended.map(\.id))
            return open.filter { !endedIDs.contains($0.id) } + ended
        }
    }

    /// Returns the logged events of a saga, in order.
    ///
    /// A call is logged with its result. If its coordinator died first, only the successor's `duplicate` shows it.
    ///
    /// - Throws: ``SagaError``, with `unknownSaga`.
    public func timeline(of id: SagaID) async throws -> [SagaTimelineEntry] {
        try await database.readSagas { transaction in
            guard try transaction.row("SELECT id FROM sagas WHERE id = \(id)") != nil else {
                throw SagaError.unknownSaga(id)
            }
            return try transaction.rows("SELECT * FROM saga_events WHERE saga = \(id) ORDER BY number").map(
                SagaTimelineEntry.init
            )
        }
    }

    /// Returns the input of a saga as JSON.
    ///
    /// - Throws: ``SagaError``, with `unknownSaga`.
    public func input(of id: SagaID) async throws -> String {
        try await database.readSagas { transaction in
            guard let row = try transaction.row("SELECT input FROM sagas WHERE id = \(id)") else {
                throw SagaError.unknownSaga(id)
            }
            return try row.get("input")
        }
    }

    private static func status(of id: SagaID, in transaction: any SQLTransaction) throws -> SagaStatus {
        guard let status = try statuses("id = \(id)", in: transaction).first else { throw SagaError.unknownSaga(id) }
        return status
    }

    private static func statuses(_ selection: SQL, in transaction: any SQLTransaction) throws -> [SagaStatus] {
        let now = try transaction.time()
        return try transaction.rows(
            """
            SELECT \(sql: Saga.columns), business_key, plan, \(sql: hasCoordinator(at: now)) AS has_coordinator
            FROM sagas JOIN saga_definitions USING (version) WHERE \(sql: selection)
            """
        ).map { row in
            try SagaStatus(
                Saga(row, plan: SagaPlan(row)),
                storedKey: row.get("business_key"),
                ended: row.get("closed_ms"),
                now: now,
                hasCoordinator: row.get("has_coordinator")
            )
        }
    }
}

// MARK: Operator actions

extension SagaLog {
    /// Retries stuck steps with a fresh set of attempts, after you have fixed the cause.
    ///
    /// - Parameters:
    ///   - id: The ID of the saga.
    ///   - step: The step, or nil for all stuck steps. An unanswered pivot with `askOperator` must be named.
    ///   - person: The operator's name for the timeline; it must not be blank.
    ///   - note: The reason, for the timeline.
    /// - Returns: The updated status.
    /// - Throws: ``SagaError``, with `notStuck`, `unrepeatable` or `unknownSaga`.
    @discardableResult
    public func retry(
        _ id: SagaID,
        step: String? = nil,
        by person: String,
        note: String? = nil
    ) async throws -> SagaStatus {
        try await intervene(in: id, by: person) { saga, _ in try saga.retry(step, note: note) }
    }

    /// Records an operator's decision on the outcome of a stuck step, or of a job's attempt that has none stored.
    ///
    /// The decision is not verified with the participant, so make sure that no call is in flight. Prefer
    /// ``retry(_:step:by:note:)``, which is safe behind a barrier.
    ///
    /// - Parameters:
    ///   - id: The ID of the saga.
    ///   - step: The name of the stuck step.
    ///   - resolution: Whether the step's effect exists.
    ///   - person: The operator's name for the timeline; it must not be blank.
    ///   - note: The evidence, for the timeline; it must not be blank.
    /// - Returns: The updated status.
    /// - Throws: ``SagaError``, with `notStuck` or `unknownSaga`; with `invalidArgument` for `done` during compensation
    ///   or `undone` after the pivot.
    @discardableResult
    public func resolve(
        _ id: SagaID,
        step: String,
        as resolution: StepResolution,
        by person: String,
        note: String
    ) async throws -> SagaStatus {
        try await resolve(id, step: step, as: resolution, hasMarks: false, by: person, note: note)
    }

    /// Resolves a stuck step that may have set marks, like ``resolve(_:step:as:by:note:)``.
    ///
    /// With `hasMarks`, the coordinator holds and releases them by sending inquiries to the action, which must be
    /// behind a barrier or it would run again. Without it, marks already held are still released, but others expire
    /// after the deadline, all waits and five minutes. Resolving a stuck hold or release as `done` skips it.
    @discardableResult
    public func resolve(
        _ id: SagaID,
        step: String,
        as resolution: StepResolution,
        hasMarks: Bool,
        by person: String,
        note: String
    ) async throws -> SagaStatus {
        guard !note.allSatisfy(\.isWhitespace) else {
            throw SagaError(.invalidArgument, "a resolution needs a note that says why")
        }
        return try await intervene(in: id, by: person) { saga, now in
            try saga.resolve(step, as: resolution, hasMarks: hasMarks, note: note, at: now)
        }
    }

    func intervene(
        in id: SagaID,
        by person: String,
        _ change: @escaping @Sendable (inout Saga, UnixTime) throws -> Void
    ) async throws -> SagaStatus {
        guard !person.allSatisfy(\.isWhitespace) else {
            throw SagaError(.invalidArgument, "a decision needs the name of the operator")
        }
        return try await database.writeSagas { transaction in
            guard
                let row = try transaction.row(
                    "SELECT * FROM sagas WHERE id = \(id) \(sql: transaction.dialect.forUpdate)"
                )
            else {
                throw SagaError.unknownSaga(id)
            }
            var record = try SagaRecord(row, plan: Self.plan(of: row.get("version"), in: transaction))
            try change(&record.saga, transaction.time())
            if !record.saga.unloggedEvents.isEmpty {
                try Self.writeLocked([record], by: person.forTimeline, in: transaction)
            }
            return try Self.status(of: id, in: transaction)
        }
    }

    /// Writes sagas whose rows the transaction has locked since it read them, and wakes their coordinators.
    static func writeLocked(_ records: [SagaRecord], by author: String, in transaction: any SQLTransaction) throws {
        for isWritten in try SagaWrite.apply(records.map { SagaWrite(record: $0, author: author) }, in: transaction) {
            guard try isWritten.get() else {
                throw StorageError(.conflict, "a saga has changed while its row was locked")
            }
        }
        try transaction.announceChange(of: SagaLogSchema.workTopic)
    }
}
