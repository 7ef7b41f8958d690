// SPDX-License-Identifier: Apache-2.0

internal import Hiredis
internal import LockCore
import RedisTransport

/// A grant that was written down, see ``LockOptions/recordedGrants``.
///
/// It is for people. Times are what the wall clock of the holder showed, since 1970 (Unix time).
public struct RecordedGrant: Hashable, Sendable {
    /// The token of the grant.
    public let fencingToken: FencingToken
    /// Who had the lock; `remaining` is nil, and `since` is when the lease began.
    public let holder: LockStatus.Holder
    /// When the lease ended; nil if its holder has not said so: it has the lock still, or ended without being able to.
    public let ended: Duration?
    /// Why it ended, as the holder told; nil if it did not.
    public let ending: String?
    /// Until when the lock was to stay after that, for its minimum hold; nil if it was not.
    public let keptUntil: Duration?
    /// How many of the last grants its holder wanted to have on record.
    let recordedGrantCount: Int

    init?(line: [UInt8]) {
        let text = String(decoding: line, as: UTF8.self)
        let fields = OwnerToken.fields(of: text)
        guard let token = fields[.token].flatMap({ Int64($0) }) else { return nil }
        fencingToken = FencingToken(rawValue: token)
        holder = LockStatus.Holder(ownerToken: text, remaining: nil)
        ended = fields[.until].flatMap { Int64($0) }.map { .milliseconds($0) }
        keptUntil = fields[.kept].flatMap { Int64($0) }.map { .milliseconds($0) }
        recordedGrantCount = fields[.records].flatMap { Int($0) } ?? LeaseTerms.mostRecordedGrants
        ending = fields[.ending].map { String($0).printable() }
    }
}

extension RedlockClient {
    /// The last grants of a lock, as far as their holders had them written down, in the order of their tokens.
    ///
    /// What one node has is enough, so that a grant is here even if most nodes were out of reach when it began or ended. What
    /// no node was told is not.
    ///
    /// - Parameter resource: the name of the lock.
    /// - Throws: `RedlockError` with `quorumUnavailable` if too few nodes answered.
    public func recordedGrants(of resource: String) async throws -> [RecordedGrant] {
        try ResourceName.validate(resource)
        let engine: LockEngine = try await core.engine(for: .exclusive(ResourceName(resource)))
        try await engine.waitUntilConnected()
        let key = engine.context.profile.keys(of: .exclusive(ResourceName(resource)))[.grants]
        let nodes = await engine.onLoop(\.nodes.nodesWithLocks)
        var problems = await engine.onLoop { $0.nodes.problems(ofNodesOutside: nodes) }
        var grants: [FencingToken: RecordedGrant] = [:]
        for node in nodes {
            switch await engine.ask(node, [.plain(["LRANGE", key, "\(-2 * LeaseTerms.mostRecordedGrants)", "-1"])]) {
            case .success(let replies):
                guard let lines = replies[0].array else {
                    let problem =
                        replies[0].isOfWrongType
                        ? "\(key) is not a list; delete that key"
                        : await engine.onLoop { $0.nodes.problem(replies[0], of: node, rights: "+lrange") }
                    problems[node] = "its records cannot be read: \(problem)"
                    continue
                }
                let recorded = lines.compactMap { line -> RecordedGrant? in
                    if case .bulkString(let text) = line { RecordedGrant(line: text) } else { nil }
                }
                // A loss that the release detected follows the line of that release, and replaces it.
                for grant in recorded
                where grants[grant.fencingToken]?.ended == nil || grant.ending?.hasPrefix("lost: ") == true {
                    grants[grant.fencingToken] = grant
                }
            case .failure(let failure): problems[node] = failure.message
            }
        }
        guard await !engine.quorum.settled.isBlocked(by: NodeSet(problems.keys)) else {
            let message =
                "\(engine.context.allNodes.count == 1 ? "the server did not return" : "too few nodes returned") the history of \"\(resource)\""
            throw RedlockError(
                .quorumUnavailable,
                resource: resource,
                message,
                nodes: engine.context.report(problems, otherwise: "told")
            )
        }
        // Nodes that missed some of them have older ones, which are more than the holders asked for.
        let sorted = grants.values.sorted { $0.fencingToken < $1.fencingToken }
        return sorted.suffix(sorted.last?.recordedGrantCount ?? 0)
    }
}
