// SPDX-License-Identifier: Apache-2.0

import FencedStorage
package import Logging
import Redlock

/// Drives the sagas of one shard under one token.
///
/// Each write logs the results of one round of calls, and announces the next round. An announcement needs the current
/// token, but results alone do not, so that a shard can be handed over while its calls are in flight.
package struct SagaDriver: Sendable {
    private typealias Results = [(call: PlannedCall, result: CallResult)]

    private let log: SagaLog
    private let definition: AnySagaDefinition
    let shard: String
    private let token: FencingToken
    private let author: String
    private let coordinator: String
    private let maximumRoundDuration: Duration
    private let logger: Logger
    private let outage: OutageLog?
    private let isStopping: AtomicFlag?

    /// - Parameters:
    ///   - token: The token with which the coordinator was admitted to the shard.
    ///   - author: The name of the coordinator in timelines.
    ///   - coordinator: The identifier of the coordinator in the log; `author` by default.
    ///   - maximumRoundDuration: The maximum duration of a round of calls, including the wait for their locks; a
    ///     step's own timeout adds to it.
    ///   - isStopping: Set once the calls have been told to stop.
    package init(
        _ log: SagaLog,
        _ definition: AnySagaDefinition,
        shard: String,
        token: FencingToken,
        author: String,
        coordinator: String? = nil,
        maximumRoundDuration: Duration = .zero,
        logger: Logger,
        outage: OutageLog? = nil,
        isStopping: AtomicFlag? = nil
    ) {
        self.log = log
        self.definition = definition
        self.shard = shard
        self.token = token
        self.author = author
        self.coordinator = coordinator ?? author
        self.maximumRoundDuration = maximumRoundDuration
        self.logger = logger
        self.outage = outage
        self.isStopping = isStopping
    }

    /// Drives a saga until it has ended, is stuck or has to wait.
    ///
    /// - Parameters:
    ///   - time: The time at which the saga was read, by the log's clock.
    ///   - shouldContinue: Checked before each round of calls.
    ///   - call: Makes the calls of one round, and returns their results in the same order.
    /// - Returns: Whether the saga may have more work.
    /// - Throws: ``SagaError``, with `staleCoordinator` if the shard has a newer holder; any error from `call`.
    @discardableResult
    package func drive(
        _ record: SagaRecord,
        readAt time: UnixTime,
        while shouldContinue: () -> Bool,
        calling call: ([PreparedCall]) async throws -> [CallResult]
    ) async throws -> Bool {
        var record: SagaRecord = record
        var results: Results = []
        let runtime = log.runtime
        let began = log.runtime.now()
        var now: UnixTime { time + (runtime.now() - began) }
        while true {
            let calls: [PlannedCall]?
            do {
                calls = try await advance(
                    &record,
                    with: results,
                    at: now,
                    isHandOver: !shouldContinue(),
                    shouldContinue
                )
            } catch let error as SagaError where error.code == .staleCoordinator {
                _ = try await advance(&record, with: results, at: now, isHandOver: true, shouldContinue)
                throw error
            }
            guard let calls, !calls.isEmpty else { return calls == nil || record.saga.dueTime != nil }
            results = zip(calls, try await call(calls.map { prepare($0, of: record, at: now) })).map { ($0, $1) }
        }
    }

    /// Logs results and announces the next calls, retrying if a signal or cancellation has changed the saga meanwhile.
    ///
    /// - Returns: The calls to make, or nil if the saga must be read again.
    private func advance(
        _ record: inout SagaRecord,
        with results: Results,
        at now: UnixTime,
        isHandOver: Bool,
        _ shouldContinue: () -> Bool
    )
        async throws -> [PlannedCall]?
    {
        let planned: Saga = record.saga
        while true {
            var next: SagaRecord = record
            if !results.isEmpty {
                next.saga.receive(
                    results,
                    at: now,
                    retrying: definition.retryPolicy,
                    stepPolicies: definition.stepPolicies,
                    random: log.runtime.randomFraction(),
                    isStopping: isStopping?.isSet == true
                )
            } else if record.caller != nil, record.saga.hasOpenJobAttempt {
                next.saga.recordLostJobAttempt(
                    Saga.RetryContext(policy: definition.retryPolicy, now: now, jitter: log.runtime.randomFraction())
                )
            }
            let calls: [PlannedCall] =
                isHandOver
                ? []
                : next.saga.nextCalls(at: now) { [input = next.input] in
                    try definition.waitTime(of: [$0], input: input, at: now)
                }
            let ownTimeout: Duration = calls.compactMap { definition.timeouts[$0.step] }.max() ?? .zero
            next.caller = calls.isEmpty ? nil : (coordinator, now + maximumRoundDuration + ownTimeout)
            let hasChanges: Bool =
                !calls.isEmpty || !next.saga.unloggedEvents.isEmpty || next.saga.dueTime != next.storedStatus.due
            guard !results.isEmpty || hasChanges && !isHandOver else { return [] }
            if try await commit(next, isHandOver: isHandOver, hasResults: !results.isEmpty, shouldContinue) {
                log.resultWatcher.notifyIfEnded(next.saga)
                SagaMetrics.recordTransition(next.saga, after: next.storedStatus.state)
                logger.logEvents(of: next.saga)
                record = next
                record.markWritten()
                return calls
            }
            // If a successor has driven the saga meanwhile, it has replaced or cleared `caller`.
            guard !results.isEmpty, let current = try await log.record(of: planned.id, definition.plan),
                current.caller?.coordinator == coordinator,
                current.saga.awaitsResults(of: results.map(\.call), plannedFrom: planned)
            else { return nil }
            record = current
        }
    }

    private func prepare(_ planned: PlannedCall, of record: SagaRecord, at now: UnixTime) -> PreparedCall {
        // Marks expire at the call's deadline, so it must include the remaining waits. A decoding error is ignored
        // here, because it also fails the call itself.
        let ahead: some Sequence<String> = definition.plan.stages[record.saga.progress.stage...].lazy.flatMap(\.steps)
        let waits: Duration = (try? definition.waitTime(of: ahead, input: record.input, at: now)) ?? .zero
        let call = SagaCall(
            saga: record.saga.id,
            step: planned.step,
            operation: planned.operation,
            shard: log.lockName(of: shard),
            fencingToken: token,
            deadline: (planned.marks?.deadline ?? record.saga.deadline + waits).date
        )
        return PreparedCall(planned: planned, call: call, definition: definition, record: record)
    }

    /// Submits a write, and retries it while the log is unavailable.
    ///
    /// A write with results is retried for longer after the driver is stopped, because a lost result leaves its step in
    /// doubt.
    private func commit(_ record: SagaRecord, isHandOver: Bool, hasResults: Bool, _ shouldContinue: () -> Bool)
        async throws
        -> Bool
    {
        let id = Int64(log.runtime.randomBits() >> 1)
        let write = SagaWrite(
            record: record,
            author: author,
            token: token,
            isHandOver: isHandOver,
            definition: definition,
            id: id
        )
        let graceEnd: ContinuousClock.Instant =
            log.runtime.now() + .milliseconds(600) + (hasResults ? maximumRoundDuration : .zero)
        return try await SagaError.translating {
            try await Retry(log.runtime).run(
                if: { error in
                    outage?.failed(error)
                    return log.runtime.now() < graceEnd || shouldContinue()
                },
                { try await log.writeBatcher.submit(write) }
            )
        }
    }
}

extension Logger {
    /// Emits a log message for each event that was just written to the saga log.
    func logEvents(of saga: Saga) {
        for event in saga.unloggedEvents {
            var metadata: Metadata {
                let values = [
                    "saga": "\(saga.id)", "definition": "\(saga.plan.version)", "step": event.step,
                    "reason": event.detail,
                ]
                return values.compactMapValues { $0.map { .string($0) } }
            }
            switch event.kind {
            case .marksFailed:
                error("the marks of a saga could not be held or released: see redlock saga show", metadata: metadata)
            case .stuck: error("a step of a saga is stuck: see redlock saga show", metadata: metadata)
            case .aborted: info("a saga was aborted, and is being compensated", metadata: metadata)
            case .failed: notice("a call of a saga has failed", metadata: metadata)
            default: debug("an event of a saga: \(event.kind)", metadata: metadata)
            }
        }
    }
}
