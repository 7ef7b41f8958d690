// SPDX-License-Identifier: Apache-2.0

import Hiredis
import RedlockSupport

/// The hash from which a node takes all fencing tokens; this is a stored format.
///
/// Each name belongs to one bucket, which holds the last token that was reserved for any of its names. A grant gets the time
/// that the client proposes, or the successor of its bucket if that is higher. The proposal only makes the nodes agree.
package enum TokenBuckets {
    package static let count: Int = 4_096

    /// The field that bounds every bucket from below; a hash without it was lost, and must be restored.
    package static let floorField: String = "floor"

    /// The field with the time of the last grant, which bounds what a stale copy of the hash can have missed.
    package static let timeField: String = "time"

    /// The first token of a block is that of the grant; the others are for hand-overs within the client.
    package static let tokensPerGrant: Int64 = 16
    static let mostTokensPerGrant: Int64 = 256

    /// Leaves the other names of a raised bucket a million tokens a second for 30 years.
    static let highestFence: Int64 = 8_000_000_000_000_000

    /// The time that a client proposes to all nodes as the first token of a grant.
    package struct Proposal: Sendable {
        package var microseconds: Int64
        /// A node whose clock differs by more uses its own time.
        package var toleranceMicroseconds: Int64

        package init(microseconds: Int64, toleranceMicroseconds: Int64) {
            (self.microseconds, self.toleranceMicroseconds) = (microseconds, toleranceMicroseconds)
        }
    }
}

extension ResourceName {
    var bucket: Int { digest.number(below: TokenBuckets.count) }
}

extension LockKind {
    /// The bucket of the first name.
    ///
    /// The slots of a name have consecutive buckets, beginning with that of the name. Every slot also passes that one, so that a raised
    /// fence applies to all.
    package var bucket: Int { (firstName.bucket + (slotNumber ?? 0)) % TokenBuckets.count }
}

extension ScriptParameter where Command: LockCommand {
    static var tokens: Self { encoded("tokens") { $1.append($0.keys.profile.keyPrefix, LockProfile.tokensInfix, "") } }
    static var bucket: Self { number("bucket") { Int64($0.keys.lock.bucket) } }

    /// `bucket`, for each lock of the command.
    static var eachBucket: Self {
        Self(binding: .eachLock(["bucket"]), count: { $0.keys.lockCount }) { command, encoder in
            for index in 0..<command.keys.lockCount { encoder.append(Int64(command.keys.lock.part(index).bucket)) }
        }
    }
}
