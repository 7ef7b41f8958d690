// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import FoundationSubset
import Redlock

extension SagaLog {
    /// Enqueues a job, unless its key is taken.
    ///
    /// A key is taken until its job is cancelled or purged, by default 30 days after its end and its date. A repeat
    /// changes nothing, not even the date; to move a job, cancel it and enqueue it again.
    ///
    /// - Parameters:
    ///   - job: The kind of job; each has its own keys.
    ///   - key: 1 to 200 bytes without control characters, such as `invoice-42`.
    ///   - payload: The job's input, at most 256 KiB as JSON, which must be equal in each repeat.
    ///   - date: The earliest start, by the clock of the database; nil for now.
    /// - Returns: The ID of the new or existing job, as `redlock saga` shows it.
    /// - Throws: ``SagaError``, with `repeatedWithOtherInput`, `tooLarge` or `invalidArgument`. After a transient error,
    ///   retry with the same key.
    @discardableResult
    public func enqueue<Payload, Output>(
        _ job: DelayedJob<Payload, Output>,
        key: String,
        _ payload: Payload,
        at date: Date? = nil
    ) async throws -> SagaID {
        let start: SagaStart = try job.start(key: key, payload, at: date)
        return try await submit(start) ?? start.id
    }

    /// Enqueues a job in your transaction on this log's database, so that it runs only if the transaction commits.
    @discardableResult
    public func enqueue<Payload, Output>(
        _ job: DelayedJob<Payload, Output>,
        key: String,
        _ payload: Payload,
        at date: Date? = nil,
        in transaction: any SQLTransaction
    ) throws -> SagaID {
        let start: SagaStart = try job.start(key: key, payload, at: date)
        return try SagaStart.insert([start], intoLog: identity, transaction)[0].get() ?? start.id
    }

    /// Enqueues a job in a transaction of your own driver, or of `PostgreSQLGuard`, on this log's database.
    @discardableResult
    public func enqueue<Payload, Output>(
        _ job: DelayedJob<Payload, Output>,
        key: String,
        _ payload: Payload,
        at date: Date? = nil,
        in transaction: some AsyncSQLTransaction
    ) async throws -> SagaID {
        let start: SagaStart = try job.start(key: key, payload, at: date)
        return try await transaction.replay { try SagaStart.insert([start], intoLog: identity, $0)[0].get() }
            ?? start.id
    }

    /// Returns the current state of a job, or nil if the log has none with this key.
    ///
    /// - Throws: ``SagaError``.
    public func state<Payload, Output>(of job: DelayedJob<Payload, Output>, key: String) async throws -> JobState<
        Output
    >? {
        guard let id = try await id(of: job.definition, key: key) else { return nil }
        return try await job.state(of: status(of: id))
    }

    /// Waits until a job has ended or failed, whichever process runs it.
    ///
    /// - Throws: The errors of ``result(of:)``, with `unknownSaga` if the log has no job with this key.
    public func result<Payload, Output>(of job: DelayedJob<Payload, Output>, key: String) async throws -> JobState<
        Output
    > {
        guard let id = try await id(of: job.definition, key: key) else {
            throw SagaError(.unknownSaga, "\(job.erased.plan.name) has no job with the key \(key)")
        }
        return try await job.state(after: result(of: id))
    }

    /// Cancels a job that waits for its date or a retry, or has failed.
    ///
    /// - Returns: False if the log has no job with this key.
    /// - Throws: ``SagaError``, with `notCancellable` if the job has ended, or an attempt is running or was interrupted.
    @discardableResult
    public func cancel<Payload, Output>(_ job: DelayedJob<Payload, Output>, key: String, reason: String? = nil)
        async throws
        -> Bool
    {
        guard let id = try await id(of: job.definition, key: key) else { return false }
        try await cancel(id, reason: reason)
        return true
    }
}

/// The initial progress of every job without a date.
private let progressOfDueJob: Result<String, any Error> = Result {
    try StoredJSON.text(of: Saga.Progress(jobDueAt: nil))
}

extension DelayedJob {
    /// The first second of the year 10000, which bounds the times in the log.
    private static var latestTime: TimeInterval { 253_402_300_800 }

    fileprivate func start(key: String, _ payload: Payload, at date: Date?) throws -> SagaStart {
        guard date?.timeIntervalSince1970 ?? 0 < Self.latestTime else {
            throw SagaError(.invalidArgument, "the date of a job must be before the year 10000")
        }
        let wakeTime: UnixTime? = date.map { max(UnixTime($0), UnixTime(milliseconds: 0)) }
        let now: UnixTime = UnixTime(Date())
        // The deadline aborts no job; it only marks one as overdue.
        var start: SagaStart = try SagaStart(
            definition,
            SagaID(at: wakeTime.map { max($0, now) } ?? now),
            key: key,
            payload,
            deadline: timeout + .seconds(3_600)
        )
        start.wakeTime = wakeTime
        start.progress =
            try wakeTime.map { try StoredJSON.text(of: Saga.Progress(jobDueAt: $0)) } ?? progressOfDueJob.get()
        return start
    }
}
