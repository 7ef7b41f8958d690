// SPDX-License-Identifier: Apache-2.0

public import FencedStorage

/// The values passed to the code of a job.
public struct JobContext<Payload: Sendable>: Sendable {
    /// The value that was enqueued.
    public let payload: Payload
    /// The ID of the job, which is the same in every attempt; use it as an idempotency key for other services.
    ///
    /// Its time is the job's date, so that no purge takes a job that has waited for long as an old one.
    public let id: SagaID
}

/// A kind of background work, which is enqueued with a key and a payload, for now or for a date.
///
/// ```swift
/// let reminder = try DelayedJob("reminder") { (job: JobContext<Invoice>) in try await mail(job.payload) }
/// let worker = try await SagaCoordinator(log, redlock: redlock, definitions: [reminder])
/// try await log.enqueue(reminder, key: "invoice-42", invoice, at: dueDate)
/// ```
///
/// Each job is a saga of a timer and one step, so a ``SagaCoordinator`` runs it, and `redlock saga` shows it. At most 16
/// processes share the jobs of one name. Stored payloads must stay decodable: give an incompatible type a new name.
public struct DelayedJob<Payload: Codable & Equatable & Sendable, Output: Sendable>: SagaDefining {
    let definition: SagaDefinition<Payload>
    let timeout: Duration
    let decodeOutput: @Sendable (SagaAnswer) throws -> Output

    /// The definition without the types of its payload and output.
    public var erased: AnySagaDefinition { definition.erased }

    private init(
        _ name: String,
        _ retryPolicy: SagaRetryPolicy,
        _ timeout: Duration,
        _ action: SagaAction<Payload>,
        decodeOutput: @escaping @Sendable (SagaAnswer) throws -> Output
    ) throws(SagaError) {
        definition = try SagaDefinition(
            name,
            version: 1,
            shards: 16,
            retryPolicy: retryPolicy,
            stages: [.sleep(JobStep.timer, for: .zero), .pivot(JobStep.work, action).timeout(timeout)]
        ).markedAsJob()
        self.timeout = timeout
        self.decodeOutput = decodeOutput
    }
}

extension DelayedJob where Output: Codable {
    /// Creates a job whose result is stored.
    ///
    /// - Parameters:
    ///   - name: 1 to 100 ASCII letters, digits, `-`, `_` or `.`, which no saga of the log has.
    ///   - retryPolicy: The backoff, and the number of attempts after which the job has failed.
    ///   - timeout: The time after which an attempt is cancelled, from 1 ms to a day; an hour by default.
    ///   - body: The work. It runs again if its process stops before the result is stored, so it must be idempotent;
    ///     a crash uses an attempt, and a shutdown does not.
    ///     A permanent `RetryableError` fails the job, and ``SagaFailure/abort(reason:)`` ends it as refused.
    /// - Throws: ``SagaError`` with `invalidArgument`.
    public init(
        _ name: String,
        retryPolicy: SagaRetryPolicy = SagaRetryPolicy(),
        timeout: Duration = .seconds(3_600),
        _ body: @escaping @Sendable (JobContext<Payload>) async throws -> Output
    ) throws(SagaError) {
        try self.init(name, retryPolicy, timeout, .call(name) { try await body(JobContext($0)) }) { try $0.value() }
    }

    /// Creates a job whose result is stored, and whose transaction commits exactly once behind a barrier.
    public init(
        _ name: String,
        in barrier: SagaBarrier,
        retryPolicy: SagaRetryPolicy = SagaRetryPolicy(),
        timeout: Duration = .seconds(3_600),
        _ body: @escaping @Sendable (JobContext<Payload>, any SQLTransaction) throws -> Output
    ) throws(SagaError) {
        let action: SagaAction<Payload> = .settledTransaction(in: barrier) { try SagaAnswer(body(JobContext($0), $1)) }
        try self.init(name, retryPolicy, timeout, action) { try $0.value() }
    }
}

extension DelayedJob where Output == Void {
    /// Creates a job without a result; the parameters are those of a job with one.
    public init(
        _ name: String,
        retryPolicy: SagaRetryPolicy = SagaRetryPolicy(),
        timeout: Duration = .seconds(3_600),
        _ body: @escaping @Sendable (JobContext<Payload>) async throws -> Void
    ) throws(SagaError) {
        try self.init(name, retryPolicy, timeout, .call(name) { try await body(JobContext($0)) }) { _ in }
    }

    /// Creates a job without a result, whose transaction commits exactly once behind a barrier.
    public init(
        _ name: String,
        in barrier: SagaBarrier,
        retryPolicy: SagaRetryPolicy = SagaRetryPolicy(),
        timeout: Duration = .seconds(3_600),
        _ body: @escaping @Sendable (JobContext<Payload>, any SQLTransaction) throws -> Void
    ) throws(SagaError) {
        let action: SagaAction<Payload> = .settledTransaction(in: barrier) {
            try body(JobContext($0), $1)
            return .empty
        }
        try self.init(name, retryPolicy, timeout, action) { _ in }
    }
}

extension JobContext {
    fileprivate init(_ saga: SagaContext<Payload>) { self.init(payload: saga.input, id: saga.id) }
}
