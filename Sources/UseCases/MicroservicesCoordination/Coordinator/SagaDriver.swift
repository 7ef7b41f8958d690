// SPDX-License-Identifier: Apache-2.0

import FencedStorage
package import Logging
package import Redlock

/// Drives the sagas of one shard under one token: it asks the ``Saga`` what to do, logs, calls, and logs again.
package struct SagaDriver: Sendable {
    private struct SagaChanged: Error {}

    private let log: SagaLog
    private let definition: AnySagaDefinition
    let shard: String
    private let token: FencingToken
    private let author: String
    private let logger: Logger

    /// - Parameter token: that with which the coordinator was admitted to the shard.
    package init(
        _ log: SagaLog,
        _ definition: AnySagaDefinition,
        shard: String,
        token: FencingToken,
        author: String,
        logger: Logger
    ) {
        (self.log, self.definition, self.shard) = (log, definition, shard)
        (self.token, self.author, self.logger) = (token, author, logger)
    }

    /// Drives a saga until it has ended, is stuck or has to wait.
    ///
    /// - Parameters:
    ///   - time: the clock of the log when the saga was read.
    ///   - mayGoOn: asked before each round of calls.
    ///   - call: makes the calls of one round, and answers their results in the same order.
    /// - Returns: whether the saga may have more to do.
    /// - Throws: ``SagaError``, with `staleCoordinator` if the shard has a successor; what `call` throws.
    @discardableResult
    package func drive(
        _ record: SagaRecord,
        readAt time: UnixTime,
        while mayGoOn: () -> Bool,
        calling call: ([PreparedCall]) async throws -> [CallResult]
    ) async throws -> Bool {
        var record = record
        let (runtime, began) = (log.runtime, log.runtime.now())
        var now: UnixTime { time + (runtime.now() - began) }
        do {
            while mayGoOn() {
                let calls = record.saga.nextCalls(at: now) { [input = record.input] in
                    try definition.waitTime(of: [$0], input: input, at: now)
                }
                try await write(&record, while: mayGoOn)
                if calls.isEmpty { break }
                let results = try await call(calls.map { prepare($0, of: record, at: now) })
                try await write(results, of: calls, to: &record, at: now, while: mayGoOn)
            }
        } catch is SagaChanged {
            return true
        }
        return record.saga.due != nil
    }

    /// Releases the marks that an ended saga still holds, without reopening it.
    ///
    /// - Returns: false if a call needs a retry.
    func releaseMarks(of record: SagaRecord, calling call: ([PreparedCall]) async throws -> [CallResult]) async throws
        -> Bool
    {
        var record: SagaRecord = record
        var isSettled: Bool = true
        for owner in record.saga.ownersToRelease {
            let mark: MarkStep = MarkStep(.release, of: owner)
            let planned: PlannedCall = PlannedCall(step: mark.name, operation: .inquiry)
            let result: CallResult = try await call([prepare(planned, of: record, at: record.saga.deadline)])[0]
            record.saga.unloggedEvents.append(SagaEvent(planned, result))
            if !record.saga.receiveMarkResult(result, of: mark) { isSettled = false }
        }
        logger.tellEvents(of: record.saga)
        // Failures are not stored, because their number has no bound.
        record.saga.unloggedEvents.removeAll { $0.detail != nil }
        guard !record.saga.unloggedEvents.isEmpty else { return isSettled }
        return try await commit(record, while: { false }) && isSettled
    }

    /// Logs results, also if a signal or a cancellation has changed the saga during the calls.
    private func write(
        _ results: [CallResult],
        of calls: [PlannedCall],
        to record: inout SagaRecord,
        at now: UnixTime,
        while mayGoOn: () -> Bool
    ) async throws {
        let planned: Saga = record.saga
        while true {
            record.saga.receive(
                zip(calls, results).map { ($0, $1) },
                at: now,
                retrying: definition.retryPolicy,
                chance: log.runtime.chance()
            )
            do {
                return try await write(&record, while: mayGoOn)
            } catch is SagaChanged {
                guard let current = try await log.record(of: planned.id, definition.plan),
                    current.saga.awaitsResults(of: calls, plannedFrom: planned)
                else { throw SagaChanged() }
                record = current
            }
        }
    }

    private func prepare(_ planned: PlannedCall, of record: SagaRecord, at now: UnixTime) -> PreparedCall {
        // Marks expire by this deadline, and must outlast the waits ahead. An undecodable input fails the call itself.
        let ahead: some Sequence<String> = definition.plan.stages[record.saga.progress.stage...].lazy.flatMap(\.steps)
        let waits: Duration = (try? definition.waitTime(of: ahead, input: record.input, at: now)) ?? .zero
        let mark: MarkStep? = MarkStep(planned.step)
        let call = SagaCall(
            saga: record.saga.id,
            step: mark?.owner ?? planned.step,
            operation: planned.operation,
            shard: log.lockName(of: shard),
            fencingToken: token,
            deadline: (mark?.request.deadline ?? record.saga.deadline + waits).date
        )
        return PreparedCall(planned: planned, call: call, definition: definition, record: record)
    }

    /// Returns only when the log has all events of the saga for certain.
    private func write(_ record: inout SagaRecord, while mayGoOn: () -> Bool) async throws {
        guard !record.saga.unloggedEvents.isEmpty else { return }
        guard try await commit(record, while: mayGoOn) else { throw SagaChanged() }
        log.results.logged(record.saga)
        SagaMetrics.logged(record.saga)
        logger.tellEvents(of: record.saga)
        record.eventCount += record.saga.unloggedEvents.count
        record.saga.unloggedEvents = []
    }

    /// Sends a write until the log answers.
    ///
    /// An answer that is given up costs a repeated call, or the time of an operator.
    private func commit(_ record: SagaRecord, while mayGoOn: () -> Bool) async throws -> Bool {
        let id = Int64(log.runtime.randomBits() >> 1)
        let write = SagaWrite(record: record, author: author, token: token, definition: definition, id: id)
        let graceEnd: ContinuousClock.Instant = log.runtime.now() + .milliseconds(600)
        return try await SagaError.translating {
            try await Retry(log.runtime).run(
                if: { error in
                    logger.warn("a saga waits for its log", of: error, ["saga": "\(write.record.saga.id)"])
                    return log.runtime.now() < graceEnd || mayGoOn()
                },
                { try await log.writes.submit(write) }
            )
        }
    }
}

extension Logger {
    /// Tells the events that were just written to the log.
    func tellEvents(of saga: Saga) {
        for event in saga.unloggedEvents {
            var metadata: Metadata {
                let values = [
                    "saga": "\(saga.id)", "definition": "\(saga.plan.version)", "step": event.step,
                    "reason": event.detail,
                ]
                return values.compactMapValues { $0.map { .string($0) } }
            }
            switch event.kind {
            case .refused
            where event.step.flatMap(MarkStep.init) != nil && event.detail != SagaFailure.notArrivedReason,
                .failed where event.step.flatMap(MarkStep.init) != nil:
                error("the marks of a saga could not be held or released: see redlock saga show", metadata: metadata)
            case .stuck: error("a step of a saga is stuck: see redlock saga show", metadata: metadata)
            case .aborted: info("a saga was aborted, and is being compensated", metadata: metadata)
            case .failed: notice("a call of a saga has failed", metadata: metadata)
            default: debug("an event of a saga: \(event.kind)", metadata: metadata)
            }
        }
    }
}
