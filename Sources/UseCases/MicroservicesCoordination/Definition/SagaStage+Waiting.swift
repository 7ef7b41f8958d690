// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

extension SagaStage {
    /// What a saga does if an event does not arrive in time.
    @nonexhaustive public enum TimeoutPolicy: Sendable {
        /// It is compensated; after the pivot, it is stuck.
        case abort
        /// It continues, and the answer of the step is JSON `null`.
        case proceed
    }

    struct Wait: Sendable {
        let kind: SagaPlan.Wait
        let duration: @Sendable (Input, _ now: UnixTime) -> Duration
    }

    /// A durable timer, which uses no attempts and does not count towards the deadline.
    public static func sleep(_ name: String, for duration: Duration) -> SagaStage {
        waiting(name, Wait(kind: .timer) { _, _ in duration })
    }

    /// A durable timer that ends at a time from the input, by the clock of the log.
    public static func sleep(_ name: String, until time: @escaping @Sendable (Input) -> Date) -> SagaStage {
        waiting(name, Wait(kind: .timer) { input, now in UnixTime(time(input)) - now })
    }

    /// Waits for ``SagaLog/signal(_:event:payload:by:)``, whose payload becomes the answer of this step.
    ///
    /// The signal may arrive before the saga reaches this stage. The wait does not count towards the deadline.
    public static func event(_ name: String, timeout: Duration, onTimeout policy: TimeoutPolicy = .abort) -> SagaStage {
        waiting(name, Wait(kind: policy == .abort ? .event : .optionalEvent) { _, _ in timeout })
    }

    /// The definition derives the role from the position of the stage.
    private static func waiting(_ name: String, _ wait: Wait) -> SagaStage {
        SagaStage(steps: [Step(name: name, role: .compensable, actions: [:], wait: wait)])
    }
}
