// SPDX-License-Identifier: Apache-2.0

import LockCore
import MutationSwitch

/// One exploration of waiting: every order of the steps that its bounds allow, breadth first.
///
/// Each state is judged as it is. Each state in which nothing is on its way, or at the bounds, is also run to a calm end, in which every
/// waiter must get the lock: at once, or by its own timer if a wake-up was lost.
struct WaitingRun {
    struct Result {
        /// What is wrong, and the shortest way there.
        var violation: (WaitingViolation, steps: [WaitingStep])?
        var isFinished = true
        var states = 1
        var transitions = 0
        var depth = 0
        /// How many of the states were run to a calm end.
        var calmEnds = 0
    }

    /// The states of one level are kept whole: the run must end before the memory does.
    private static let widestLevel = 1_000_000

    let name: String
    let bounds: WaitingBounds
    /// The mistake that the run must find.
    var mistake: PlantedBug?

    func explore(limits: ExplorerLimits = ExplorerLimits()) -> Result {
        if let mistake { Mutant(mistake: .client(mistake)).plant(true) }
        defer { if let mistake { Mutant(mistake: .client(mistake)).plant(false) } }
        let deadline = ContinuousClock.now + limits.time
        var result = Result()
        var level = [(state: WaitingState(bounds), way: Way?.none)]
        // Hashes of 64 bits, as a state takes 2 KB. The chance that two of five million states share one is below 1 in a million.
        var seen: Set = [level[0].state.hashValue]
        while !level.isEmpty {
            result.depth += 1
            for (state, way) in exchange(&level, with: []) {
                for step in state.steps {
                    var next = state
                    next.take(step)
                    result.transitions += 1
                    guard seen.insert(next.hashValue).inserted else { continue }
                    result.states += 1
                    let endsCalmly = next.isQuiet || !next.isWithinBounds
                    if endsCalmly { result.calmEnds += 1 }
                    let way = Way(step, after: way)
                    result.violation = (next.judge() ?? (endsCalmly ? next.judgeCalmEnd() : nil)).map {
                        ($0, way.steps)
                    }
                    result.isFinished =
                        result.states < limits.worlds && level.count < Self.widestLevel
                        && ContinuousClock.now < deadline
                    guard result.violation == nil, result.isFinished else { return result }
                    if next.isWithinBounds { level.append((next, way)) }
                }
            }
        }
        return result
    }

    func isPassed(_ result: Result) -> Bool {
        mistake == nil ? result.violation == nil && result.isFinished : result.violation != nil
    }

    /// The steps that led to a state, from the last one back.
    private final class Way {
        let step: WaitingStep
        let before: Way?

        init(_ step: WaitingStep, after before: Way?) {
            self.step = step
            self.before = before
        }

        var steps: [WaitingStep] { sequence(first: self, next: \.before).map(\.step).reversed() }
    }
}

extension WaitingRun {
    private static let plain = WaitingLine.Waiter()
    private static let fair = WaitingLine.Waiter(isFair: true)
    private static let impatient = WaitingLine.Waiter(isPatient: false)

    private static let departures = WaitingBounds(tasks: [[plain, plain], [plain, plain]], departures: 2)
    private static let lossyWakeUps = WaitingBounds(
        tasks: [[plain, plain], [plain]],
        earlyTimers: 2,
        lostWakeUps: 1,
        doubledWakeUps: 1
    )
    private static let fairWaiters = WaitingBounds(
        tasks: [[fair, fair], [fair]],
        earlyTimers: 1,
        departures: 1,
        lostWakeUps: 1,
        crashes: 1
    )

    /// The runs in which nothing may go wrong.
    static let sound = [
        WaitingRun(name: "hand-over, cancellation, deadlines", bounds: departures),
        WaitingRun(name: "wake-ups lost, doubled and late", bounds: lossyWakeUps),
        WaitingRun(name: "fair waiters, a client that dies", bounds: fairWaiters),
        WaitingRun(
            name: "a waiter that does not wait, a lost lease, a lost subscription",
            bounds: .init(tasks: [[plain, impatient], [plain]], earlyTimers: 1, lostSubscriptions: 1, lostLeases: 1)
        ),
        WaitingRun(name: "two nodes, split votes, 5 rounds each", bounds: .init(nodeCount: 2, mostRounds: 5)),
        WaitingRun(
            name: "two nodes, faults",
            bounds: .init(
                nodeCount: 2,
                areCommandsInstant: true,
                earlyTimers: 1,
                departures: 1,
                lostWakeUps: 1,
                doubledWakeUps: 1,
                lostSubscriptions: 1
            )
        ),
        WaitingRun(
            name: "three nodes, faults",
            bounds: .init(nodeCount: 3, areCommandsInstant: true, earlyTimers: 1, departures: 1, lostWakeUps: 1)
        ),
    ]

    /// Mistakes in the waiting line, each within the bounds of a sound run.
    static let mistaken = [
        (PlantedBug.lineForgotten, departures), (.holderForgetsWaiters, departures), (.placeNotGivenUp, departures),
        (.wakeUpIgnored, departures), (.neverLooksForItself, lossyWakeUps), (.hintForgotten, fairWaiters),
    ].map { WaitingRun(name: $0.rawValue, bounds: $1, mistake: $0) }
}
