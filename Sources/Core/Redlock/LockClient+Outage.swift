// SPDX-License-Identifier: Apache-2.0

import LockCore

extension LockClient {
    /// Waits up to the outage tolerance for connections to a quorum, before a request that is not retried.
    package func waitForConnections() async throws {
        let engine: LockEngine = core.engine
        let end: ContinuousClock.Instant = core.runtime.now() + engine.context.configuration.outageTolerance
        try await engine.waitUntilConnected()
        while core.runtime.now() < end {
            let isOver: Bool = await engine.onLoop { engine in
                engine.nodes.reconnect()
                return engine.context.quorum.isReached(by: engine.sender.connectedNodes)
                    || engine.admission.outlook == .hopeless
            }
            if isOver { return }
            try await core.runtime.sleep(for: .milliseconds(50))
        }
    }

    /// The first client after a restart must enrol the nodes before their extensions count.
    func waitForEnrolments(of engine: LockEngine) async throws {
        let end: ContinuousClock.Instant = core.runtime.now() + engine.context.configuration.connectTimeout
        while core.runtime.now() < end,
            await engine.onLoop({ engine in
                !engine.context.quorum.isReached(by: engine.admission.extendingNodes) && engine.admission.isQuorumNear
            })
        {
            try await core.runtime.sleep(for: .milliseconds(10))
        }
    }

    /// Whether so many servers may have lost writes that an owner token on them proves nothing.
    package var mayHaveLostWrites: Bool {
        get async {
            await core.engine.onLoop { engine in
                let nodes: [Int] = engine.context.allNodes.filter { node in
                    switch engine.admission.machine.nodes[node].state {
                    case .notEnrolled(let reason), .enrolling(let reason), .quarantined(let reason):
                        reason != .requested
                    default: false
                    }
                }
                return engine.context.quorum.isBlocked(by: NodeSet(nodes))
            }
        }
    }

    /// Whether only a quarantine prevents a quorum.
    package var isQuarantined: Bool {
        get async {
            for engine in (try? await core.engines()) ?? [] where await engine.onLoop(\.admission.outlook) == .certain {
                return true
            }
            return false
        }
    }
}
