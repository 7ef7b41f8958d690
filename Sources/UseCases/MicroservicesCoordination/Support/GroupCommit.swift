// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock
import Synchronization

/// Lets the requests that come during one transaction share the next.
///
/// A request that is alone does not wait.
final class GroupCommit<Request: Sendable, Answer: Sendable>: Sendable {
    /// Carries out requests, and answers each, in their order.
    typealias Body = @Sendable ([Request], any SQLTransaction) throws -> [Result<Answer, SagaError>]
    private typealias Waiter = (request: Request, caller: CheckedContinuation<Answer, any Error>)

    private let database: any SQLDatabase
    private let runtime: Runtime
    private let body: Body
    /// Nil while no transaction is under way.
    private let waiters = Mutex<[Waiter]?>(nil)
    private let largestGroup = 128

    init(_ database: any SQLDatabase, _ runtime: Runtime, _ body: @escaping Body) {
        (self.database, self.runtime, self.body) = (database, runtime, body)
    }

    /// Waits for the commit, also if the task is cancelled meanwhile: the transaction is that of others too.
    func submit(_ request: Request) async throws -> Answer {
        try Task.checkCancellation()
        return try await withCheckedThrowingContinuation { caller in
            let isFirst = waiters.withLock { waiters in
                let isFirst = waiters == nil
                if isFirst { waiters = [] }
                waiters?.append((request, caller))
                return isFirst
            }
            if isFirst { Task.detached(executorPreference: runtime.executor) { await self.commitAll() } }
        }
    }

    private func commitAll() async {
        while let group = takeGroup() {
            do {
                let answers = try await database.writeSagas { [body] in try body(group.map(\.request), $0) }
                for (waiter, answer) in zip(group, answers) { waiter.caller.resume(with: answer) }
            } catch {
                for waiter in group { waiter.caller.resume(throwing: error) }
            }
        }
    }

    private func takeGroup() -> [Waiter]? {
        waiters.withLock { waiters in
            guard let all = waiters.take(), !all.isEmpty else { return nil }
            waiters = Array(all.dropFirst(largestGroup))
            return Array(all.prefix(largestGroup))
        }
    }
}
