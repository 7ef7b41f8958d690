// SPDX-License-Identifier: Apache-2.0

#if SQLite

    import MutationSwitch
    import FencedStorage
    import MicroservicesCoordination
    import SagaTesting
    import TestSupport
    import Testing

    /// Four steps at three participants, with a fault at every point; in a full run, with all pairs of faults.
    ///
    /// One test at a time: a planted mistake holds for the whole process.
    @Suite(.serialized)
    struct SagaCrashPointTests {
        enum Shape: CaseIterable {
            case inARow, parallel, refusedPivot, askablePivot, unrepeatablePivot, external
        }

        private struct Imbalance: Error {
            let cents: [Int]
        }

        private static func transfer(_ shape: Shape, on site: SagaTestSite) async throws -> SagaTestCase {
            func account(_ name: String) async throws -> Account {
                Account(barrier: try await site.barrier(name, prepare: Account.prepare))
            }
            let (buyer, tax, shop) = try await (account("buyer"), account("tax"), account("shop"))
            let (outside, isOver) = (Shared(0), Shared(false))
            var stages = [
                buyer.step("debit", -10), tax.step("fee", 2), .pivot("credit", shop.adding(7)),
                .retriable("bonus", buyer.adding(1)),
            ]
            switch shape {
            case .inARow: break
            case .parallel: stages[0...1] = [.parallel([stages[0], stages[1]]).locking { _ in ["buyer"] }]
            case .askablePivot: stages[2] = .pivot("credit", shop.adding(7), whenUnanswered: .ask(shop.adding(0)))
            case .unrepeatablePivot: stages[2] = .pivot("credit", shop.adding(7), whenUnanswered: .askOperator)
            case .refusedPivot:
                // The shop would accept a late copy.
                let moody = SagaAction<Int>.transaction(in: shop.barrier) { _, transaction in
                    defer { isOver.change { $0 = true } }
                    guard isOver.value else { throw SagaFailure.abort(reason: "not now") }
                    try Account.add(7, in: transaction)
                }
                stages[2] = .pivot("credit", moody)
            case .external:
                let fee = SagaAction<Int>.call("tax") {
                    try await tax.barrier.runExternal(
                        $0.call,
                        action: { outside.change { $0 = 2 } },
                        compensation: { outside.change { $0 = 0 } }
                    )
                }
                stages[1] = .step("fee", fee, compensation: fee)
            }
            return SagaTestCase(try SagaDefinition("transfer", version: 1, stages: stages), 1) { result in
                let cents = try await [buyer.cents, tax.cents + outside.value, shop.cents]
                let allowed =
                    switch result {
                    case .completed: [[-9, 2, 7]]
                    case .compensated: [[0, 0, 0]]
                    case .stuck: [[-10, 2, 0], [-10, 2, 7]]
                    }
                if !allowed.contains(cents) { throw Imbalance(cents: cents) }
            }
        }

        @Test(arguments: Shape.allCases)
        func noFaultBreaksASaga(shape: Shape) async throws {
            let runCount = try await SagaCrashTester.exhaust(isInPairs: Repetition.isFull) {
                try await Self.transfer(shape, on: $0)
            }
            print("crash points of a saga, \(shape): \(runCount) runs")
            #expect(runCount > (Repetition.isFull ? 2_500 : 60))
        }

        private static let mistakes: [(PlantedBug, Shape, SagaAudit.Rule)] = [
            (.noBarrier, .inARow, .effectTwice), (.logIgnoresToken, .inARow, .staleWrite),
            (.noStageBeyond, .inARow, .effectLeft), (.answerNotStored, .inARow, .otherAnswer),
            (.refusalNotStored, .refusedPivot, .effectLeft),
            (.decisionNotLoggedFirst, .refusedPivot, .hangingAction), (.purgeWithoutEpoch, .inARow, .effectTwice),
            (.replayByCode, .inARow, .effectLeft),
        ]

        @Test(.enabled(if: isMutatedCopy), arguments: mistakes)
        func aPlantedMistakeIsFound(mistake: PlantedBug, shape: Shape, rule: SagaAudit.Rule) async throws {
            let story = await #expect(throws: SagaCrashStory.self) {
                try await withMistake(mistake) {
                    try await SagaCrashTester.exhaust { try await Self.transfer(shape, on: $0) }
                }
            }
            #expect(story?.problem.hasPrefix(rule.rawValue) == true, "\(story?.description ?? "")")
        }

        /// It takes two steps at one participant: the successor makes one call, and the former coordinator the other.
        @Test(.enabled(if: isMutatedCopy))
        func aBarrierThatComparesNoTokenIsFound() async throws {
            func exhaust() async throws {
                try await SagaCrashTester.exhaust { site in
                    let bank = Account(barrier: try await site.barrier("bank", prepare: Account.prepare))
                    return SagaTestCase(
                        try quickSaga([.parallel(["a", "b"].map { .retriable($0, bank.adding(1)) })]),
                        1
                    ) { _ in }
                }
            }
            if Repetition.isFull { try await exhaust() }
            let story = await #expect(throws: SagaCrashStory.self) {
                try await withMistake(.barrierIgnoresToken, exhaust)
            }
            #expect(story?.problem.hasPrefix(SagaAudit.Rule.staleEffect.rawValue) == true)
        }

        @Test
        func aWrongCompensationOfAUserIsToldByItsShortestStory() async throws {
            let story = await #expect(throws: SagaCrashStory.self) {
                try await SagaCrashTester.exhaust { site in
                    let bank = Account(barrier: try await site.barrier("bank", prepare: Account.prepare))
                    let definition = try quickSaga([
                        .step("debit", bank.adding(-10), compensation: bank.adding(9)),
                        .pivot("credit", bank.adding(10)),
                    ])
                    return SagaTestCase(definition, 1) { _ in
                        if try await bank.cents != 0 { throw Imbalance(cents: [try await bank.cents]) }
                    }
                }
            }
            #expect(
                story?.description == """
                    the check has failed: Imbalance(cents: [-1])
                      1. FAULT at the action of debit by coordinator 1: the coordinator dies after the call, and the deadline passes
                      2. action of debit by coordinator 1: performed
                      3. compensation of debit by coordinator 2: performed
                      4. the saga is compensated
                    """
            )
        }
    }

#endif
