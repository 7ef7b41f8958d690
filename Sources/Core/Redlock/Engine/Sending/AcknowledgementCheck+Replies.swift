// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

extension AcknowledgementCheck {
    static let replicasChanged: NodeFailure = NodeFailure(.notServing, "its primary or its replicas changed")

    func commands(in context: EngineContext) -> [NodeCommand] {
        // The wait must end before the connection times out.
        let floor: Int64 = context.configuration.awaitsNeededReplies ? 1_000 : 1
        let timeout: Int64 = max(floor, context.nodeTimeoutNanoseconds * 3 / 4_000_000)
        return commands(key: context.profile.acknowledgementKey, timeoutMilliseconds: timeout).map { .plain($0) }
    }

    /// Why the votes before these replies do not count; nil if they do.
    ///
    /// The write may fail, as on a full server that still extends leases; the offsets decide.
    func failure(in replies: [RESPValue]) -> NodeFailure? {
        if replies[2].isDenied || replies[2].error?.hasPrefix("ERR unknown command") == true {
            return NodeFailure(.permission, "it refuses WAIT (ACL: +wait); allow that, or \(Advice.declareBound())")
        }
        guard let count = replies[2].integer, case .bulkString(let before) = replies[0],
            case .bulkString(let after) = replies[3], case .bulkString(let statistics) = replies[4]
        else { return Self.replicasChanged }
        switch verdict(
            before: before,
            after: after + statistics,
            confirmedCount: replies[1].error == nil ? Int(count) : 0
        ) {
        case .acknowledged: return nil
        case .missing:
            let advice: String = areReplicasHidden ? "; start one, or \(Advice.declareBound())" : ""
            return NodeFailure(.notServing, "too few of its replicas acknowledged the write\(advice)")
        case .replicasChanged: return Self.replicasChanged
        }
    }
}

extension LockEngine {
    /// Sends a write that must survive a failover, and so needs a witness where votes do.
    func askWithAcknowledgement(_ node: Int, _ command: NodeCommand) async -> Result<[RESPValue], NodeFailure> {
        let (isNeeded, check): (Bool, AcknowledgementCheck?) = await onLoop {
            ($0.admission.acknowledgedNodes.contains(node), $0.admission.acknowledgement(of: node))
        }
        guard let check else {
            return isNeeded ? .failure(AcknowledgementCheck.replicasChanged) : await ask(node, [command])
        }
        return await ask(node, [command] + check.commands(in: context)).flatMap { replies in
            check.failure(in: Array(replies.dropFirst())).map { .failure($0) } ?? .success(replies)
        }
    }
}
