// SPDX-License-Identifier: Apache-2.0

/// Makes the claim of durability share the fate of the locks.
///
/// Locks are logged in MULTI blocks, which a server may skip when it loads its append-only file. So a single write retracts the
/// claim, and a MULTI block restores it. A server that skips the block starts with a record that no version trusts, and that still
/// has its members and its quarantine. A rewrite of the file merges the two writes, so they are repeated after each.
extension NodeRecord {
    package enum ReplayProbe: Hashable, Sendable {
        /// Both writes were made, after this number of rewrites.
        case logged(rewriteCount: Int64)
        /// Only the first write was applied.
        case skipped
    }

    /// The texts of the two writes; nil if the current file needs none.
    package func dueReplayProbe(for facts: ServerFacts) -> (retraction: String, claim: String)? {
        guard isDurable, facts.isDurable, let count = facts.rewriteCount, replayProbe != .logged(rewriteCount: count)
        else { return nil }
        var retracted: NodeRecord = self
        retracted.isDurable = false
        return (retracted.text + " replay=skipped", text + " replay=\(count)")
    }
}
