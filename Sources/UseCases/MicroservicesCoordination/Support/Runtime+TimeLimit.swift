// SPDX-License-Identifier: Apache-2.0

import Redlock

extension Runtime {
    /// Runs code for a limited time.
    ///
    /// Code that ignores its cancellation is left behind, so that it holds up nothing.
    ///
    /// - Throws: what the code throws; ``SagaError`` with `unanswered`; `CancellationError`.
    func withTimeLimit<Value: Sendable>(
        _ limit: Duration,
        _ body: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        try Task.checkCancellation()
        let (results, report) = AsyncStream.makeStream(of: Result<Value, any Error>.self)
        let work = Task(executorPreference: executor) { report.yield(await Result(awaiting: body)) }
        let timer = Task(executorPreference: executor) {
            // In slices: a sleep that is cancelled keeps its memory until its time is over.
            let end = now() + limit
            while now() < end { try await sleep(for: min(end - now(), .seconds(1))) }
            report.yield(.failure(SagaError(.unanswered, "no answer within \(limit.briefText)")))
        }
        defer {
            work.cancel()
            timer.cancel()
        }
        for await result in results { return try result.get() }
        throw CancellationError()
    }
}

extension Result where Failure == any Error {
    init(awaiting body: () async throws -> Success) async {
        do { self = .success(try await body()) } catch { self = .failure(error) }
    }
}
