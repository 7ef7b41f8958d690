// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL
    import FencedStorage
    import Redlock
    import TestSupport
    import Testing

    @testable import MicroservicesCoordination

    /// The errors that end the retries of a step, and the limits that a step sets for itself.
    @Suite(.timeLimit(.minutes(5)))
    struct StepFailureTests {
        private struct DriverError: RetryableError {
            let isTransient: Bool
        }

        @Test(arguments: [
            (StorageError(.refused, sqlState: "23514", "check"), true),
            (StorageError(.refused, sqlState: "22001", "too long"), true),
            (StorageError(.refused, sqlState: "53100", "disk full"), false),
            (StorageError(.refused, sqlState: "42501", "no privilege"), false),
            (StorageError(.refused, sqlState: "42P01", "no table"), false),
            (StorageError(.newerSchema, "newer"), false), (StorageError(.unreachable, "down"), false),
        ])
        func onlyAnErrorOfTheRequestIsPermanent(error: StorageError, isPermanent: Bool) {
            for error in [error, SagaError(error)] as [any Error] {
                if case .failedPermanently = CallResult(error) { #expect(isPermanent) } else { #expect(!isPermanent) }
            }
        }

        @Test
        func aPermanentErrorCompensatesTheSagaAndItsOwnStep() async throws {
            try await Store.sqlite.withSite { site in
                let calls = Shared<[String]>([])
                let action = SagaAction<Int>.call("stock") { _ -> Void in
                    calls.change { $0.append("action") }
                    throw DriverError(isTransient: calls.value.count == 1)
                }
                let undo = SagaAction<Int>.call("stock") { _ in calls.change { $0.append("undo") } }
                let definition = try quickSaga([.step("take", action, compensation: undo)])
                try await site.coordinate(definition)
                let abort = try await site.log.result(of: site.start(definition)).abort
                #expect(abort?.cause == .failed && abort?.step == "take")
                #expect(calls.value == ["action", "action", "undo"])
            }
        }

        @Test
        func aStepHasItsOwnTimeoutAndAttempts() async throws {
            try await Store.sqlite.withSite { site in
                let (actions, undos) = (Shared(0), Shared(0))
                let hanging = SagaAction<Int>.call("slow") { _ in
                    actions.change { $0 += 1 }
                    try await Task.sleep(for: .seconds(3_600))
                }
                let undo = SagaAction<Int>.call("slow") { _ in
                    undos.change { $0 += 1 }
                    if undos.value < 3 { throw DriverError(isTransient: true) }
                }
                let step = SagaStage.step("wait", hanging, compensation: undo).timeout(.milliseconds(200))
                let definition = try SagaDefinition(
                    "limited",
                    version: 1,
                    stages: [.parallel([step]).timeout(.seconds(3_600)).retrying(SagaRetryPolicy(attempts: 2))]
                )
                try await site.coordinate(definition) { $0.callTimeout = .seconds(3_600) }
                let abort = try await site.log.result(of: site.start(definition)).abort
                #expect(abort?.cause == .failed && abort?.step == "wait")
                #expect(actions.value == 2 && undos.value == 3)
            }
        }

        @Test
        func invalidLimitsAreRefused() {
            let stages: [SagaStage<Int>] = [
                .pivot("p", .nothing).timeout(.zero), .pivot("p", .nothing).retrying(SagaRetryPolicy(attempts: 0)),
                .sleep("nap", for: .seconds(1)).timeout(.seconds(1)),
            ]
            for stage in stages {
                #expect(throws: SagaError.self) { try SagaDefinition("bad", version: 1, stages: [stage]) }
            }
        }

        @Test(arguments: ["", "sold out", "a was refused: b: c", "\u{301}; x"], ["take", "cancelled", "the", "was"])
        func theStoredReasonKeepsItsFields(reason: String, step: String) {
            let aborts = [
                SagaAbort(.refused, step: step, reason: reason), SagaAbort(.failed, step: step, reason: reason),
                SagaAbort(.eventTimedOut, step: step), SagaAbort(.resolved, step: step), SagaAbort(.cancelled),
                SagaAbort(.cancelled, reason: reason), SagaAbort(.deadline),
                SagaAbort(.deadline, step: step, reason: reason),
            ]
            for abort in aborts { #expect(SagaResult.compensated(reason: abort.description).abort == abort) }
        }
    }
#endif
