// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock
import Synchronization

/// Polls the log for saga results, with one query for all waiting tasks of this process.
final class ResultWatcher: Sendable {
    private typealias Outcome = Result<SagaResult, any Error>

    private final class Waiter: Sendable {
        let outcomes = AsyncStream.makeStream(of: Outcome.self)

        func notify(_ answer: Outcome) { outcomes.continuation.yield(answer) }
    }

    private struct State {
        var waiters: [SagaID: [Waiter]] = [:]
        /// The polling loop, which runs while there are waiters.
        var loop: ChangeWatcher?
    }

    private let database: any SQLDatabase
    private let runtime: Runtime
    private let state = Mutex(State())

    /// The delay after each poll; without it, constant notifications under load would cause polls to slow the sagas.
    private static let delayAfterPoll = Duration.milliseconds(25)
    /// The least delay for each saga that was polled, which keeps the share of time spent polling constant.
    private static let delayPerSaga: Duration = .microseconds(200)
    private static let outageTimeout: Duration = .seconds(30)

    init(_ database: any SQLDatabase, _ runtime: Runtime) {
        self.database = database
        self.runtime = runtime
    }

    func result(of saga: SagaID) async throws -> SagaResult {
        let waiter = Waiter()
        state.withLock { state in
            state.waiters[saga, default: []].append(waiter)
            state.loop = state.loop ?? beginLoop()
            return state.loop
        }?.wake()
        defer {
            state.withLock { state in
                state.waiters[saga]?.removeAll { $0 === waiter }
                if state.waiters[saga]?.isEmpty == true { state.waiters[saga] = nil }
            }
        }
        for await answer in waiter.outcomes.stream { return try answer.get() }
        throw CancellationError()
    }

    /// Notifies the waiters without a poll, if this process has just logged the end of their saga.
    func notifyIfEnded(_ saga: Saga) {
        // A stuck saga is not reported here, because an operator may already have retried it.
        guard saga.state.isFinal, let result = saga.result else { return }
        for waiter in state.withLock({ $0.waiters[saga.id] ?? [] }) { waiter.notify(.success(result)) }
    }

    private func beginLoop() -> ChangeWatcher {
        let loop = ChangeWatcher()
        Task.detached(executorPreference: runtime.executor) { [self] in
            await loop.run(on: database.changes(of: SagaLogSchema.resultTopic), runtime, poll: pollResults) {
                error,
                outage in
                guard outage > Self.outageTimeout || (error as? SagaError)?.code != .storeUnavailable else { return }
                for waiter in state.withLock({ $0.waiters }).sorted(by: { $0.key < $1.key }).flatMap(\.value) {
                    waiter.notify(.failure(error))
                }
            }
        }
        return loop
    }

    private func pollResults() async throws -> Duration? {
        let waiters = state.withLock { state in
            if state.waiters.isEmpty { state.loop = nil }
            return state.waiters
        }
        guard !waiters.isEmpty else { return nil }
        let rows = try await rows(of: waiters.keys.map(\.description))
        for (saga, waiters) in waiters.sorted(by: { $0.key < $1.key }) {
            do {
                guard let row = rows[saga.description] else { throw SagaError.unknownSaga(saga) }
                guard try ![SagaState.running, .compensating].contains(row.getCase("state")),
                    let result = try Saga(row, plan: SagaPlan(row)).result
                else { continue }
                for waiter in waiters { waiter.notify(.success(result)) }
            } catch {
                for waiter in waiters { waiter.notify(.failure(error)) }
            }
        }
        try? await runtime.sleep(for: max(Self.delayAfterPoll, Self.delayPerSaga * waiters.count))
        return SagaLogSchema.pollInterval
    }

    private func rows(of sagas: [String]) async throws -> [String: SQLRow] {
        try await SagaError.translating {
            let query: SQL = try """
            SELECT \(sql: Saga.columns), plan FROM sagas JOIN saga_definitions USING (version)
            WHERE \(sql: database.dialect.isOne("id", of: sagas))
            """
            let rows: [SQLRow] = try await database.pipeline([query], .reading)[0]
            return Dictionary(uniqueKeysWithValues: try rows.map { (try $0.get("id"), $0) })
        }
    }
}
