// SPDX-License-Identifier: Apache-2.0

/// Detects full caches: each eviction restarts the quarantine, so waiting for their vote would never end.
package struct EvictionMonitor: Hashable, Sendable {
    private var counts: [Int: Int64] = [:]
    /// When each node was first seen to evict since it last had a vote.
    private var firstEvictions: [Int: Instant] = [:]
    /// The nodes that were still evicting half a maximum TTL later, which a single burst does not explain.
    package private(set) var unfitNodes: NodeSet = []

    package init() {}

    package mutating func inspected(_ node: Int, _ facts: ServerFacts, maximumTTLNanoseconds: Int64, at now: Instant) {
        guard facts.mayEvict, let count = facts.evictedKeys else { return reset(node) }
        guard let previous = counts.updateValue(count, forKey: node), count > previous else { return }
        let first: Instant = firstEvictions[node] ?? now
        firstEvictions[node] = first
        if first.nanoseconds(until: now) >= maximumTTLNanoseconds / 2 { unfitNodes.insert(node) }
    }

    /// The node has its vote again, or can no longer evict.
    package mutating func reset(_ node: Int) {
        firstEvictions[node] = nil
        unfitNodes.remove(node)
    }
}
