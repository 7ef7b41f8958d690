// SPDX-License-Identifier: Apache-2.0

import MutationSwitch

/// A state that is kept whole, for models that run the client's own state machines.
protocol SearchState: Hashable {
    associatedtype Step
    associatedtype Violation: RawRepresentable<String>

    var steps: [Step] { get }
    var isWithinBounds: Bool { get }
    mutating func take(_ step: Step)
    /// A calm end is a state in which progress is checked as well.
    func check() -> (violation: Violation?, isCalmEnd: Bool)
}

/// Explores every order of steps, breadth first.
struct StateSearch<State: SearchState> {
    /// The first violation, and the shortest path to it.
    private(set) var violation: (State.Violation, steps: [State.Step])?
    private(set) var isFinished: Bool = true
    private(set) var states: Int = 1
    private(set) var transitions: Int = 0
    private(set) var depth: Int = 0
    private(set) var calmEnds: Int = 0

    /// Bounds the memory.
    private static var widestLevel: Int { 1_000_000 }

    init(from initial: State, mutant: PlantedBug?, limits: ExplorerLimits) {
        if let mutant { Mutant(mistake: .client(mutant)).plant(true) }
        defer { if let mutant { Mutant(mistake: .client(mutant)).plant(false) } }
        let deadline = ContinuousClock.now + limits.time
        var level: [(state: State, path: Path?)] = [(initial, nil)]
        // Hashes of 64 bits, as a state takes kilobytes. Among five million states, a collision is rarer than 1 in a million.
        var seen: Set = [initial.hashValue]
        while !level.isEmpty {
            depth += 1
            for (state, path) in exchange(&level, with: []) {
                for step in state.steps {
                    var next = state
                    next.take(step)
                    transitions += 1
                    guard seen.insert(next.hashValue).inserted else { continue }
                    states += 1
                    let (result, path) = (next.check(), Path(step, after: path))
                    if result.isCalmEnd { calmEnds += 1 }
                    violation = result.violation.map { ($0, path.steps) }
                    isFinished =
                        states < limits.worlds && level.count < Self.widestLevel && ContinuousClock.now < deadline
                    guard violation == nil, isFinished else { return }
                    if next.isWithinBounds { level.append((next, path)) }
                }
            }
        }
    }

    /// A search that never reaches a calm end proves nothing.
    func isPassed(expectingViolation: Bool) -> Bool {
        expectingViolation ? violation != nil : violation == nil && isFinished && calmEnds > 0
    }

    private final class Path {
        let step: State.Step
        let previous: Path?

        init(_ step: State.Step, after previous: Path?) { (self.step, self.previous) = (step, previous) }

        var steps: [State.Step] { sequence(first: self, next: \.previous).map(\.step).reversed() }
    }
}
