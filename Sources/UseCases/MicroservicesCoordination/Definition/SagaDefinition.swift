// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// The steps of one version of a saga.
///
/// Changing the names, order or kinds of steps, the shard count or the compensation order needs a new version, as does
/// a type change other than a new optional field. Step code, URLs, timeouts and retry policies may change freely.
///
/// Keep the old version deployed until it has no open sagas, or add ``migrating(from:_:)``. Sagas without a coordinator
/// for their version are orphaned, and wait beyond their deadline.
public struct SagaDefinition<Input: Codable & Equatable & Sendable>: SagaDefining {
    /// The definition without the type of its input.
    public private(set) var erased: AnySagaDefinition

    /// Creates and validates a definition.
    ///
    /// - Parameters:
    ///   - name: 1 to 100 ASCII letters, digits, `-`, `_` or `.`; the same rule applies to steps and participants.
    ///   - version: A number from 1.
    ///   - shards: The number of partitions of its sagas, from 1 to 1,024; 32 by default. Each costs one long-held
    ///     lock, and at most this many processes share the work.
    ///   - compensationOrder: Whether earlier steps wait for a stuck compensation; by default they do not.
    ///   - retryPolicy: The backoff and attempt limit for failed calls.
    ///   - stages: The steps in order: at least one, with unique names.
    /// - Throws: ``SagaError`` with `invalidArgument`, whose message names the violated rule.
    public init(
        _ name: String,
        version: Int,
        shards: Int = 32,
        compensationOrder: CompensationOrder = .skippingStuckSteps,
        retryPolicy: SagaRetryPolicy = SagaRetryPolicy(),
        stages: [SagaStage<Input>]
    ) throws(SagaError) {
        var isPastPivot: Bool = false
        let plannedStages = try stages.map { stage throws(SagaError) in
            guard let role = stage.steps.first?.role, stage.steps.allSatisfy({ $0.role == role }) else {
                throw SagaError(
                    .invalidArgument,
                    "a parallel stage of \(name) needs at least one step, and all of one kind"
                )
            }
            isPastPivot = isPastPivot || role != .compensable
            guard let wait = stage.steps.compactMap(\.wait).first else {
                return SagaPlan.Stage(role: role, steps: stage.steps.map(\.name).sorted())
            }
            guard stage.steps.count == 1, stage.lockNames.isEmpty else {
                throw SagaError(
                    .invalidArgument,
                    "a timer or an event of \(name) must be alone in its stage, and cannot hold locks"
                )
            }
            return SagaPlan.Stage(
                role: isPastPivot ? .retriable : .compensable,
                steps: [stage.steps[0].name],
                wait: wait.kind
            )
        }
        let plan = SagaPlan(
            name: name,
            number: version,
            stages: plannedStages,
            shardCount: shards,
            compensationOrder: compensationOrder
        )
        try plan.validate()
        try retryPolicy.validate()
        erased = AnySagaDefinition(plan: plan, planText: try? StoredJSON.text(of: plan), retryPolicy: retryPolicy)
        for stage in stages {
            for step in stage.steps {
                try step.validateLimits()
                erased.timeouts[step.name] = step.timeout
                erased.stepPolicies[step.name] = step.retryPolicy
                if let wait = step.wait {
                    erased.waits[step.name] = { try wait.duration(SagaJSON.value(Input.self, of: $0, "the input"), $1) }
                }
                for (operation, action) in step.actions {
                    try validateName(action.participant, of: "a participant")
                    erased.handlers[PlannedCall(step: step.name, operation: operation)] = CallHandler(action, in: stage)
                }
            }
        }
    }

    func markedAsJob() -> SagaDefinition {
        var definition: SagaDefinition = self
        definition.erased.plan.isJob = true
        definition.erased.planText = try? StoredJSON.text(of: definition.erased.plan)
        return definition
    }

