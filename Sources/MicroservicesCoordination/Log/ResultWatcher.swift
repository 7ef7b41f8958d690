// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock
import Synchronization

/// Asks the log for all tasks of this process that wait for results, in one query.
final class ResultWatcher: Sendable {
    private struct Waiter {
        let saga: SagaID
        let caller: AsyncStream<Result<SagaResult, any Error>>.Continuation
    }

    private struct State {
        var waiters: [Int: Waiter] = [:]
        var lastNumber = 0
        /// Runs while there are waiters.
        var loop: WakeUpLoop?
    }

    private let database: any SQLDatabase
    private let runtime: Runtime
    private let state = Mutex(State())

    init(_ database: any SQLDatabase, _ runtime: Runtime) {
        (self.database, self.runtime) = (database, runtime)
    }

    func result(of saga: SagaID) async throws -> SagaResult {
        let (results, caller) = AsyncStream.makeStream(of: Result<SagaResult, any Error>.self)
        let (number, loop) = state.withLock { state in
            state.lastNumber += 1
            state.waiters[state.lastNumber] = Waiter(saga: saga, caller: caller)
            state.loop = state.loop ?? beginLoop()
            return (state.lastNumber, state.loop)
        }
        defer { state.withLock { $0.waiters[number] = nil } }
        loop?.wake()
        for await result in results { return try result.get() }
        throw CancellationError()
    }

    private func beginLoop() -> WakeUpLoop {
        let loop = WakeUpLoop()
        Task.detached(executorPreference: runtime.executor) { [self] in
            await loop.run(on: database.changes(of: SagaLogSchema.resultTopic), runtime, look: look)
        }
        return loop
    }

    private func look() async -> Duration? {
        let waiters = state.withLock { state in
            if state.waiters.isEmpty { state.loop = nil }
            return state.waiters.sorted { $0.key < $1.key }.map(\.value)
        }
        guard !waiters.isEmpty else { return nil }
        do {
            let results = try await results(of: waiters.map(\.saga))
            for waiter in waiters {
                if let result = results[waiter.saga.description] { waiter.caller.yield(result) }
            }
        } catch {
            for waiter in waiters { waiter.caller.yield(.failure(error)) }
        }
        return WakeUpLoop.longestPause
    }

    /// What to tell, by the IDs of the sagas; those are missing that go on.
    private func results(of sagas: [SagaID]) async throws -> [String: Result<SagaResult, any Error>] {
        let rows = try await database.readSagas { transaction in
            try transaction.rows(
                """
                SELECT \(sql: Saga.columns), due_ms, plan FROM sagas JOIN saga_definitions USING (version)
                WHERE \(sql: transaction.dialect.isOne("id", of: sagas.map(\.description)))
                """
            )
        }
        let resting = try rows.filter { try $0.get("due_ms") == SQLValue.null }.mapWithPlans { row, plan in
            let result: Result<SagaResult, any Error>?
            do { result = try Saga(row, plan: plan).result.map { .success($0) } } catch { result = .failure(error) }
            return (try row.get("id", as: String.self), result)
        }
        var results = Dictionary(uniqueKeysWithValues: resting).compactMapValues { $0 }
        let known = Set<String>(try rows.map { try $0.get("id") })
        for saga in sagas where !known.contains(saga.description) {
            results[saga.description] = .failure(SagaError.unknownSaga(saga))
        }
        return results
    }
}
