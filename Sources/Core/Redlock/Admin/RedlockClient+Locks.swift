// SPDX-License-Identifier: Apache-2.0

import LockCore
import PlatformLibc
import RedisTransport
import Synchronization

extension RedlockClient {
    /// The number of locks that are read concurrently.
    private static let pageSize: Int = 500

    /// Returns the held locks that match a pattern, sorted by name.
    ///
    /// The result also includes keys with foreign data (``LockStatus/isNotALock``) and locks that too few nodes
    /// reported (``LockStatus/isQuorumReachable``). The scan is incremental, not an atomic snapshot, but includes every
    /// lock that one owner holds throughout.
    ///
    /// - Parameter pattern: a Redis glob pattern, with `*`, `?`, `[ab]` and backslash escapes; all names by default.
    /// - Throws: ``RedlockError`` with `quorumUnavailable` if too few nodes allow the scan, which needs `+scan`, or if
    ///   no lock could be read from a quorum.
    public func locks(matching pattern: String = "*") async throws -> [LockStatus] {
        var locks: [LockStatus] = []
        try await forEachPageOfLocks(matching: pattern) { locks += $0 }
        return locks
    }

    /// Passes the result of ``locks(matching:)`` to the body, a page at a time; no page is empty.
    package func forEachPageOfLocks(matching pattern: String, _ body: ([LockStatus]) throws -> Void) async throws {
        try Self.validate(pattern: pattern)
        try await forEachPage(of: names(matching: pattern)) { page in
            let listed: [LockStatus] = page.filter { $0.isHeld || $0.isNotALock || !$0.isQuorumReachable }
            if !listed.isEmpty { try body(listed) }
        }
    }

    static func validate(pattern: String) throws(RedlockError) {
        guard pattern.utf8.count <= ResourceName.maximumByteCount, !pattern.containsControlCharacters else {
            throw RedlockError(.invalidArgument, "the pattern is too long or has control characters")
        }
    }

    /// Returns the statuses of the matching locks that have a key on any node, and of the locks in `others`.
    ///
    /// - Throws: as `locks(matching:)`.
    func statuses(matching pattern: String, and others: Set<LockKind> = []) async throws -> [LockStatus] {
        try await statuses(of: names(matching: pattern).union(others))
    }

    /// Returns the statuses of the given locks.
    ///
    /// - Throws: `RedlockError` with `quorumUnavailable` if too few nodes responded.
    func statuses(of names: Set<LockKind>) async throws -> [LockStatus] {
        var locks: [LockStatus] = []
        try await forEachPage(of: names) { locks += $0 }
        return locks
    }

    /// Reads locks in pages, ordered by name and slot; throws if none of them can be read from a quorum.
    private func forEachPage(of names: consuming Set<LockKind>, _ body: ([LockStatus]) throws -> Void) async throws {
        let sorted: [LockKind] = (consume names).sorted {
            $0.firstName == $1.firstName ? $0.slotNumber ?? -1 < $1.slotNumber ?? -1 : $0.firstName < $1.firstName
        }
        var pending: [LockStatus] = []
        var hasQuorum: Bool = false
        for start in stride(from: 0, to: sorted.count, by: Self.pageSize) {
            try Task.checkCancellation()
            let page: [LockStatus] = try await inspect(Array(sorted[start...].prefix(Self.pageSize)))
            // Permissions can hide single locks; an outage fails the whole list.
            if let index = page.firstIndex(where: { !$0.isQuorumReachable }),
                try await core.engine(for: sorted[start + index]).lacksQuorum
            {
                throw RedlockError.noQuorum(page[index].resource, "inspect", page[index].reports)
            }
            hasQuorum = hasQuorum || page.contains(where: \.isQuorumReachable)
            pending += page
            if hasQuorum { try body(exchange(&pending, with: [])) }
        }
        if let silent = pending.first { throw RedlockError.noQuorum(silent.resource, "inspect", silent.reports) }
    }

    /// Reads locks concurrently, and returns their statuses in the same order.
    func inspect(_ locks: [LockKind]) async throws -> [LockStatus] {
        var partitions: [(engine: LockEngine, indices: [Int])] = []
        for (index, lock) in locks.enumerated() {
            let engine: LockEngine = try await core.engine(for: lock)
            if let known = partitions.firstIndex(where: { $0.engine === engine }) {
                partitions[known].indices.append(index)
            } else {
                partitions.append((engine, [index]))
            }
        }
        var statuses: [LockStatus?] = Array(repeating: nil, count: locks.count)
        for (engine, indices) in partitions {
            for (index, status) in zip(indices, try await engine.inspect(indices.map { locks[$0] })) {
                statuses[index] = status
            }
        }
        return statuses.compactMap(\.self)
    }

    /// Returns the matching locks that may be held; only a pattern with wildcards needs a scan.
    private func names(matching pattern: String) async throws -> Set<LockKind> {
        if !pattern.hasWildcards, let name = try? ResourceName(validating: pattern) {
            return Set(try await slots(of: name) + [.exclusive(name)])
        }
        var found: Set<LockKind> = []
        for engine in try await core.engines() {
            try await engine.waitUntilConnected()
            let names: Set<LockKind> = try await names(matching: pattern, in: engine)
            found = found.isEmpty ? names : found.union(names)
        }
        return found
    }

    /// Scans one partition for the matching locks that have a key on any node.
    private func names(matching pattern: String, in engine: LockEngine) async throws -> Set<LockKind> {
        let profile = engine.context.profile
        let names: Mutex<Set<LockKind>> = Mutex([])
        let nodes = await engine.onLoop(\.nodes.lockCapableNodes)
        var problems = await engine.onLoop { $0.nodes.problems(ofNodesOutside: nodes) }
        let failures: [Int: NodeFailure] = await engine.scan(nodes, matching: profile.heldKeyPattern(matching: pattern))
        { _, keys in
            // The server's pattern also matches names in which only the part after a colon matches, so filter again.
            let locks: [LockKind] = keys.compactMap(profile.lock(heldBy:)).filter {
                fnmatch(pattern, $0.firstName.text, 0) == 0
            }
            names.withLock { $0.formUnion(locks) }
        }
        try Task.checkCancellation()
        for (node, failure) in failures { problems[node] = failure.message }
        guard await !engine.quorum.withoutJoiningMembers.isBlocked(by: NodeSet(problems.keys)) else {
            let message =
                engine.context.allNodes.count == 1
                ? "the server did not list its locks" : "too few nodes listed their locks"
            throw RedlockError(.quorumUnavailable, message, nodes: engine.context.report(problems, otherwise: "listed"))
        }
        return names.withLock(\.self)
    }
}
