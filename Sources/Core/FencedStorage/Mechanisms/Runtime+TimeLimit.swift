// SPDX-License-Identifier: Apache-2.0

package import RedlockSupport

extension Runtime {
    /// Sleeps in slices, because a cancelled sleep keeps its memory until it would have ended.
    package func sleep(until end: ContinuousClock.Instant) async throws {
        while now() < end { try await sleep(for: min(end - now(), .seconds(1))) }
    }

    /// Runs a closure, and cancels it after a time limit.
    ///
    /// The call does not wait for a closure that ignores its cancellation.
    ///
    /// - Throws: The closure's error; `timeout`; `CancellationError`.
    package func withTimeLimit<Value: Sendable>(
        _ limit: Duration,
        throwing timeout: @escaping @autoclosure @Sendable () -> any Error,
        _ body: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        try Task.checkCancellation()
        let (results, report) = AsyncStream.makeStream(of: Result<Value, any Error>.self)
        let work = Task(executorPreference: executor) { report.yield(await Result(awaiting: body)) }
        let timer = Task(executorPreference: executor) {
            try await sleep(until: now() + limit)
            report.yield(.failure(timeout()))
        }
        defer {
            work.cancel()
            timer.cancel()
        }
        for await result in results { return try result.get() }
        throw CancellationError()
    }

    /// Runs a closure to its end even if the task is cancelled, but then waits for it for only 5 s.
    ///
    /// - Throws: The closure's error; `CancellationError` if it continues in the background.
    package func finishDespiteCancellation(_ body: @escaping @Sendable () async throws -> Void) async throws {
        let (end, report): (AsyncStream<Never>, AsyncStream<Never>.Continuation) = AsyncStream.makeStream()
        let work: Task<Void, any Error> = Task(executorPreference: executor) {
            defer { report.finish() }
            try await body()
        }
        for await _ in end {}
        guard Task.isCancelled else { return try await work.value }
        try await Task(executorPreference: executor) {
            try await withTimeLimit(.seconds(5), throwing: CancellationError()) { try await work.value }
        }.value
    }
}

extension Result where Failure == any Error {
    package init(awaiting body: () async throws -> Success) async {
        do { self = .success(try await body()) } catch { self = .failure(error) }
    }
}
