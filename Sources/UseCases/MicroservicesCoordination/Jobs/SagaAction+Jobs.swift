// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

extension SagaAction {
    /// Creates the transaction of a job, which repeats until it is known to have committed or not.
    ///
    /// A job can be cancelled after a failed attempt, so a failure must not hide a commit.
    static func settledTransaction(
        in barrier: SagaBarrier,
        _ body: @escaping @Sendable (SagaContext<Input>, any SQLTransaction) throws -> SagaAnswer
    ) -> SagaAction {
        SagaAction(participant: barrier.name) { saga in
            var retry: Retry = Retry(barrier.runtime)
            while true {
                // The body runs only if no earlier attempt has committed, and its error rolls this one back.
                let hasBodyFailed: AtomicFlag = AtomicFlag()
                do {
                    return try await barrier.execute(saga.call) { transaction -> SagaAnswer in
                        do {
                            return try body(saga, transaction)
                        } catch {
                            hasBodyFailed.set()
                            throw error
                        }
                    }
                } catch let error as SagaError where error.isTransient && !hasBodyFailed.isSet {
                    try await retry.backOff()
                }
            }
        }
    }
}
