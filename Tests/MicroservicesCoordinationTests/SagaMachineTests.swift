// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import Testing

@testable import MicroservicesCoordination

/// The decisions about one saga, without a log and without a clock.
@Suite
struct SagaMachineTests {
    private struct Run {
        var saga: Saga
        var now = UnixTime(milliseconds: 0)

        init(_ recovery: SagaStage<Int>.Recovery = .callAgain, order: CompensationOrder = .skippingStuckSteps) throws {
            let stages = [
                step("a"), .parallel([step("b"), step("c")]), .pivot("p", .nothing, whenUnanswered: recovery),
                .retriable("r", .nothing),
            ]
            let plan = try SagaDefinition("test", version: 1, compensationOrder: order, stages: stages).erased.plan
            saga = Saga(id: SagaID(), plan: plan, started: now, deadline: now + .seconds(100))
        }

        /// Makes rounds of calls, a second apart; a step without a result succeeds.
        ///
        /// - Returns: the calls, with `-` before a compensation and `?` before an inquiry.
        @discardableResult
        mutating func go(_ rounds: Int = 10, _ results: [String: CallResult] = [:]) -> String {
            func text(_ call: PlannedCall) -> String {
                ([.compensation: "-", .inquiry: "?"][call.operation] ?? "") + call.step
            }
            var made: [String] = []
            for _ in 0..<rounds {
                let calls = saga.nextCalls(at: now)
                let results = calls.map { ($0, results[text($0)] ?? .answered(BarrierOutcome(.performed))) }
                if !calls.isEmpty {
                    saga.receive(
                        results,
                        at: now,
                        retrying: SagaRetryPolicy(longestPause: .seconds(1), attempts: 2),
                        random: 0
                    )
                    made.append(calls.map(text).joined())
                }
                now = now + .seconds(1)
            }
            return made.joined(separator: " ")
        }
    }

    private static func step(_ name: String) -> SagaStage<Int> { .step(name, .nothing, compensation: .nothing) }

    private static let stories: [([String: CallResult], String, SagaState)] = [
        ([:], "a bc p r", .completed),
        (["a": .refused("no")], "a", .compensated),
        (["a": .refused("no", isBehindBarrier: true)], "a -a", .compensated),
        (["b": .refused("no")], "a bc -c -a", .compensated),
        (["b": .refused("no"), "c": .unknown("lost")], "a bc -c -a", .compensated),
        (["b": .refused("no"), "c": .postponed("busy", pause: nil)], "a bc -a", .compensated),
        (["p": .refused("no")], "a bc p -b-c -a", .compensated),
        (["c": .unknown("lost")], "a bc c c c c c c c c", .running),
        (["a": .postponed("busy", pause: .seconds(4))], "a a a", .running),
        (["p": .unknown("lost")], "a bc p p", .stuck),
        (["r": .refused("no")], "a bc p r", .stuck),
        (["b": .needsOperator("no barrier")], "a bc", .stuck),
        (["b": .failedPermanently("no such SKU")], "a bc -b-c -a", .compensated),
        (["p": .failedPermanently("no such SKU")], "a bc p", .stuck),
        (["r": .failedPermanently("no such SKU")], "a bc p r", .stuck),
        (["p": .refused("no"), "-c": .failedPermanently("no such SKU")], "a bc p -b-c -a", .stuck),
        (["p": .refused("no"), "-c": .unknown("down")], "a bc p -b-c -c -a", .stuck),
        (["p": .refused("no"), "-a": .answered(BarrierOutcome(.emptyCompensation))], "a bc p -b-c -a", .stuck),
    ]

    @Test(arguments: stories)
    func resultsLeadToCalls(results: [String: CallResult], calls: String, state: SagaState) throws {
        var run = try Run()
        let made = run.go(10, results)
        #expect(made == calls && run.saga.state == state)
        #expect((run.saga.dueTime != nil) == (state == .running))
    }

    @Test(arguments: [false, true])
    func aRefusalAfterAnAttemptWithoutAResponseIsCompensated(isCrash: Bool) throws {
        var run = try Run()
        if isCrash { _ = run.saga.nextCalls(at: run.now) } else { run.go(1, ["a": .unknown("lost")]) }
        #expect(run.go(10, ["a": .refused("no")]) == "a -a")
    }

    @Test(arguments: [
        (0, false, ""), (0, true, "-a"), (1, false, "-a"), (1, true, "-b-c -a"), (2, true, "p r"), (3, true, "r"),
    ])
    func theDeadlineCompensatesAnnouncedStepsButNeverThePivot(loggedStages: Int, isAnnounced: Bool, calls: String)
        throws
    {
        var run = try Run()
        run.go(loggedStages)
        if isAnnounced { _ = run.saga.nextCalls(at: run.now) }
        run.now = run.saga.deadline
        #expect(run.go() == calls)
    }

    @Test
    func resultsAfterTheDeadlineDoNotLeadToThePivot() throws {
        var run = try Run()
        run.go(1)
        let results = run.saga.nextCalls(at: run.now).map { ($0, CallResult.answered(BarrierOutcome(.performed))) }
        run.saga.receive(results, at: run.saga.deadline, retrying: SagaRetryPolicy(), random: 0)
        #expect(run.go() == "-b-c -a")
    }

    @Test
    func noBackoffIsZeroOrExceedsTheDeadline() throws {
        var (short, long) = try (Run(), Run())
        short.go(1, ["a": .postponed("at once", pause: .seconds(-1))])
        long.go(1, ["a": .postponed("never", pause: .seconds(Int64.max))])
        #expect(short.saga.dueTime == UnixTime(milliseconds: 100) && long.saga.dueTime == long.saga.deadline)
    }

