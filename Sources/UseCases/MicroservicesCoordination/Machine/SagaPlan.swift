// SPDX-License-Identifier: Apache-2.0

/// The name and version number of a saga definition.
public struct SagaVersion: Hashable, Sendable, CustomStringConvertible {
    /// The name of the definition.
    public let name: String
    /// The number of the version, from 1.
    public let number: Int

    /// The name and number, such as `place-order@3`.
    public var description: String { "\(name)@\(number)" }
}

/// The structure of a saga definition, without the code of its steps.
///
/// The log stores it, so that changed steps are detected and operator commands work without the saga's code.
package struct SagaPlan: Hashable, Sendable, Codable {
    package enum Role: String, Sendable, Codable {
        case compensable
        /// A pivot that may be called again.
        case pivot
        /// A pivot whose outcome is determined by an inquiry if its response is lost.
        case askablePivot
        /// A pivot that an operator must resolve if its response is lost.
        case unrepeatablePivot
        case retriable

        var isPivot: Bool { self != .compensable && self != .retriable }
        package var isRepeatable: Bool { self != .askablePivot && self != .unrepeatablePivot }
    }

    /// A group of steps that are called concurrently.
    package struct Stage: Hashable, Sendable, Codable {
        package let role: Role
        package let steps: [String]
        /// The kind of wait, if the stage's only step is a timer or an event.
        package var wait: Wait?
    }

    package enum Wait: String, Sendable, Codable {
        case timer
        case event
        /// An event whose timeout lets the saga continue.
        case optionalEvent
    }

    let name: String
    var number: Int
    package let stages: [Stage]
    let shardCount: Int
    let compensationOrder: CompensationOrder
    /// True for the plan of a ``DelayedJob``, and otherwise absent.
    var isJob: Bool?

    package var version: SagaVersion { SagaVersion(name: name, number: number) }

    package func wait(of step: String) -> Wait? { stages.first { $0.steps.contains(step) }?.wait }

    var hasWaits: Bool { stages.contains { $0.wait != nil } }

    var shards: [String] { (0..<shardCount).map { "\(version)/\($0)" } }

    package func shard(of saga: SagaID) -> String { "\(version)/\(saga.shardNumber(of: shardCount))" }

    /// A readable description, for the error that reports a difference between two plans.
    var summary: String {
        stages.map { "\($0.steps.joined(separator: " + ")) (\($0.wait?.rawValue ?? $0.role.rawValue))" }.joined(
            separator: ", "
        )
            + "; \(shardCount) shards; compensation order \(compensationOrder)" + (isJob == true ? "; a job" : "")
    }

    func validate() throws(SagaError) {
        func require(_ condition: Bool, _ rule: String) throws(SagaError) {
            if !condition { throw SagaError(.invalidArgument, "\(version) cannot be used: \(rule)") }
        }
        let steps = stages.flatMap(\.steps)
        try validateName(name, of: "a saga")
        for step in steps { try validateName(step, of: "a step") }
        try require(number >= 1, "versions begin with 1")
        try require((1...1_024).contains(shardCount), "it needs 1 to 1,024 shards")
        try require(!steps.isEmpty, "it needs a step")
        try require(Set(steps).count == steps.count, "each step needs a name of its own")
        try require(
            stages.allSatisfy { !$0.role.isPivot || $0.steps.count == 1 },
            "the pivot must be alone in its stage"
        )
        try require(
            stages.drop { $0.role == .compensable }.dropFirst().allSatisfy { $0.role == .retriable },
            "first come the steps with a compensation, then at most one pivot, then the retriable steps"
        )
    }
}

/// The handling of earlier steps while a compensation is stuck.
@nonexhaustive public enum CompensationOrder: String, Hashable, Sendable, Codable {
    /// Compensates earlier steps anyway, so that as little as possible waits for an operator; this is the default.
    case skippingStuckSteps
    /// Makes earlier steps wait, so that no step is compensated before the steps that followed it.
    case strict
}
