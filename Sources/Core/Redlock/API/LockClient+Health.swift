// SPDX-License-Identifier: Apache-2.0

import LockCore
import Synchronization

extension LockClient {
    /// Whether a quorum of the servers responds and can grant locks now.
    ///
    /// It takes one round trip, and at most the connect and node timeouts. Use it for readiness, not liveness, because a
    /// restart does not fix an outage. Like a lock request, it enrols the servers that need it.
    public var isHealthy: Bool {
        get async { (try? await requireQuorum()) != nil }
    }

    /// Whether the connected servers could grant a lock, as far as the client knows without a request.
    package var canGrant: Bool { engine.context.canGrant.load(ordering: .relaxed) }

    /// Whether the connected servers could renew a lease, as far as the client knows without a request.
    package var canExtend: Bool { engine.context.canExtend.load(ordering: .relaxed) }

    /// Throws `quorumUnavailable`, with the reason of each server, unless a quorum responds and can vote.
    func requireQuorum() async throws {
        let engines: [LockEngine] = try await core.engines(founding: true)
        // Otherwise, a service that gets no requests until it is ready would never enrol new servers.
        for engine in engines { engine.submit { $0.admission.enableEnrolment() } }
        let status: LockStatus = try await inspect("redlock/health")
        let message: String = "too few servers can grant locks"
        for engine in engines where !engine.context.canGrant.load(ordering: .relaxed) {
            let problems: [Int: String] = await engine.onLoop {
                $0.nodes.problems(ofNodesOutside: $0.admission.votingNodes)
            }
            throw RedlockError(.quorumUnavailable, message, nodes: engine.context.report(problems, otherwise: "votes"))
        }
        guard status.isQuorumReachable else { throw RedlockError(.quorumUnavailable, message, nodes: status.reports) }
    }
}