    @Test
    func inStrictOrderEarlierStepsWaitForTheOperator() throws {
        var run = try Run(order: .strict)
        #expect(run.go(10, ["p": .refused("no"), "-c": .refused("no")]) == "a bc p -b-c")
        #expect(throws: SagaError.self) { try run.saga.resolve("c", as: .done(), note: "", at: run.now) }
        #expect(throws: SagaError.self) { try run.saga.resolve("a", as: .undone, note: "", at: run.now) }
        try run.saga.resolve("c", as: .undone, note: "", at: run.now)
        #expect(run.go() == "-a")
        #expect(run.saga.result == .compensated(reason: "p was refused: no"))
    }

    @Test
    func aPivotWithAnInquiryIsRetriedOnlyIfItHadNoEffect() throws {
        var (done, refused, postponed) = try (Run(.ask(.nothing)), Run(.ask(.nothing)), Run(.ask(.nothing)))
        #expect(done.go(10, ["p": .unknown("lost")]) == "a bc p ?p r")
        #expect(refused.go(10, ["p": .unknown("lost"), "?p": .refused("never came")]) == "a bc p ?p -b-c -a")
        #expect(postponed.go(10, ["p": .postponed("busy", pause: nil)]) == "a bc p p")
    }

    @Test
    func anOperatorDecidesAboutAPivotThatMustNotBeRepeated() throws {
        var run = try Run(.askOperator)
        #expect(run.go(10, ["p": .unknown("lost")]) == "a bc p")
        var (done, undone) = (run, run)
        #expect(throws: SagaError.self) { try run.saga.retry(nil, note: nil) }
        try run.saga.retry("p", note: nil)
        try done.saga.resolve("p", as: .done(SagaAnswer(7)), note: "", at: run.now)
        try undone.saga.resolve("p", as: .undone, note: "", at: run.now)
        #expect([run.go(), done.go(), undone.go()] == ["p r", "r", "-b-c -a"])
        #expect(try done.saga.answers.value(of: "p") == 7)
    }

    @Test
    func noOperatorCanRollBackAfterThePivot() throws {
        var run = try Run()
        run.go(10, ["r": .refused("no")])
        #expect(throws: SagaError.self) { try run.saga.resolve("r", as: .undone, note: "", at: run.now) }
    }

    @Test
    func aMigrationKeepsEveryStepThatMayHaveBeenCalled() throws {
        let newer = try quickSaga(version: 2, [Self.step("a"), Self.step("b")]).erased.plan
        var (early, late) = try (Run(), Run())
        late.go(1)
        early.saga.migrate(to: newer) { "2" }
        late.saga.migrate(to: newer) { "2" }
        #expect([early.go(), late.go()] == ["a b", ""])
        #expect(late.saga["c"].setback?.reason.hasPrefix("stepRemoved") == true && late.saga.plan.number == 1)
    }

    @Test
    func definitionsThatCouldNotEndAreRefused() async throws {
        let (step, pivot, retriable) = (
            Self.step("a"), SagaStage<Int>.pivot("p", .nothing), SagaStage<Int>.retriable("r", .nothing)
        )
        let wrong: [[SagaStage<Int>]] = [
            [], [step, step], [pivot, step], [retriable, pivot], [pivot, .pivot("q", .nothing)], [.parallel([])],
            [.parallel([step, retriable])],
            [.parallel([pivot, .pivot("q", .nothing)])], [Self.step("a b")], [Self.step("")],
        ]
        for stages in wrong { #expect(try await errorCode { try quickSaga(stages) } == .invalidArgument) }
        #expect(try await errorCode { try quickSaga(shards: 0, [step]) } == .invalidArgument)
        #expect(try await errorCode { try quickSaga(attempts: 0, [step]) } == .invalidArgument)
        #expect(
            try await errorCode { try quickSaga([step]).migrating(from: 1) { (input: Int) in input } }
                == .invalidArgument
        )
    }

    @Test
    func anIDIsAUUIDOfVersion7() throws {
        // The example of RFC 9562, appendix A.6.
        let example = try #require(SagaID("017F22E2-79B0-7CC3-98C4-DC0C0C07398F"))
        #expect(example.created == Date(timeIntervalSince1970: 1_645_557_742))
        let new = SagaID()
        #expect(SagaID(new.description) == new && example < new && example.description < new.description)
        for text in ["", UUID().uuidString, "+17f22e2-79b0-7cc3-98c4-dc0c0c07398f", "017f22e279b07cc398c4dc0c0c07398f"]
        { #expect(SagaID(text) == nil) }
    }

    @Test(arguments: [([32, 0], 16), ([11, 11, 10, 0], 8), ([3, 2, 2], 0), ([1, 0, 0], 0), ([], 0)])
    func fewShardsMoveForFairShares(counts: [Int], moves: Int) {
        var shares = counts.enumerated().map { number, count in
            ShardShare(
                coordinator: "\(number)",
                name: "",
                takesShards: true,
                shards: (0..<count).map { "\(number)/\($0)" }
            )
        }
        shares.append(ShardShare(coordinator: "draining", name: "", takesShards: false, shards: []))
        let handOvers = ShardShare.handOvers(balancing: shares)
        #expect(handOvers.count == moves && handOvers.allSatisfy { $0.successor == "\(counts.count - 1)" })
    }
}
