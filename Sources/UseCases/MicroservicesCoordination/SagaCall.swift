// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
public import Redlock

/// What a coordinator tells a participant with each request, and what the barrier decides by.
///
/// It is `Codable`, for transports other than HTTP. It is no proof of who calls: let only coordinators reach the participant.
public struct SagaCall: Hashable, Sendable, Codable {
    /// What the participant is to do.
    @nonexhaustive public enum Operation: String, Hashable, Sendable, Codable {
        /// Do the step, or refuse it for good.
        case action
        /// Do a step that must succeed. A refusal is not kept, so that a later attempt can succeed.
        case retriableAction
        /// Undo the step.
        case compensation
        /// Tell the answer of the action; if it has not come, never let it pass.
        case inquiry
    }

    /// The saga.
    public let saga: SagaID
    /// The name of the step.
    public let step: String
    /// What the participant is to do.
    public let operation: Operation
    /// The name of the lock under which the coordinator drives the saga.
    public let shard: String
    /// The token of that lock.
    public let fencingToken: FencingToken
    /// The deadline of the saga, by the clock of its log.
    public let deadline: Date

    /// A key for services that know repeats by a key of their own: the same for each attempt, and for each coordinator.
    ///
    /// An inquiry has the key of the action that it asks about.
    public var idempotencyKey: String { "\(saga)/\(step)" + (operation == .compensation ? "/compensation" : "") }

    /// A call that was received, or is made up by a test.
    public init(
        saga: SagaID,
        step: String,
        operation: Operation,
        shard: String,
        fencingToken: FencingToken,
        deadline: Date
    ) {
        (self.saga, self.step, self.operation) = (saga, step, operation)
        (self.shard, self.fencingToken, self.deadline) = (shard, fencingToken, deadline)
    }

    /// Throws for a call that was sent to the wrong code: a compensation that runs the action would charge twice.
    func require(isCompensation: Bool) throws(SagaError) {
        guard isCompensation != (operation == .compensation) else { return }
        throw SagaError(
            .invalidArgument,
            "the \(operation) of \(step) was sent to the code of \(isCompensation ? "a compensation" : "an action"): "
                + "an action needs `run` of its barrier, and a compensation needs `compensate`"
        )
    }

    /// Throws for what no coordinator can have sent.
    package func validate() throws(SagaError) {
        try validateName(step, of: "a step")
        guard (1...512).contains(shard.utf8.count), !shard.containsControlCharacters,
            (1...(1 << 53)).contains(fencingToken.rawValue), (0...1e12).contains(deadline.timeIntervalSince1970)
        else {
            throw SagaError(.invalidArgument, "the shard, the fencing token or the deadline of the call cannot be used")
        }
    }
}

/// Names stand in headers, in the names of locks and on command lines: they need no quoting in any of them.
func validateName(_ name: String, of owner: String) throws(SagaError) {
    let isPlain = name.utf8.allSatisfy { byte in
        switch Unicode.Scalar(byte) {
        case "a"..."z", "A"..."Z", "0"..."9", "-", "_", ".": true
        default: false
        }
    }
    guard isPlain, (1...100).contains(name.utf8.count) else {
        throw SagaError(
            .invalidArgument,
            "\"\(name.printable())\" cannot be the name of \(owner): use 1 to 100 of a-z, A-Z, 0-9, \"-\", \"_\" and \".\""
        )
    }
}
