// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// Async wrappers around the engine, for infrequent administrative requests that are clearer as sequential code.
extension LockEngine {
    var quorum: Quorum {
        get async { await onLoop(\.context.quorum) }
    }

    /// Whether too few nodes are connected to read a lock.
    var lacksQuorum: Bool {
        get async {
            await onLoop {
                $0.context.quorum.withoutJoiningMembers.isBlocked(
                    by: $0.context.allNodes.subtracting($0.nodes.lockCapableNodes)
                )
            }
        }
    }

    /// Waits until every node has responded or failed, or until a node timeout after a quorum became usable.
    func waitUntilConnected() async throws(RedlockError) {
        let isShuttingDown = await withCheckedContinuation { continuation in
            submit { engine in
                engine.whenConnected { continuation.resume(returning: engine.context.isShuttingDown) }
            }
        }
        if isShuttingDown { throw RedlockError.shutDown }
    }

    /// Waits up to a connect timeout until every node has responded or failed.
    ///
    /// A quorum is enough for locking, but not for reporting on all nodes.
    func waitForStragglers() async {
        await withCheckedContinuation { continuation in
            submit { engine in engine.whenAllNodesTried { continuation.resume() } }
        }
    }

    /// Sends pipelined commands to one node, and returns their replies, which may be Redis errors.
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

    /// Runs the body on the engine's event loop, and returns its result.
    func onLoop<Value: Sendable>(_ body: @escaping @Sendable (LockEngine) -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            submit { continuation.resume(returning: body($0)) }
        }
    }

    /// Scans a node incrementally with `SCAN`, and passes each page of matching keys to the body.
    ///
    /// Keys that are created or deleted during the scan may be missed, and a key may be passed twice.
    func scan(_ node: Int, matching pattern: String, _ body: ([[UInt8]]) -> Void) async throws(NodeFailure) {
        var cursor = "0"
        repeat {
            guard !Task.isCancelled else { throw NodeFailure(.closed, "the scan was cancelled") }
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
    /// The string, escaped so that a Redis glob pattern matches it literally.
    var escapedForPatterns: String {
        var pattern = UnicodeScalarView()
        for scalar in unicodeScalars {
            if "*?[]\\^-".unicodeScalars.contains(scalar) { pattern.append("\\") }
            pattern.append(scalar)
        }
        return String(pattern)
    }
}
