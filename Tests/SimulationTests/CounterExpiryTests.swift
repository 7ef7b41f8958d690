// SPDX-License-Identifier: Apache-2.0

import Hiredis
import RedlockSimulation
import Testing

@testable import Redlock

/// The real scripts, with counters that expire and clocks that are set back.
struct CounterExpiryTests {
    private enum Step: CaseIterable {
        case grant, grantTogether, grantForADay, grantOfAnotherName
        case raiseToFirstToken, manyGrants, waitForRefresh, waitForExpiry, shortStepBack, longStepBack
        case returnAfterExpiry
    }

    private static let week = TokenCounter.lifeMilliseconds
    private let node = Driven()

    init() {
        node.enrol()
    }

    private func advance(_ seconds: Double) {
        node.clock.microseconds += Int64(seconds * 1e6)
        // Redis also deletes expired keys that no client reads.
        _ = node.server.execute(["EXISTS", "fence:a", "high-water-recent"])
    }

    private func life(of name: String = "a") -> Int64? { node.server.execute(["PTTL", "fence:\(name)"]).integer }

    @discardableResult
    private func grant(_ names: [String] = ["a"], life: Int64? = nil, proposal: Int64? = nil) -> Int64 {
        advance(0.001)
        let command = Acquire(
            keys: names.count > 1 ? Driven.keys(.several(names.map { ResourceName($0) })) : Driven.keys(names[0]),
            ownerToken: Driven.token("ann"),
            ttlMilliseconds: 1_000,
            recordIDs: [node.recordID],
            seeding: .init(
                proposedMicroseconds: proposal ?? node.clock.microseconds,
                toleranceMicroseconds: 50_000,
                lifeMilliseconds: life ?? 300_000,
                isAutomatic: life == nil
            )
        )
        var reply = node.server.execute(.acquire(command), wholeScript: false, recordID: node.recordID)
        if reply.error != nil {
            reply = node.server.execute(.acquire(command), wholeScript: true, recordID: node.recordID)
        }
        for name in names { node.server.delete("lock:\(name)") }
        return (reply.array?.first ?? reply).integer ?? 0
    }

    private func raise(to token: Int64) {
        advance(0.001)
        let command = RaiseByHand(
            counterKey: "fence:a",
            raisedFencesKey: "raised-fences",
            atLeast: token,
            counterLifeMilliseconds: Self.week,
            nowMicroseconds: node.clock.microseconds,
            minimumLeadMicroseconds: 15_000_000
        )
        #expect(node.server.execute(.raiseByHand(command), wholeScript: true).integer ?? 0 >= token)
    }

    private func tokensIncrease(_ steps: [Step], without key: String?) -> Bool {
        node.server.flushAll()
        node.enrol()
        var highest = grant()
        let first = highest
        for step in steps + [.grant] {
            if key == "high-water" { node.server.delete("high-water") }
            // A copy that never expires reveals nothing.
            if key == "high-water-recent" { _ = node.server.execute(["SET", "high-water-recent", ""]) }
            var token: Int64?
            switch step {
            case .grant: token = grant()
            case .grantTogether: token = grant(["a", "b"])
            case .grantForADay: token = grant(life: Self.week / 7)
            case .raiseToFirstToken: for token in [1, first] { raise(to: token) }
            case .grantOfAnotherName: grant(["b"])
            case .manyGrants:
                advance(23)
                if life() != -2 { token = node.server.execute(["INCRBY", "fence:a", "2000000"]).integer }
            case .waitForRefresh: advance(67)
            case .waitForExpiry: advance(311)
            case .shortStepBack: advance(-29)
            case .longStepBack: advance(-3_600)
            case .returnAfterExpiry:
                advance(311)
                advance(-311.001)
            }
            guard let token else { continue }
            guard token > highest else { return false }
            highest = token
        }
        return true
    }

    @Test(arguments: [nil, "high-water", "high-water-recent"])
    func tokensIncreaseInEveryOrderOfSteps(without key: String?) {
        let sequences = (0..<4).reduce([[Step]()]) { shorter, _ in
            shorter.flatMap { steps in Step.allCases.map { steps + [$0] } }
        }
        let violation = sequences.first { !tokensIncrease($0, without: key) }
        #expect((violation == nil) == (key == nil), "\(violation ?? [])")
    }

    @Test(arguments: [["a"], ["a", "b"]])
    func aCounterStaysWhileItsNameIsUsed(names: [String]) {
        for _ in 0..<100 {
            grant(names)
            #expect((240_000...300_000).contains(life() ?? 0))
            advance(7)
        }
        advance(300)
        #expect(node.server.keyNames == ["high-water", "node"])
    }

    @Test(arguments: [["a"], ["a", "b"]])
    func aRefreshKeepsAnExplicitLife(names: [String]) {
        grant(life: Self.week)
        advance(100)
        grant(names)
        #expect(life() == Self.week - 100_001)
    }

    @Test(arguments: [["a"], ["a", "b"]])
    func anExplicitLifeAppliesToAnExistingCounter(names: [String]) {
        grant(names)
        advance(100)
        grant(names, life: Self.week)
        #expect(life() == Self.week - 100_000)
    }

    @Test(arguments: [(3_000.0, false, true), (4_000, false, false), (4_000, true, true)])
    func aCounterIsListedUntilTheClockHasPassedIt(delay: Double, isEvicted: Bool, isListed: Bool) {
        grant(["b"])
        advance(-3_600)
        raise(to: grant())
        if isEvicted { node.server.delete("fence:a") }
        advance(delay)
        grant(["c"])
        #expect(node.server.keyNames.contains("raised-fences") == isListed)
    }

    @Test
    func aQuarantineOutlastsTheEffectOfAnEvictedCopy() {
        grant(["b"])
        node.server.delete("high-water-recent")
        grant(["c"])
        advance(31.3)
        #expect(grant() == node.clock.microseconds + 1)
    }

    @Test
    func aRaisedFenceAffectsOnlyNamesThatAreLockedWithIt() {
        let raised = node.clock.microseconds + 3_600_000_000
        _ = node.server.execute(["SET", "fence:a", "\(raised)"])
        #expect(grant(["a", "b"]) > raised)
        #expect(life(of: "b") ?? 0 > Self.week)
        #expect(grant(["c"]) == node.clock.microseconds + 1)
    }

    @Test(arguments: [3_600.0, -3_600])
    func aClockThatTheClientContradictsDoesNotMoveTheMark(step: Double) {
        let time = grant()
        advance(step)
        grant(["b"], proposal: time)
        advance(32 - step)
        #expect(grant(["c"]) == node.clock.microseconds + 1)
    }

    @Test(arguments: [["SET", "high-water", "foreign"], ["ZADD", "high-water", "1", "foreign"]])
    func countersStayForAWeekWithoutAMark(command: [String]) {
        _ = node.server.execute(command)
        #expect(grant() > 0)
        #expect(life() == Self.week)
    }
}
