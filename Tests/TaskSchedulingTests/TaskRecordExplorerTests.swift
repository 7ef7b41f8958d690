// SPDX-License-Identifier: Apache-2.0

import Redlock
import TestSupport
import Testing

@testable import TaskScheduling

/// Tries everything that can happen to a task in a small world, breadth first: crashes, lost answers, locks that end too early,
/// workers that are late, pauses, triggers, deploys and backfills, in every order.
@Suite
struct TaskRecordExplorerTests {
    private static let deliveries: [Delivery] = [
        .atMostOnce, .atLeastOnce(attempts: 2, backoff: .constant(.seconds(1))),
    ]

    private static let wishes: [[RecordWorld.Wish]] = [
        [.deploy, .trigger],
        [.pause, .resume, .trigger, .triggerAgain],
        [.pause, .resumeAndCatchUp, .backfill],
    ]

    @Test(.tags(.long), arguments: [WhileRunning.skip, .bufferOne, .allow(2), .cancelOther()])
    func everyTimeIsAccountedForWhateverHappens(rule: WhileRunning) throws {
        for delivery in Self.deliveries {
            for catchUp in [CatchUp.latest(within: .seconds(2)), .all(within: .seconds(10), atMost: 2)] {
                let rules = try RecordRules(delivery: delivery, whileRunning: rule, catchUp: catchUp)
                for wishes in Self.wishes {
                    let world = RecordWorld(rules, faultCount: 2, wishes: wishes)
                    let story = Self.shortestWayToFail(from: world, stateCount: Repetition.count(60_000))
                    #expect(story == nil, "\(delivery), \(catchUp)")
                }
            }
        }
    }

    @Test(arguments: [(WhileRunning.skip, WhileRunning.allow(2)), (.allow(2), .skip), (.bufferOne, .cancelOther())])
    func alsoWhenADeployChangesHowManyRun(before: WhileRunning, after: WhileRunning) throws {
        let rules = try RecordRules(
            delivery: Self.deliveries[1],
            whileRunning: before,
            newWhileRunning: after,
            catchUp: .latest(within: .seconds(2))
        )
        let world = RecordWorld(rules, faultCount: 2, wishes: [.deploy])
        #expect(Self.shortestWayToFail(from: world, stateCount: Repetition.count(200_000)) == nil)
    }

    /// The control: with a mistake in the decisions, the same search finds a way to fail.
    @Test(arguments: RecordMistake.allCases)
    func findsAMistake(mistake: RecordMistake) throws {
        let rules = try RecordRules(
            delivery: Self.deliveries[1],
            whileRunning: [.otherSlotsTakenOver, .attemptsChangeSlots].contains(mistake) ? .allow(2) : .skip,
            catchUp: .latest(within: .seconds(2)),
            mistake: mistake
        )
        let world = RecordWorld(rules, faultCount: 2, wishes: [.deploy])
        #expect(Self.shortestWayToFail(from: world, stateCount: 100_000) != nil)
    }

    /// The steps from the first state to one in which something is wrong, and what that is; nil if there is none.
    ///
    /// - Parameter stateCount: how many states are looked at, at most.
    private static func shortestWayToFail(from first: RecordWorld, stateCount: Int) -> [String]? {
        var known: Set<Int> = [first.hashValue]
        var origins: [(previous: Int, step: RecordWorld.Step)] = []
        var current = [(world: first, number: -1)]
        while !current.isEmpty, known.count < stateCount {
            var following: [(world: RecordWorld, number: Int)] = []
            for (world, number) in current where known.count < stateCount {
                for step in world.steps {
                    do {
                        let next = try world.after(step)
                        guard known.insert(next.hashValue).inserted else { continue }
                        origins.append((number, step))
                        following.append((next, origins.count - 1))
                    } catch {
                        var story = ["\(step)", "\(error)"]
                        var number = number
                        while number >= 0 {
                            story.insert("\(origins[number].step)", at: 0)
                            number = origins[number].previous
                        }
                        return story
                    }
                }
            }
            current = following
        }
        return nil
    }
}
