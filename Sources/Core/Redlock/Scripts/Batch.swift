// SPDX-License-Identifier: Apache-2.0

package import Hiredis

/// Commands of one type for different tasks, which a node carries out in one call of a script.
///
/// Most of the time that a node needs for a script goes into calling it. The keys end up as if each command had been sent alone.
package struct Batch<Command: BatchedCommand>: Sendable {
    /// A node serves no other client during a batch.
    static var capacity: Int { 64 }

    /// What all commands have in common.
    let template: Command
    var members: [(name: ResourceName, ownerToken: OwnerToken)] = []

    init(template: Command) { self.template = template }

    package init(_ commands: [Command]) {
        template = commands[0]
        members = commands.map { ($0.keys.lock.firstName, $0.ownerToken) }
    }

    package var commands: [Command] { members.indices.map { self[$0] } }

    subscript(index: Int) -> Command {
        var command: Command = template
        command.keys = template.keys.profile.keys(of: .exclusive(members[index].name))
        command.ownerToken = members[index].ownerToken
        return command
    }

    var isStandard: Bool { template.keys.profile.isStandard }
}

/// A node's reply to a batch: the answer to most commands, and then each other answer behind its number, counted from 1.
package struct BatchAnswers {
    let common: RESPValue
    private(set) var exceptions: [Int: RESPValue] = [:]

    /// Reads a reply; that to a single command is from its own script.
    ///
    /// An error, or 0 for another record, applies to all commands.
    package init(_ reply: RESPValue, count: Int) {
        guard count > 1, reply.error == nil, reply != .integer(0) else {
            common = reply
            return
        }
        // A malformed reply must not count as a grant.
        guard case .array(let parts) = reply, !parts.count.isMultiple(of: 2) else {
            common = .null
            return
        }
        for place in stride(from: 1, to: parts.count, by: 2) {
            guard let number = parts[place].integer, (1...Int64(count)).contains(number) else {
                (common, exceptions) = (.null, [:])
                return
            }
            exceptions[Int(number) - 1] = parts[place + 1]
        }
        common = parts[0]
    }

    package subscript(index: Int) -> RESPValue { exceptions[index] ?? common }
}

/// A command that can be a part of a batch.
package protocol BatchedCommand: Sendable {
    var keys: LockKeys { get set }
    var ownerToken: OwnerToken { get set }

    /// Whether the script for batches does what this command asks for.
    var fitsBatch: Bool { get }

    /// Whether all that a batch says only once is the same for both.
    func canShareBatch(with other: Self) -> Bool

    /// The command for one member, or for several.
    static func command(for batch: Batch<Self>) -> NodeCommand
}

extension Acquire: BatchedCommand {
    package var fitsBatch: Bool { keys.profile.isStandard && keys.lock.isExclusive && turn == nil }

    /// The proposal is that of the first command: the others were made microseconds later.
    package func canShareBatch(with other: Acquire) -> Bool {
        ttlMilliseconds == other.ttlMilliseconds && tokenCount == other.tokenCount && recordIDs == other.recordIDs
    }

    package static func command(for batch: Batch<Acquire>) -> NodeCommand {
        batch.members.count == 1 ? .acquire(batch[0]) : .acquireBatch(batch)
    }
}

extension Release: BatchedCommand {
    package var fitsBatch: Bool { keys.lock.isExclusive && heir == nil }

    package func canShareBatch(with other: Release) -> Bool { turnMilliseconds == other.turnMilliseconds }

    package static func command(for batch: Batch<Release>) -> NodeCommand {
        batch.members.count == 1 ? .release(batch[0]) : .releaseBatch(batch)
    }
}

extension LockKind {
    var isExclusive: Bool {
        if case .exclusive = self { true } else { false }
    }
}

extension ScriptParameter {
    /// What the template of a batch has for a parameter.
    static func shared<Single>(_ parameter: ScriptParameter<Single>) -> Self where Command == Batch<Single> {
        guard case .one(let name) = parameter.binding else {
            preconditionFailure("only what is always there is shared")
        }
        return Self(binding: .one(name)) { parameter.encode($0.template, &$1) }
    }

    /// The keys of all members in the first role, then those in the second, and so on.
    static func rows<Single>(_ roles: @escaping @Sendable (Single) -> [LockKeys.Role]) -> Self
    where Command == Batch<Single> {
        Self(binding: .eachLock([]), count: { roles($0.template).count * $0.members.count }) { batch, encoder in
            for role in roles(batch.template) {
                let start: [UInt8] = Array(batch.template.keys.start(of: role).utf8)
                start.withUnsafeBytes { start in
                    for index in batch.members.indices { encoder.append(start, batch.members[index].name.text) }
                }
            }
        }
    }

    /// The owner tokens of all members, and then their buckets.
    static func ownerTokens<Single>(withBuckets: Bool) -> Self where Command == Batch<Single> {
        Self(binding: .eachLock([]), count: { $0.members.count }) { batch, encoder in
            for index in batch.members.indices { encoder.append(batch.members[index].ownerToken.secretText) }
            guard withBuckets else { return }
            for index in batch.members.indices { encoder.append(Int64(batch.members[index].name.bucket)) }
        }
    }
}
