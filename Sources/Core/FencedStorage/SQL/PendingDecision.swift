// SPDX-License-Identifier: Apache-2.0

/// A decision about what a module keeps in a database, whose caller waits until it is written.
///
/// Decisions of several callers share a transaction, each with its own answer.
package struct PendingDecision<State>: Sendable {
    private let decide: @Sendable (inout State) -> @Sendable () -> Void
    private let refuse: @Sendable (any Error) -> Void

    /// - Parameters:
    ///   - caller: is told the answer, or why there is none.
    ///   - decision: may run several times; what it changes counts if it does not throw.
    package init<Answer: Sendable, Refusal: Error>(
        for caller: CheckedContinuation<Answer, any Error>,
        _ decision: @escaping @Sendable (inout State) throws(Refusal) -> Answer
    ) {
        decide = { state in
            var changed = state
            do throws(Refusal) {
                let answer = try decision(&changed)
                state = changed
                return { caller.resume(returning: answer) }
            } catch {
                return { caller.resume(throwing: error) }
            }
        }
        refuse = { caller.resume(throwing: $0) }
    }

    /// Decides.
    ///
    /// - Returns: what tells the caller, to be called once the decision is kept.
    package func apply(to state: inout State) -> @Sendable () -> Void { decide(&state) }

    /// Tells the caller that there is no answer.
    package func fail(_ error: any Error) { refuse(error) }
}
