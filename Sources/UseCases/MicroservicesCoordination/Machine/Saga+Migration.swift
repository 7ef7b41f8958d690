// SPDX-License-Identifier: Apache-2.0

extension Saga {
    /// Goes on in a newer version, or is stuck with the reason why it cannot.
    ///
    /// - Parameter input: makes the input for that version.
    mutating func migrate(to newer: SagaPlan, input: () throws -> String) {
        do {
            // Each step that may have been called must keep its place, or it would be skipped, or never be compensated.
            for (place, stage) in plan.stages[...progress.stage].enumerated()
            where stage != newer.stages.dropFirst(place).first {
                throw SagaError(
                    .stepRemoved,
                    "\(newer.version) does not have exactly \(stage.steps.joined(separator: " + ")) as stage \(place + 1): "
                        + "run a coordinator with \(plan.version), and retry"
                )
            }
            progress.migratedInput = try input()
            unloggedEvents.append(SagaEvent(.migrated, detail: "from \(plan.version) to \(newer.version)"))
            plan = newer
        } catch {
            // An ended saga with a pending release stays in its version.
            guard !state.isFinal else { return }
            let reason =
                (error as? SagaError)?.reason ?? "the migration to \(newer.version) has failed: \(error)".forTimeline
            while let step = activeSteps.first { leaveToOperator(step, because: reason) }
            for call in markCalls {
                let setback: Setback = stuck(call.step, because: reason)
                progress.marks[call.step]?.setback = setback
            }
        }
    }
}
