// SPDX-License-Identifier: Apache-2.0

internal import Hiredis
internal import LockCore
import RedisTransport

extension RedlockClient {
    /// Takes a lock away from the holder that `status` shows, for an operator who knows that this holder hangs or is
    /// gone.
    ///
    /// First the fence is raised on a quorum to the last token that was reserved, so that every later holder has a
    /// higher one. Then the keys are deleted, but only those of the owners that `status` shows: a client that got the
    /// lock since keeps it. **The holder is not stopped**: it finds out at its next renewal, a third of its TTL later
    /// at most. A holder that does not renew goes on until its validity ends. Only a store that compares fencing tokens
    /// is safe from its late writes.
    ///
    /// Where a node has something in place of the lock that is none, that is deleted; a lock that was taken since stays.
    ///
    /// - Parameter status: what `inspect(_:)` told. Keys that fewer nodes than a quorum have are deleted as well. Where more
    ///   than 32 share the lock, clients that join meanwhile may lose it too.
    /// - Returns: whether a quorum of nodes still held it for one of these owners, or had something else in its place.
    /// - Throws: `RedlockError` with `quorumUnavailable` if too few nodes answered, then or now, too few have a vote to
    ///   raise the fence, in which case nothing was released, or a node did not delete what it has in place of the lock.
    public func releaseByForce(_ status: LockStatus) async throws -> Bool {
        guard status.isQuorumReachable else { throw RedlockError.noQuorum(status.resource, "release", status.reports) }
        if let last = status.lastFencingToken { _ = try await raiseFence(of: status.lock, toAtLeast: last) }
        var wasHeld = try await removeForeignKeys(of: status)
        for ownerToken in status.ownerTokens {
            if try await release(status.lock, ownerToken: ownerToken) { wasHeld = true }
        }
        // A picture tells of some of many who share, so that a full one is followed by another.
        var sharers: [OwnerToken] = status.sharerTokens
        var released: Set<OwnerToken> = []
        while !sharers.isEmpty {
            for ownerToken in sharers {
                if try await release(status.resource, mode: .shared, ownerToken: ownerToken) { wasHeld = true }
            }
            released.formUnion(sharers)
            guard status.sharerTokens.count >= LockStatus.mostSharers else { break }
            sharers = try await inspect(status.lock).sharerTokens.filter { !released.contains($0) }
        }
        return wasHeld
    }

    /// Deletes what is no lock where it was seen; tells whether a quorum had such.
    private func removeForeignKeys(of status: LockStatus) async throws -> Bool {
        let nodes = status.nodes.indices.filter { status.nodes[$0].state == .notALock }
        let engine: LockEngine = try await core.engine(for: status.lock)
        let command = NodeCommand.removeForeign(engine.context.profile.keys(of: status.lock))
        var problems: [Int: String] = [:]
        for node in nodes {
            switch await engine.ask(node, [command]) {
            case .success(let replies): if replies[0].integer == nil { problems[node] = replies[0].problem }
            case .failure(let failure): problems[node] = failure.message
            }
        }
        guard problems.isEmpty else {
            throw RedlockError(
                .quorumUnavailable,
                resource: status.resource,
                "not every node deleted what it has in place of \"\(status.title)\"",
                nodes: engine.context.report(problems, otherwise: "its foreign data is deleted")
            )
        }
        return await engine.quorum.settled.isReached(by: NodeSet(nodes))
    }
}

extension LockStatus {
    var lock: LockKind { slot.map { .slot($0, of: ResourceName(resource)) } ?? .exclusive(ResourceName(resource)) }

    /// What each node has.
    package var reports: [RedlockError.NodeReport] {
        nodes.map { node in
            let outcome =
                switch node.state {
                case .free: "free"
                case .held(let holder, _): "held by \(holder.label ?? "a client of another kind")"
                case .shared(let count): "shared by \(count)"
                case .notALock: "has foreign data in its key"
                case .unavailable(let reason): reason
                }
            return RedlockError.NodeReport(node: node.name, outcome: outcome)
        }
    }
}
