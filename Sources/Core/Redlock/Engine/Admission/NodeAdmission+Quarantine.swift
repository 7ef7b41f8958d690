// SPDX-License-Identifier: Apache-2.0

import LockCore

/// How long an enrolled node has no vote.
extension NodeAdmission {
    /// The longest TTL that any record of this set names.
    var longestTTLMilliseconds: Int64 {
        nodes.indices.compactMap { memberRecord(of: $0)?.maximumTTLMilliseconds }.max() ?? 0
    }

    private func memberRecord(of node: Int) -> NodeRecord? {
        nodes[node].writtenRecord.flatMap { $0.belongs(to: membership(of: node)) ? $0 : nil }
    }

    /// The length of a quarantine that begins now.
    ///
    /// - Parameter credit: for how many milliseconds the node has already had no vote.
    func quarantineMilliseconds(_ reason: EnrolmentReason, longestTTL: Int64, credit: Int64 = 0) -> Int64 {
        let length: Int64 = usualQuarantineMilliseconds(reason, longestTTL: longestTTL)
        let running: Int64 = quarantineEnd.map { (context.now.nanoseconds(until: $0) + 999_999) / 1_000_000 } ?? 0
        return max(0, length - credit, running)
    }

    private func usualQuarantineMilliseconds(_ reason: EnrolmentReason, longestTTL: Int64) -> Int64 {
        let length: Int64 = NodeRecord.quarantineMilliseconds(
            maximumTTLMilliseconds: longestTTL,
            drift: context.configuration.drift.lockCore
        )
        return switch reason {
        // Clients with another list go on renewing until they see the new records.
        case .requested: length + Self.slowestNoticeMilliseconds
        case .durabilityLost: length + NodeRecord.syncDelayMilliseconds
        default: length
        }
    }

    /// Remembers what the last judgement of a node means for later quarantines.
    func noteQuarantine(of node: Int) {
        let isRestarted: Bool = [.enrol(.restarted), .enrol(.writesSkipped)].contains(nodes[node].judgement)
        nodes[node].restartSeen = isRestarted ? nodes[node].restartSeen ?? context.now : nil
        // A longer quarantine than usual covers leases from before an update, which concern every node.
        guard let record = memberRecord(of: node),
            record.quarantineMilliseconds - record.forkMilliseconds
                > usualQuarantineMilliseconds(.restarted, longestTTL: record.maximumTTLMilliseconds)
        else { return }
        carryQuarantine(of: record, on: node)
    }

    /// Makes every later quarantine last at least as long as that of the record.
    func carryQuarantine(of record: NodeRecord, on node: Int) {
        // Capped, because a clock that was set back would prolong it without bound.
        let rest: Int64 = min(
            quarantineRemainingMicroseconds(of: record, on: node),
            (record.quarantineMilliseconds - record.forkMilliseconds) * 1_000
        )
        let end: Instant = context.now.advanced(byNanoseconds: rest * 1_000)
        quarantineEnd = max(quarantineEnd ?? end, end)
    }

    /// For how long a restarted server has had no vote, in milliseconds.
    ///
    /// It cannot have voted under the record of an earlier process. An open connection proves how long that has lasted.
    func quarantineCredit(of node: Int) -> Int64 {
        guard let seen = nodes[node].restartSeen, let facts = nodes[node].facts, let record = nodes[node].writtenRecord,
            record.predatesRestart(of: facts), record.hasSameFiles(as: facts), facts.formerReplicationID == nil,
            nodes[node].distrust == nil, forkMilliseconds(of: node, facts) == 0
        else { return 0 }
        let observed: Int64 = seen.nanoseconds(until: context.now) / 1_000_000
        guard context.configuration.trustsServerUptime, let uptime = facts.uptimeSeconds else { return observed }
        // The uptime is a difference of whole seconds.
        return max(observed, (uptime - 1) * 1_000)
    }

    /// Whether a power failure could still bring back a record that claims durability.
    func mayHaveUnsyncedRecord(_ node: Int) -> Bool {
        guard case .quarantined(.durabilityLost) = nodes[node].standing, let record = nodes[node].record else {
            return false
        }
        return record.quarantineMilliseconds - quarantineRemainingMicroseconds(of: record, on: node) / 1_000
            < NodeRecord.syncDelayMilliseconds
    }
}
