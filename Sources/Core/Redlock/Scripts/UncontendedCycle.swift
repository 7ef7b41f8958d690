// SPDX-License-Identifier: Apache-2.0

package import LockCore

/// What a client of the standard profile asks of each node to acquire one free lock and to release it again, outside of
/// any client: for a benchmark that sends the same bytes without one.
package struct UncontendedCycle {
    /// `CommandEncoder.write(_:)` gives it the id of the record of its node.
    package let acquire: NodeCommand
    package let release: NodeCommand

    /// The cycle of a lock that no other client wants.
    package init(of resource: String, ttlMilliseconds: Int64, configuration: RedlockConfiguration) throws(RedlockError)
    {
        let keys = LockProfile.standard(prefix: configuration.keyPrefix).keys(of: try .exclusive(named: resource))
        let ownerToken = OwnerToken(
            highBits: .random(in: .min ... .max),
            lowBits: .random(in: .min ... .max),
            label: configuration.label,
            identity: .ofThisProcess,
            wallMilliseconds: WallClock.microseconds / 1_000
        )
        let proposal = TokenBuckets.Proposal(
            microseconds: WallClock.microseconds,
            toleranceMicroseconds: configuration.nodeTimeout.nanoseconds / 1_000
        )
        acquire = .acquire(
            Acquire(
                keys: keys,
                ownerToken: ownerToken,
                ttlMilliseconds: ttlMilliseconds,
                recordIDs: [],
                proposal: proposal
            )
        )
        let turnMilliseconds = max(1, configuration.nodeTimeout.nanoseconds / 2_000_000)
        release = .release(Release(keys: keys, ownerToken: ownerToken, turnMilliseconds: turnMilliseconds))
    }

    /// The key of the record of a node.
    package static func recordKey(configuration: RedlockConfiguration) -> String {
        LockProfile.standard(prefix: configuration.keyPrefix).recordKey
    }

    /// The id that a record begins with, if the text is one.
    package static func recordID(ofRecord text: String) -> RecordID? {
        NodeRecord(text: text)?.id
    }
}
