// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// Questions outside the protocol, for what is asked seldom and reads better one step after the other.
extension LockEngine {
    var quorum: Quorum {
        get async { await onLoop(\.context.quorum) }
    }

    /// Whether too few nodes are connected to read a lock.
    var lacksQuorum: Bool {
        get async {
            await onLoop {
                $0.context.quorum.settled.isBlocked(by: $0.context.allNodes.subtracting($0.nodes.nodesWithLocks))
            }
        }
    }

    /// Waits until every node was tried, or a quorum can be used and the others had a node timeout to follow.
    func waitUntilConnected() async throws(RedlockError) {
        let isShuttingDown = await withCheckedContinuation { continuation in
            submit { engine in
                engine.whenConnected { continuation.resume(returning: engine.context.isShuttingDown) }
            }
        }
        if isShuttingDown { throw RedlockError.shutDown }
    }

    /// Waits, for a connect timeout at most, until every node was tried: a quorum is enough to lock, but not to speak of
    /// all nodes.
    func waitForStragglers() async {
        await withCheckedContinuation { continuation in
            submit { engine in engine.whenAllWereTried { continuation.resume() } }
        }
    }

    /// Asks one node several things at once; an answer may be an error.
    func ask(_ node: Int, _ commands: [NodeCommand]) async -> Result<[RESPValue], NodeFailure> {
        await withCheckedContinuation { continuation in
            submit(.acquire) { $0.sender.send(commands, to: node, form: .whole) { continuation.resume(returning: $0) } }
        }
    }

    /// Reads one or more locks concurrently, and returns their statuses in the same order.
    func inspect(_ locks: [LockKind]) async throws(RedlockError) -> [LockStatus] {
        try await waitUntilConnected()
        return await withCheckedContinuation { continuation in
            submit { engine in
                engine.nodes.read(locks, within: engine.context.readTimeoutNanoseconds) {
                    continuation.resume(returning: $0)
                }
            }
        }
    }

    /// Runs on the loop and waits for the outcome.
    func onLoop<Value: Sendable>(_ body: @escaping @Sendable (LockEngine) -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            submit { continuation.resume(returning: body($0)) }
        }
    }

    /// Passes the keys of a node that match a pattern to the body, step by step so that the server does other things in between.
    ///
    /// What comes or goes meanwhile may be among them or not, and a key may be passed twice.
    func scan(_ node: Int, matching pattern: String, _ body: ([[UInt8]]) -> Void) async throws(NodeFailure) {
        var cursor = "0"
        repeat {
            let reply = try await ask(node, [.plain(["SCAN", cursor, "MATCH", pattern, "COUNT", "1000"])]).get()[0]
            guard case .array(let parts) = reply, parts.count == 2, let next = parts[0].string,
                let found = parts[1].array
            else {
                let problem = await onLoop { $0.nodes.problem(reply, of: node, rights: "+scan") }
                throw NodeFailure(.permission, "its keys cannot be read: \(problem)")
            }
            body(found.compactMap { if case .bulkString(let key) = $0 { key } else { nil } })
            cursor = next
        } while cursor != "0"
    }

    /// Scans nodes concurrently, and returns the failure of each that could not be scanned to its end.
    func scan(_ nodes: NodeSet, matching pattern: String, _ body: @escaping @Sendable (_ node: Int, [[UInt8]]) -> Void)
        async -> [Int: NodeFailure]
    {
        await withTaskGroup(of: (Int, NodeFailure?).self) { group in
            for node in nodes {
                group.addTask {
                    do throws(NodeFailure) { try await self.scan(node, matching: pattern) { body(node, $0) } } catch {
                        return (node, error)
                    }
                    return (node, nil)
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }
}

extension String {
    /// The text as a pattern of Redis that matches nothing else.
    var escapedForPatterns: String {
        var pattern = UnicodeScalarView()
        for scalar in unicodeScalars {
            if "*?[]\\^-".unicodeScalars.contains(scalar) { pattern.append("\\") }
            pattern.append(scalar)
        }
        return String(pattern)
    }
}
