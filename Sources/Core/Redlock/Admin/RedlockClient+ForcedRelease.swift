// SPDX-License-Identifier: Apache-2.0

internal import Hiredis
internal import LockCore
import RedisTransport

extension RedlockClient {
    /// Takes a lock away from the holders that `status` shows.
    ///
    /// A holder learns of the request at its next renewal, and loses its lease. This method returns when the holder has
    /// released the lock or its lease has expired, so the next holder does not overlap it. A client that has acquired
    /// the lock since `status` was read keeps it. Foreign data in the lock's key is deleted.
    ///
    /// - Parameters:
    ///   - status: the result of `inspect(_:)`. If more than 32 clients share the lock, those that join meanwhile may
    ///     lose it too.
    ///   - requester: who forces the release, as the holder's error shows it; the client's label by default.
    ///   - immediately: deletes the lock without waiting. The holder may then overlap the next one for up to one TTL,
    ///     and only a store that compares fencing tokens is safe from its writes.
    /// - Returns: whether a quorum of nodes still held the lock for one of these holders, or had foreign data.
    /// - Throws: ``RedlockError`` with `quorumUnavailable` if too few nodes respond or can vote, or with `timedOut` if
    ///   the holder cannot stop and keeps the lock; `CancellationError`, which does not withdraw the request.
    public func releaseByForce(_ status: LockStatus, by requester: String? = nil, immediately: Bool = false)
        async throws -> Bool
    {
        guard status.isQuorumReachable else { throw RedlockError.noQuorum(status.resource, "release", status.reports) }
        if let last = status.lastFencingToken { _ = try await raiseBucket(of: status.lock, to: last) }
        let label: String = requester ?? core.engine.context.configuration.label
        let request: StopRequest = StopRequest(requester: label, isImmediate: immediately)
        var wasHeld: Bool = try await removeForeignKeys(of: status)
        if try await evict(status.ownerTokens, from: status.lock, of: status, request) { wasHeld = true }
        // A status lists a limited number of readers, so the lock is read again while that list is full.
        var sharers: [OwnerToken] = status.sharerTokens
        var evicted: Set<OwnerToken> = []
        while !sharers.isEmpty {
            if try await evict(sharers, from: .shared(named: status.resource), of: status, request) { wasHeld = true }
            evicted.formUnion(sharers)
            guard status.sharerTokens.count >= LockStatus.maximumReportedSharers else { break }
            sharers = try await inspect(status.lock).sharerTokens.filter { !evicted.contains($0) }
        }
        return wasHeld
    }

    /// Asks the owners to stop and releases their locks; returns whether any of them held the lock.
    private func evict(_ owners: [OwnerToken], from lock: LockKind, of status: LockStatus, _ request: StopRequest)
        async throws -> Bool
    {
        // Clients of other libraries, whose tokens have no label, do not understand stop requests.
        let holders: [OwnerToken] = owners.filter { $0.label != nil }
        var wasHeld: Bool = false
        if !holders.isEmpty {
            let before: LockStatus = try await inspect(status.lock)
            try await storeStopRequest(request, to: holders, of: status)
            if !request.isImmediate {
                guard try await waitForEnd(of: holders, since: inspect(status.lock)) else {
                    try await withdrawStopRequest(to: holders, of: status)
                    throw RedlockError(
                        .timedOut,
                        resource: status.resource,
                        "the holder of \"\(status.title)\" cannot stop its work, and keeps the lock; end its process, or "
                            + "release the lock immediately"
                    )
                }
                wasHeld = before.isHeld && before.containsOwner(anyOf: holders)
            }
        }
        for owner in owners where try await release(lock, ownerToken: owner) { wasHeld = true }
        return wasHeld
    }

