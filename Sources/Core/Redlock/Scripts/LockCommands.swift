// SPDX-License-Identifier: Apache-2.0

import Hiredis
package import LockCore

/// Set the lock and take the next tokens of its bucket, if the lock is free and the node's record is the admitted one.
package struct Acquire: OwnerCommand {
    /// Where a client stands among the waiters.
    package struct Turn: Sendable {
        package var member: QueueMember
        /// Waiters with lower tickets have their turn first.
        package var ticket: Int64
        /// Whether the node refuses the lock while it is another client's turn.
        package var isFair: Bool
        /// How long a woken client has to take the lock.
        package var milliseconds: Int64
    }

    package var keys: LockKeys
    package var ownerToken: OwnerToken
    package var ttlMilliseconds: Int64
    /// The id of the admitted record, for each node.
    package var recordIDs: [RecordID]
    package var proposal: TokenBuckets.Proposal
    /// How many tokens the grant takes; only one name that is locked alone can take another number than always.
    package var tokenCount = TokenBuckets.tokensPerGrant
    /// Nil for a client that neither has a place in the queue nor respects the places of others.
    package var turn: Turn?
    /// The slot with which a node begins to look for a free one.
    package var firstSlot = 0
    /// Whether to declare the keys of every possible slot, because the holders may have agreed on more than this client.
    package var declaresAllSlots: Bool = false
    /// How long a node remembers the number of slots.
    package var agreementMilliseconds: Int64 = 300_000

    /// Whether the token is stored beside the lock: a block of one token has only one holder.
    package var notesToken: Bool { tokenCount == 1 }

    /// Nil in the compatible profile, which needs none.
    var script: CommandScript<Acquire>? { turn == nil ? keys.scripts?.acquire : keys.scripts?.acquireInTurn }
}

/// Raise the buckets to the end of a block of tokens, if the locks are still held.
package struct Raise: OwnerCommand {
    package var keys: LockKeys
    package var ownerToken: OwnerToken
    package var blockEnd: Int64
    /// If set, the block has one token, which is stored beside the lock for this time.
    package var noteMilliseconds: Int64?
}

/// Raise the life of a lock to the TTL if it is held; never create it, never shorten its life.
package struct Extend: OwnerCommand {
    package var keys: LockKeys
    package var ownerToken: OwnerToken
    package var ttlMilliseconds: Int64
}

/// Set a lock again where it is missing, and raise its bucket to the end of the lease's block.
package struct Repair: OwnerCommand {
    package var keys: LockKeys
    package var ownerToken: OwnerToken
    package var ttlMilliseconds: Int64
    /// Of no account for a share, which has no token.
    package var blockEnd: Int64
    /// How long a node remembers the number of slots.
    package var agreementMilliseconds: Int64 = 300_000
}

/// Set the life of a lock that is held to exactly the rest of its minimum hold, and have the first waiters look then.
package struct Keep: OwnerCommand {
    package var keys: LockKeys
    package var ownerToken: OwnerToken
    package var lifeMilliseconds: Int64
}

/// Delete a lock if it is held, and wake the first waiter.
package struct Release: OwnerCommand {
    package var keys: LockKeys
    package var ownerToken: OwnerToken
    /// How long the woken client has to take the lock.
    package var turnMilliseconds: Int64
    /// The member that is woken in place of the first, if it waits.
    package var heir: QueueMember?
}

/// Take a place in the queue of a lock, or renew it.
package struct Enqueue: LockCommand {
    package var keys: LockKeys
    package var member: QueueMember
    /// Waiters with lower tickets are woken first.
    package var ticket: Int64
    /// After which time the client is taken for gone, unless it has renewed its place.
    package var lifeMilliseconds: Int64
    /// Whether the place is taken even if the lock is free, because another client is about to take the lock.
    package var isEvenIfFree: Bool
}

/// Give up a place in the queue of a lock.
package struct LeaveQueue: LockCommand {
    package var keys: LockKeys
    package var member: QueueMember
    /// How long a client that is woken instead has to take the lock.
    package var turnMilliseconds: Int64
}

// MARK: Parameters that several scripts have

extension ScriptParameter<Acquire> {
    static let ttl = number("ttl") { $0.ttlMilliseconds }

    /// What `Lua.propose` takes, and at the end the id of the admitted record.
    static let admission = encoded("admission") { command, encoder in
        let first: Int64 = max(1, command.proposal.microseconds)
        encoder.append(
            first,
            first + command.tokenCount - 1,
            command.proposal.toleranceMicroseconds,
            command.tokenCount,
            CommandEncoder.recordIDBlank
        )
        encoder.markBlank()
    }

    static let optionalHolderToken: Self = Self(
        binding: .optional("holderToken", default: ""),
        count: { $0.notesToken ? 1 : 0 },
        encode: { if $0.notesToken { $0.keys.append(.holderToken, to: &$1) } }
    )

    static let turn: [Self] = [
        text("member") { $0.turn?.member.text ?? "" },
        number("ticket") { $0.turn?.ticket ?? 0 },
        flag("isFair") { $0.turn?.isFair ?? false },
        number("turnTime") { $0.turn?.milliseconds ?? 0 },
        channels,
    ]
}

extension ScriptParameter<Release> {
    /// Stands for no heir.
    static let noHeir = "-"

    static let turnTime = number("turnTime") { $0.turnMilliseconds }
}

extension ScriptParameter<Enqueue> {
    static let place: [Self] = [
        text("member") { $0.member.text },
        number("ticket") { $0.ticket },
        number("placeLife") { $0.lifeMilliseconds },
        flag("isEvenIfFree") { $0.isEvenIfFree },
    ]
}

extension ScriptParameter<LeaveQueue> {
    static let leaving: [Self] = [
        text("member") { $0.member.text }, channels, number("turnTime") { $0.turnMilliseconds },
    ]
}
