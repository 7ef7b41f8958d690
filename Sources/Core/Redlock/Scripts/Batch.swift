// SPDX-License-Identifier: Apache-2.0

import Hiredis

/// Commands of one type for different tasks, which a node carries out in one call of a script.
///
/// Most of the time that a node needs for a script goes into calling it. The answer is a list with what each command
/// would have been answered alone, and the keys end up the same.
package struct Batch<Command: Sendable>: Sendable {
    /// So many commands a batch has at most: a node serves no other client meanwhile.
    static var capacity: Int { 64 }

    /// Two at least; they differ only in their lock and their owner token.
    package let commands: [Command]

    package init(_ commands: [Command]) {
        self.commands = commands
    }
}

/// A command that can be a part of a batch.
protocol BatchedCommand: OwnerCommand {
    /// Whether the script for batches does what this command asks for.
    var fitsBatch: Bool { get }

    /// Whether all that a batch says only once is the same for both.
    func canShareBatch(with other: Self) -> Bool

    var alone: NodeCommand { get }

    static func together(_ batch: Batch<Self>) -> NodeCommand
}

extension Acquire: BatchedCommand {
    var fitsBatch: Bool { keys.profile.isStandard && keys.lock.isExclusive && turn == nil }

    /// The time that is proposed for a lost counter is that of the first: the others were made microseconds later.
    func canShareBatch(with other: Acquire) -> Bool {
        ttlMilliseconds == other.ttlMilliseconds && tokenCount == other.tokenCount && recordIDs == other.recordIDs
            && seeding.lifeMilliseconds == other.seeding.lifeMilliseconds
            && seeding.isAutomatic == other.seeding.isAutomatic
    }

    var alone: NodeCommand { .acquire(self) }

    static func together(_ batch: Batch<Acquire>) -> NodeCommand { .acquireBatch(batch) }
}

extension Release: BatchedCommand {
    var fitsBatch: Bool { keys.lock.isExclusive && heir == nil }

    func canShareBatch(with other: Release) -> Bool { turnMilliseconds == other.turnMilliseconds }

    var alone: NodeCommand { .release(self) }

    static func together(_ batch: Batch<Release>) -> NodeCommand { .releaseBatch(batch) }
}

extension Batch where Command: LockCommand {
    var isStandard: Bool { commands[0].keys.profile.isStandard }
}

extension LockKind {
    fileprivate var isExclusive: Bool {
        if case .exclusive = self { true } else { false }
    }
}

extension ScriptParameter {
    /// What the first command of a batch has for a parameter.
    static func shared<Single>(_ parameter: ScriptParameter<Single>) -> Self where Command == Batch<Single> {
        guard case .one(let name) = parameter.binding else {
            preconditionFailure("only what is always there is shared")
        }
        return Self(binding: .one(name)) { parameter.encode($0.commands[0], &$1) }
    }

    /// These keys, for each command.
    static func eachCommand<Single: LockCommand>(_ roles: LockKeys.Role...) -> Self where Command == Batch<Single> {
        Self(binding: .eachLock(roles.map(\.rawValue)), count: { roles.count * $0.commands.count }) { batch, encoder in
            for command in batch.commands {
                for role in roles { command.keys.append(role, to: &encoder) }
            }
        }
    }

    /// `ownerToken`, for each command.
    static func eachOwnerToken<Single: OwnerCommand>() -> Self where Command == Batch<Single> {
        Self(binding: .eachLock(["ownerToken"]), count: { $0.commands.count }) { batch, encoder in
            for command in batch.commands { encoder.append(command.ownerToken.secretText) }
        }
    }
}