    /// Stores a stop request for each owner; once a quorum of nodes has it, the owner cannot renew.
    private func storeStopRequest(_ request: StopRequest, to owners: [OwnerToken], of status: LockStatus) async throws {
        let engine: LockEngine = try await core.engine(for: status.lock)
        let ttl: String = "\(2 * longestWait(for: status).nanoseconds / 1_000_000)"
        let commands: [NodeCommand] = owners.map {
            .plain(["SET", engine.context.profile.stopKey(for: $0), request.text, "PX", ttl])
        }
        var reached: NodeSet = []
        var problems: [Int: String] = [:]
        for node in await engine.onLoop(\.nodes.lockCapableNodes) {
            switch await engine.ask(node, commands) {
            case .success(let replies): problems[node] = replies.compactMap(\.error).first
            case .failure(let failure): problems[node] = failure.message
            }
            if problems[node] == nil { reached.insert(node) }
        }
        guard !request.isImmediate, await !engine.quorum.withoutJoiningMembers.isReached(by: reached) else { return }
        throw RedlockError.noQuorum(status.resource, "stop the holder of", engine.context.report(problems))
    }

    private func withdrawStopRequest(to owners: [OwnerToken], of status: LockStatus) async throws {
        let engine: LockEngine = try await core.engine(for: status.lock)
        let commands: [NodeCommand] = owners.map { .plain(["DEL", engine.context.profile.stopKey(for: $0)]) }
        // A request that a node keeps expires by itself.
        for node in await engine.onLoop(\.nodes.lockCapableNodes) { _ = await engine.ask(node, commands) }
    }

    private func longestWait(for status: LockStatus) -> Duration {
        let ttls: [Duration] = ([status.holder] + status.sharers).compactMap { $0?.remaining }
        return ttls.reduce(core.engine.context.configuration.maximumTTL, max) + .seconds(1)
    }

    /// Waits until no node has a key of the owners, or until only keys without an expiry can be left.
    ///
    /// - Parameter before: a status that was read after the stop request was stored.
    /// - Returns: false if an owner keeps renewing.
    private func waitForEnd(of owners: [OwnerToken], since before: LockStatus) async throws -> Bool {
        let start: ContinuousClock.Instant = core.runtime.now()
        var status: LockStatus = before
        while !status.isQuorumReachable || status.containsOwner(anyOf: owners),
            core.runtime.now() - start < longestWait(for: before)
        {
            try await core.runtime.sleep(for: .milliseconds(50))
            let elapsed: Duration = core.runtime.now() - start
            status = try await inspect(before.lock)
            if status.showsRenewal(since: before, elapsed: elapsed), status.containsOwner(anyOf: owners) {
                return false
            }
        }
        guard status.isQuorumReachable else { throw RedlockError.noQuorum(status.resource, "release", status.reports) }
        return !status.containsOwner(anyOf: owners)
            || !([status.holder] + status.sharers).contains { $0?.remaining != nil }
    }

    /// Deletes foreign data on the nodes where the status shows it; returns whether those nodes form a quorum.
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
        return await engine.quorum.withoutJoiningMembers.isReached(by: NodeSet(nodes))
    }
}

extension LockStatus {
    var lock: LockKind { slot.map { .slot($0, of: ResourceName(resource)) } ?? .exclusive(ResourceName(resource)) }

    fileprivate func containsOwner(anyOf owners: [OwnerToken]) -> Bool {
        (ownerTokens + sharerTokens).contains(where: owners.contains)
    }

    /// Returns whether the same holder has extended its lock, with an allowance for the differences between nodes.
    fileprivate func showsRenewal(since earlier: LockStatus, elapsed: Duration) -> Bool {
        guard let holder, let previous = earlier.holder, holder.label == previous.label, holder.since == previous.since,
            let remaining = holder.remaining, let remainingBefore = previous.remaining
        else { return false }
        return remaining + elapsed > remainingBefore + .seconds(2)
    }

    /// Returns a copy of the status with which a forced release affects only the holders with the given label.
    package func restricted(toHolder label: String) -> LockStatus {
        var status: LockStatus = self
        status.ownerTokens.removeAll { $0.label != label }
        status.sharerTokens.removeAll { $0.label != label }
        return status
    }

    /// The lock's state on each node, as reports for an error.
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
