// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Makes the calls of one round concurrently, each with a timeout, while holding the locks of their stage.
struct StageCaller: Sendable {
    let redlock: RedlockClient
    let configuration: SagaCoordinator.Configuration
    let shard: HeldShard
    let abandonedCalls: AbandonedCalls

    /// Makes the calls, and returns their results in the same order.
    ///
    /// - Throws: `CancellationError`, because the results of cancelled calls say nothing about their participants.
    func results(of calls: [PreparedCall]) async throws -> [CallResult] {
        let results = await resultsUnderLocks(of: calls)
        try Task.checkCancellation()
        return results
    }

    private func resultsUnderLocks(of calls: [PreparedCall]) async -> [CallResult] {
        var results: [CallResult]?
        do {
            let names = try calls[0].lockNames()
            guard !names.isEmpty else { return await self.results(of: calls, under: nil) }
            var options: LockOptions = LockOptions(
                ttl: configuration.lockTTL,
                wait: .atMost(configuration.callTimeout),
                note: "saga \(calls[0].call.saga)"
            )
            options.stallMonitor = shard.stallMonitor
            return try await redlock.withLock(names, options: options) { lease in
                guard shard.isActive else {
                    throw SagaFailure.retry(reason: "the shard was left during the wait for locks")
                }
                let obtained = await self.results(of: calls, under: lease)
                results = obtained
                return obtained
            }
        } catch let error as RedlockError {
            let reason = "the locks of the stage: \(error.message)".forTimeline
            // Results that participants have returned remain valid even if the locks were lost.
            return results
                ?? calls.map { _ in
                    error.code == .invalidArgument ? .needsOperator(reason) : .postponed(reason, pause: nil)
                }
        } catch is CancellationError {
            // A shutdown has ended the wait, so no call was made.
            return calls.map { _ in .postponed("the wait for the locks of the stage was cancelled", pause: nil) }
        } catch {
            return calls.map { _ in CallResult(error) }
        }
    }

    private func results(of calls: [PreparedCall], under grant: (any FencedGrant)?) async -> [CallResult] {
        if calls.count == 1 { return [await result(of: calls[0], under: grant)] }
        return await withTaskGroup(of: (place: Int, result: CallResult).self) { group in
            for (index, call) in calls.enumerated() { group.addTask { (index, await result(of: call, under: grant)) } }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.place < $1.place }.map(\.result)
        }
    }

    private func result(of call: PreparedCall, under grant: (any FencedGrant)?) async -> CallResult {
        let runtime = redlock.runtime
        let began = redlock.runtime.now()
        let timeout: Duration = call.definition.timeouts[call.planned.step] ?? configuration.callTimeout
        let result: CallResult
        do {
            let outcome = try await SagaTracing.withSpan(of: call) {
                try await abandonedCalls.perform(call, under: grant, timeout: timeout)
            }
            result = .answered(outcome)
        } catch {
            result = CallResult(error)
        }
        SagaMetrics.recordCall(call, result, in: runtime.now() - began)
        return result
    }
}
