// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Hiredis
import LockCore
import MutationSwitch
import Redlock
import RedlockSimulation
import SessionManagement

/// The sessions of a service in a world: in a Redis server that runs the real scripts, on a host that others reach through a
/// network.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
final class SimulatedSessions: @unchecked Sendable {
    let host: UnreliableHost
    let judge: SessionJudge
    private let server: SimulatedServer
    /// What the members serve requests with, by their numbers.
    var managers: [Int: SessionManager] = [:]

    init(on host: UnreliableHost, server: SimulatedServer, judge: SessionJudge) {
        self.host = host
        self.judge = judge
        self.server = server
        server.clock = { [unowned host] in host.nanoseconds / 1_000 }
    }

    /// What a process finds the sessions through.
    ///
    /// - Parameter die: ends the process.
    func store(of process: SimulatedProcess, die: @escaping @Sendable () -> Void) -> SessionStore {
        let route = SessionRoute(server: server, host: host, process: process, die: die)
        return SessionStore(RedisSessionStorage(route, scripts: Self.scripts))
    }

    /// The real ones, but for a mistake that is planted.
    private static var scripts: RedisSessionScripts {
        var scripts = RedisSessionScripts()
        let comparison = "~= version then return 0 end"
        precondition(scripts.write.contains(comparison), "the script compares versions in other words")
        if isPlanted(.sessionVersionIgnored) {
            scripts.write = scripts.write.replacing(comparison, with: "== false then return 0 end")
        }
        if isPlanted(.endedSessionWrittenAnew) {
            // Where a session has ended, `live` does not stand in its place.
            let exception = "~= version and (not kept or string.find(kept, ',4:live,', 1, true)) then return 0 end"
            scripts.write = scripts.write.replacing(comparison, with: exception)
        }
        return scripts
    }
}

/// The way of one process to the server.
private struct SessionRoute: RedisScriptRunner, @unchecked Sendable {
    let server: SimulatedServer
    let host: UnreliableHost
    let process: SimulatedProcess
    let die: @Sendable () -> Void

    func run(_ script: String, keys: [String], _ arguments: [String], isRead: Bool) async throws -> RESPValue {
        try Task.checkCancellation()
        // The dead ask nothing.
        guard !process.isDead else { throw StorageError(.refused, "the process is dead") }
        do {
            return try await host.carryOut(for: process, die: die) {
                let reply = server.execute(["EVAL", script, "\(keys.count)"] + keys + arguments)
                if let error = reply.error { throw StorageError(.refused, error) }
                return reply
            }
        } catch let error as StorageError where [.unreachable, .outcomeUnknown].contains(error.code) {
            // A client cannot know whether what it has sent has arrived.
            throw StorageError(isRead ? .unreachable : .outcomeUnknown, error.message)
        }
    }
}
