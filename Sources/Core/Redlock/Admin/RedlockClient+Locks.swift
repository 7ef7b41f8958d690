// SPDX-License-Identifier: Apache-2.0

import LockCore
import PlatformLibc
import RedisTransport

extension RedlockClient {
    /// How many locks are looked at side by side.
    private static let looksAtOnce = 64

    /// The locks that have a holder, sorted by name; the names of locks in place of which a node has something that is none, see
    /// ``LockStatus/isNotALock``; and those that too few nodes let this client read (``LockStatus/isQuorumReachable``).
    ///
    /// It is a picture of the past, and not of one moment: the nodes are read step by step, so that they serve others in
    /// between, and each lock by itself. A lock that one owner holds all the time is in it.
    ///
    /// - Parameter pattern: which names; `*` stands for any characters, `?` for one, `[ab]` for one of several, and a
    ///   backslash before a character for itself, as in Redis.
    /// - Throws: `RedlockError` with `quorumUnavailable` if too few nodes let their keys be read, which takes the right
    ///   `+scan`, or too few answered for any of the locks.
    public func locks(matching pattern: String = "*") async throws -> [LockStatus] {
        try Self.validate(pattern: pattern)
        return try await statuses(matching: pattern).filter { $0.isHeld || $0.isNotALock || !$0.isQuorumReachable }
            .sorted { one, other in
                if one.resource.hasSameBytes(as: other.resource) { return (one.slot ?? -1) < (other.slot ?? -1) }
                return one.resource.utf8.lexicographicallyPrecedes(other.resource.utf8)
            }
    }

    static func validate(pattern: String) throws(RedlockError) {
        guard pattern.utf8.count <= ResourceName.maximumByteCount, !pattern.containsControlCharacters else {
            throw RedlockError(.invalidArgument, "the pattern is too long or has control characters")
        }
    }

    /// What the nodes say about each lock of a matching name that any node has a key for, and about others.
    ///
    /// - Throws: as `locks(matching:)`.
    func statuses(matching pattern: String, and others: Set<LockKind> = []) async throws -> [LockStatus] {
        var found: Set<LockKind> = others
        for engine in try await core.engines() {
            try await engine.waitUntilConnected()
            found.formUnion(try await names(matching: pattern, in: engine))
        }
        return try await statuses(of: found)
    }

    /// What the nodes say about each of some locks.
    ///
    /// - Throws: `RedlockError` with `quorumUnavailable` if too few nodes answered for any of them.
    func statuses(of names: Set<LockKind>) async throws -> [LockStatus] {
        let locks = try await inspect(names)
        if let silent = locks.first, !locks.contains(where: \.isQuorumReachable) {
            throw RedlockError.noQuorum(silent.resource, "inspect", silent.reports)
        }
        return locks
    }

    /// Looks at some locks side by side; tells what was seen of each in no order.
    func inspect(_ names: Set<LockKind>) async throws -> [LockStatus] {
        var locks: [LockStatus] = []
        try await withThrowingTaskGroup(of: LockStatus.self) { group in
            for (place, name) in names.enumerated() {
                if place >= Self.looksAtOnce, let status = try await group.next() { locks.append(status) }
                group.addTask { try await self.inspect(name) }
            }
            for try await status in group { locks.append(status) }
        }
        return locks
    }

    /// The names of all that any node has a key for.
    private func names(matching pattern: String, in engine: LockEngine) async throws -> Set<LockKind> {
        let profile = engine.context.profile
        var names: Set<LockKind> = []
        let nodes = await engine.onLoop(\.nodes.nodesWithLocks)
        var problems = await engine.onLoop { $0.nodes.problems(ofNodesOutside: nodes) }
        await withTaskGroup(of: (Int, Result<Set<[UInt8]>, NodeFailure>).self) { group in
            for node in nodes {
                group.addTask {
                    do throws(NodeFailure) {
                        let keys = try await engine.keys(matching: profile.holdingPattern(matching: pattern), on: node)
                        return (node, .success(keys))
                    } catch {
                        return (node, .failure(error))
                    }
                }
            }
            for await (node, result) in group {
                switch result {
                case .success(let keys): names.formUnion(keys.lazy.compactMap(profile.lock(heldBy:)))
                case .failure(let failure): problems[node] = failure.message
                }
            }
        }
        guard await !engine.quorum.settled.isBlocked(by: NodeSet(problems.keys)) else {
            let message =
                engine.context.allNodes.count == 1
                ? "the server did not list its locks" : "too few nodes listed their locks"
            throw RedlockError(.quorumUnavailable, message, nodes: engine.context.report(problems, otherwise: "listed"))
        }
        // The server's pattern also matches a name whose end, behind a colon, matches.
        return names.filter { fnmatch(pattern, $0.firstName.text, 0) == 0 }
    }
}
