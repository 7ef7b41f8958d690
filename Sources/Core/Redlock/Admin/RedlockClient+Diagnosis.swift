// SPDX-License-Identifier: Apache-2.0

internal import Hiredis
internal import LockCore

extension RedlockClient {
    /// Checks each assumption on every node, without changing any data.
    ///
    /// To test whether a node accepts writes, it tries to replace a key that does not exist. Nodes that do not respond
    /// are included in the diagnosis.
    ///
    /// - Throws: ``RedlockError`` with `clientShutDown`; `CancellationError`.
    public func diagnose() async throws -> Diagnosis {
        var partitions: [Diagnosis] = []
        var engines: [LockEngine] = [engine]
        do { engines = try await core.engines() } catch let error as RedlockError where error.code == .quorumUnavailable
        {}
        for engine in engines {
            try await engine.waitUntilConnected()
            await engine.waitForStragglers()
            partitions.append(await NodeDiagnoser(engine: engine).diagnosis())
        }
        // Each node is shown by its least healthy partition.
        func health(_ node: Diagnosis.Node) -> (Int, Int) {
            (node.hasVote ? 1 : 0, -node.findings.count { $0.verdict == .fail })
        }
        let first: Diagnosis = partitions[0]
        return Diagnosis(
            nodes: first.nodes.indices.compactMap { node in
                partitions.map { $0.nodes[node] }.min { health($0) < health($1) }
            },
            client: first.client,
            quorum: first.quorum,
            nodesThatMayFail: partitions.map(\.nodesThatMayFail).min() ?? 0,
            nodesThatMayForget: first.nodesThatMayForget,
            hasJointQuorum: partitions.allSatisfy(\.hasJointQuorum)
        )
    }
}
