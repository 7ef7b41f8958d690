// SPDX-License-Identifier: Apache-2.0

import Hiredis
package import LockCore

/// A command that sets a lock and reserves the next fencing tokens of its bucket.
///
/// It succeeds only if the lock is free, and the node still has the record with which the client admitted it.
package struct Acquire: OwnerCommand {
    /// The client's entry in the lock's wait queue, and the rules for taking turns.
    package struct QueueOptions: Sendable {
        package var member: QueueMember
        /// The sort key in the queue; waiters with lower tickets are served first.
        package var ticket: Int64
        /// Whether the node refuses the lock while it is another client's turn.
        package var isFair: Bool
        /// The time that a woken client has to acquire the lock.
        package var turnMilliseconds: Int64
    }

    package var keys: LockKeys
    package var ownerToken: OwnerToken
    package var ttlMilliseconds: Int64
    /// The ID of the admitted record, indexed by node.
    package var recordIDs: [RecordID]
    package var proposal: TokenBuckets.Proposal
    /// The number of fencing tokens to reserve; only an exclusive lock on one name may differ from the default.
    package var tokenCount = TokenBuckets.tokensPerGrant
    /// The queue options; nil if the client is not queued and ignores other waiters.
    package var queueOptions: QueueOptions?
    /// The slot at which a node starts to search for a free one.
    package var firstSlot = 0
    /// Whether to declare the keys of every possible slot, because the holders may use more slots than this client.
    package var declaresAllSlots: Bool = false
    /// The TTL of the key that stores the semaphore's slot count.
    package var slotCountTTLMilliseconds: Int64 = 300_000

    /// Whether the node stores the fencing token next to the lock, which requires a block with a single token.
    package var storesHolderToken: Bool { tokenCount == 1 }

    /// The script for this command; nil in the compatible profile, which uses a plain `SET`.
    var script: CommandScript<Acquire>? { queueOptions == nil ? keys.scripts?.acquire : keys.scripts?.acquireInTurn }
}

/// A command that raises the token buckets to the end of a token block, if the locks are still held.
package struct Raise: OwnerCommand {
    package var keys: LockKeys
    package var ownerToken: OwnerToken
    package var blockEnd: Int64
    /// The TTL with which to store the holder's token next to the lock; set only for a block with a single token.
    package var holderTokenTTLMilliseconds: Int64?
}

/// A command that extends a held lock to the TTL; it never creates a lock or shortens its TTL.
package struct Extend: OwnerCommand {
    package var keys: LockKeys
    package var ownerToken: OwnerToken
    package var ttlMilliseconds: Int64
    /// Whether a stop request for the owner refuses the extension.
    package var obeysStopRequest: Bool = true
}

/// A command that restores a lock on a node that lacks it, and raises its bucket to the end of the token block.
package struct Repair: OwnerCommand {
    package var keys: LockKeys
    package var ownerToken: OwnerToken
    package var ttlMilliseconds: Int64
    /// The last token of the lease's block; ignored for a shared lock, which has no token.
    package var blockEnd: Int64
    /// The TTL of the key that stores the semaphore's slot count.
    package var slotCountTTLMilliseconds: Int64 = 300_000
}

/// A command that sets the TTL of a held lock to the rest of its minimum hold.
///
/// It also notifies the first waiters, so that they poll when the lock expires.
package struct Keep: OwnerCommand {
    package var keys: LockKeys
    package var ownerToken: OwnerToken
    package var ttlMilliseconds: Int64
}

/// A command that deletes a held lock and wakes the first waiter.
package struct Release: OwnerCommand {
    package var keys: LockKeys
    package var ownerToken: OwnerToken
    /// The time that the woken client has to acquire the lock.
    package var turnMilliseconds: Int64
    /// The waiter to wake instead of the first one, if it is queued.
    package var preferredWaiter: QueueMember?
}

/// A command that adds an entry to a lock's wait queue, or renews it.
package struct Enqueue: LockCommand {
    package var keys: LockKeys
    package var member: QueueMember
    /// The sort key in the queue; waiters with lower tickets are woken first.
    package var ticket: Int64
    /// The time after which the queue entry expires unless it is renewed.
    package var ttlMilliseconds: Int64
    /// Whether to enqueue even if the lock is free, because another client is about to acquire it.
    package var enqueuesIfFree: Bool
}

/// A command that removes an entry from a lock's wait queue.
package struct LeaveQueue: LockCommand {
    package var keys: LockKeys
    package var member: QueueMember
    /// The time that the next waiter has to acquire the lock, if this command wakes it.
    package var turnMilliseconds: Int64
}

// MARK: Shared script parameters

extension ScriptParameter<Acquire> {
    static let ttl = number("ttl") { $0.ttlMilliseconds }

    /// The token proposal that `Lua.proposeTokenBlock` parses, followed by the ID of the admitted record.
    static let admission = encoded("admission") { command, encoder in
        let first: Int64 = max(1, command.proposal.microseconds)
        encoder.append(
            first,
            first + command.tokenCount - 1,
            command.proposal.toleranceMicroseconds,
            command.tokenCount,
            CommandEncoder.recordIDPlaceholder
        )
        encoder.markPlaceholder()
    }

    static let optionalHolderToken: Self = Self(
        binding: .optional("holderToken", default: ""),
        count: { $0.storesHolderToken ? 1 : 0 },
        encode: { if $0.storesHolderToken { $0.keys.append(.holderToken, to: &$1) } }
    )

    static let ticket: Self = number("ticket") { $0.queueOptions?.ticket ?? 0 }

    static let queueOptions: [Self] = [
        text("member") { $0.queueOptions?.member.text ?? "" },
        ticket,
        flag("isFair") { $0.queueOptions?.isFair ?? false },
        number("turnTime") { $0.queueOptions?.turnMilliseconds ?? 0 },
        channels,
    ]
}

extension ScriptParameter<Release> {
    /// The argument value for a release without a preferred waiter.
    static let noPreferredWaiter = "-"

    static let turnTime = number("turnTime") { $0.turnMilliseconds }
}

extension ScriptParameter<Enqueue> {
    static let queueEntry: [Self] = [
        text("member") { $0.member.text },
        number("ticket") { $0.ticket },
        number("placeLife") { $0.ttlMilliseconds },
        flag("isEvenIfFree") { $0.enqueuesIfFree },
    ]
}

extension ScriptParameter<LeaveQueue> {
    static let leaveQueueArguments: [Self] = [
        text("member") { $0.member.text }, channels, number("turnTime") { $0.turnMilliseconds },
    ]
}
