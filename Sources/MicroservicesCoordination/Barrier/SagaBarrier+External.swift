// SPDX-License-Identifier: Apache-2.0

import Logging
import Redlock

extension SagaBarrier {
    /// Carries out a call whose effect is outside of the database: in another store, in a file, at another company.
    ///
    /// The intent is committed before the action runs. From then on no compensation is empty, and a refusal is told only after
    /// the compensation has run.
    /// Both may run again after a crash, so both must be idempotent, and the compensation must accept that there is nothing to undo.
    ///
    /// Other calls of the step are told to come back while one is at work. An action that ends later than it may, and finds the step
    /// compensated, is undone at once. If its process dies just then, its effect stays: only the other system could prevent that.
    /// If the undoing fails for a minute, the effect stays too, and the logger gets an error.
    ///
    /// - Parameters:
    ///   - call: what the coordinator has sent; its operation says which closure runs.
    ///   - timeLimit: after which the code is cancelled, and other calls of the step may pass; at most an hour.
    ///   - action: has the effect.
    ///   - compensation: undoes it.
    /// - Returns: what to send back to the coordinator.
    /// - Throws: ``SagaError``; ``SagaFailure``; what the closures throw.
    public func runExternal<Answer: Encodable & SendableMetatype>(
        _ call: SagaCall,
        within timeLimit: Duration = .seconds(10),
        action: @escaping @Sendable () async throws -> Answer,
        compensation: @escaping @Sendable () async throws -> Void
    ) async throws -> BarrierOutcome {
        guard (.milliseconds(1) ... .seconds(3_600)).contains(timeLimit) else {
            throw SagaError(.invalidArgument, "the time limit of an external step lies between 1 ms and an hour")
        }
        let external = ExternalCall(
            barrier: self,
            call: call,
            timeLimit: timeLimit,
            action: { try await SagaAnswer(action()) },
            compensation: compensation
        )
        return try await external.run()
    }

    /// Carries out an external call that has no answer.
    public func runExternal(
        _ call: SagaCall,
        within timeLimit: Duration = .seconds(10),
        action: @escaping @Sendable () async throws -> Void,
        compensation: @escaping @Sendable () async throws -> Void
    ) async throws -> BarrierOutcome {
        let answering: @Sendable () async throws -> SagaAnswer = {
            try await action()
            return .empty
        }
        return try await runExternal(call, within: timeLimit, action: answering, compensation: compensation)
    }
}

/// A call in three parts: a transaction for the intent, the external code, and a transaction for its result.
private struct ExternalCall: Sendable {
    private enum Beginning {
        case answered(BarrierOutcome)
        case occupied(intent: BarrierRecord, until: UnixTime)
    }

    let barrier: SagaBarrier
    let call: SagaCall
    let timeLimit: Duration
    let action: @Sendable () async throws -> SagaAnswer
    let compensation: @Sendable () async throws -> Void

    private var runtime: Runtime { barrier.runtime }

    func run() async throws -> BarrierOutcome {
        // A refusal takes further turns: to undo what the action may have left, and to tell it.
        while true {
            switch try await begin() {
            case .answered(let outcome): return outcome
            case .occupied(let intent, let end):
                if let outcome = try await runtime.withTimeLimit(
                    timeLimit,
                    { try await carryOut(intent, occupiedUntil: end) }
                ) {
                    return outcome
                }
            }
        }
    }

    private func begin() async throws -> Beginning {
        try await barrier.decide(call) { row in
            let first = BarrierRecord(phase: .begun)
            let found = try row.enter(writing: first) ?? first
            if let verdict = found.verdict(on: call) { return verdict.map(Beginning.answered) }
            let intent = call.operation == .compensation ? BarrierRecord(phase: .undoing) : found
            return .success(.occupied(intent: intent, until: try row.occupy(as: intent.phase, for: timeLimit)))
        }
    }

    /// - Returns: nil if the row has to tell what became of the call.
    private func carryOut(_ intent: BarrierRecord, occupiedUntil end: UnixTime) async throws -> BarrierOutcome? {
        let result = await Result<SagaAnswer, any Error>(awaiting: {
            if intent.phase == .begun { return try await action() }
            try await compensation()
            return .empty
        })
        let ending = intent.ending(of: call, with: result)
        let found = try await insisting { try await finish(intent, with: ending, occupiedUntil: end) }
        // Another call has decided against the action meanwhile, so this late effect must go.
        if intent.phase == .begun, ![.begun, .done].contains(found.phase) { try await insisting(on: compensation) }
        guard found.phase == intent.phase else { return nil }
        if intent.phase == .refusing, case .failure(let error) = result {
            throw SagaError(
                .unanswered,
                "\(call.step) is refused, and what it may have left is not undone yet: \(error)"
            )
        }
        return [.refusing, .refused].contains(ending?.phase) ? nil : try BarrierOutcome(.performed, result.get())
    }

    /// No token is compared: what has happened is true for the successor too.
    ///
    /// - Parameter ending: nil if the effect may still be on its way; the step then stays occupied until its time is over.
    /// - Returns: the record as it was before.
    private func finish(_ intent: BarrierRecord, with ending: BarrierRecord?, occupiedUntil end: UnixTime) async throws
        -> BarrierRecord
    {
        try await barrier.decide(call) { row in
            let found = try row.lock()
            if let ending {
                if found.phase == intent.phase { try row.write(ending) }
                try row.vacate(occupiedUntil: end)
            }
            return .success(found)
        }
    }

    /// Tries for about a minute, in a task that is not cancelled: after the time limit, no coordinator hears of a failure.
    private func insisting<Value: Sendable>(on body: @escaping @Sendable () async throws -> Value) async throws -> Value
    {
        try await Task(executorPreference: runtime.executor) {
            for pause: Duration in [.zero, .milliseconds(10), .seconds(1), .seconds(10), .seconds(50)] {
                do { return try await body() } catch { try await runtime.sleep(for: pause) }
            }
            do {
                return try await body()
            } catch {
                barrier.logger?.error(
                    "an external step may have left an effect that its saga does not know of: compare it with redlock saga show",
                    metadata: ["saga": "\(call.saga)", "step": "\(call.step)", "reason": "\(error)"]
                )
                throw error
            }
        }.value
    }
}