    /// Returns a definition that takes over the open sagas of an older version.
    ///
    /// Sagas move irreversibly, once no coordinator has run that version for one lock TTL; a stuck saga moves when it
    /// is retried. Only the input is converted, and migrations do not chain. Stages already reached must keep their
    /// names, positions, kinds and barriers. If their plan differs, or `convert` throws, the saga becomes stuck.
    ///
    /// - Parameters:
    ///   - version: The older version.
    ///   - convert: Converts the old input; it may be called several times.
    /// - Throws: ``SagaError`` with `invalidArgument` if that version is not older.
    public func migrating<Former: Decodable & Sendable>(
        from version: Int,
        _ convert: @escaping @Sendable (Former) throws -> Input
    ) throws(SagaError) -> SagaDefinition {
        guard (1..<erased.plan.number).contains(version) else {
            throw SagaError(
                .invalidArgument,
                "\(erased.plan.version) can migrate only from older versions, not \(version)"
            )
        }
        var definition = self
        definition.erased.migrations[SagaVersion(name: erased.plan.name, number: version)] = { text in
            try SagaJSON.text(of: convert(SagaJSON.value(Former.self, of: text, "the input")), "the migrated input")
        }
        return definition
    }
}

/// A ``SagaDefinition`` with any input type, so that a coordinator can accept several.
public protocol SagaDefining: Sendable {
    /// The definition without the type of its input.
    var erased: AnySagaDefinition { get }
}

/// A type-erased ``SagaDefinition``, whose input is the JSON stored in the log.
public struct AnySagaDefinition: Sendable {
    package fileprivate(set) var plan: SagaPlan
    /// The plan as the JSON that the log stores.
    fileprivate(set) var planText: String?
    let retryPolicy: SagaRetryPolicy
    /// The retry policies of the steps that have their own.
    fileprivate(set) var stepPolicies: [String: SagaRetryPolicy] = [:]
    /// The timeouts of the steps that have their own.
    fileprivate(set) var timeouts: [String: Duration] = [:]
    fileprivate var handlers: [PlannedCall: CallHandler] = [:]
    /// The functions that convert the JSON input of each older version.
    fileprivate(set) var migrations: [SagaVersion: @Sendable (String) throws -> String] = [:]

    fileprivate var waits: [String: @Sendable (_ input: String, _ now: UnixTime) throws -> Duration] = [:]

    /// Returns the maximum total wait of the steps, capped at a thousand years to keep deadlines representable.
    func waitTime(of steps: some Sequence<String>, input: String, at now: UnixTime) throws -> Duration {
        guard !waits.isEmpty else { return .zero }
        let cap: Duration = .seconds(1_000 * 366 * 86_400)
        return try steps.reduce(.zero) { min(cap, $0 + max(.zero, try waits[$1]?(input, now) ?? .zero)) }
    }

    /// A copy of the definition with the next version number, to which the crash tester migrates.
    package var nextVersion: AnySagaDefinition {
        var next: AnySagaDefinition = self
        next.plan.number += 1
        next.planText = try? StoredJSON.text(of: next.plan)
        return next
    }

    func handler(of call: PlannedCall) -> CallHandler {
        // An inquiry without its own handler is sent to the action.
        let operations: [SagaCall.Operation] =
            call.operation == .inquiry ? [.inquiry, .action, .retriableAction] : [call.operation]
        guard let code = operations.lazy.compactMap({ handlers[PlannedCall(step: call.step, operation: $0)] }).first
        else {
            preconditionFailure("\(plan.version) plans a call without code: \(call)")
        }
        return code
    }
}

/// The type-erased code of one operation of a step, which takes the saga's input as JSON.
struct CallHandler: Sendable {
    let participant: String
    /// Returns the names of the locks that the step's stage must hold.
    let lockNames: @Sendable (_ input: String) throws -> [String]
    let perform: @Sendable (SagaContext<String>) async throws -> BarrierOutcome

    fileprivate init<Input: Decodable>(_ action: SagaAction<Input>, in stage: SagaStage<Input>) {
        @Sendable func decoded(_ text: String) throws -> Input { try SagaJSON.value(Input.self, of: text, "the input") }
        participant = action.participant
        lockNames = { text in try stage.lockNames.flatMap { try $0(decoded(text)) } }
        perform = { saga in
            try await action.perform(
                SagaContext(input: decoded(saga.input), call: saga.call, answers: saga.answers, grant: saga.grant)
            )
        }
    }
}
