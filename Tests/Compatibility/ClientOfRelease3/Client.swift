// SPDX-License-Identifier: Apache-2.0

// A client of 0.3.0. It must compile unchanged. Built against that release, it wrote the fixture of a waiting saga.

import FencedStorage
import Foundation
import MicroservicesCoordination
import Redlock

@main
struct Client {
    /// Runs a saga until it waits for an event; if the log already has the saga, sends the event and completes it.
    static func main() async throws {
        #if SQLite && PostgreSQL
            let environment = ProcessInfo.processInfo.environment
            guard let id = SagaID(CommandLine.arguments[1]), let url = environment["REDLOCK_SAGAS"] else { exit(64) }
            let database: any SQLDatabase =
                url.hasPrefix("sqlite:")
                ? try await SQLiteDatabase(path: String(url.dropFirst(7))) : try await PostgreSQLDatabase(url)
            let log = try await SagaLog(database)
            let refund = try SagaDefinition<Int>(
                "refund",
                version: 1,
                shards: 1,
                stages: [
                    .sleep("delay", for: .milliseconds(1)), .event("approved", timeout: .seconds(86_400)),
                    .retriable("pay", .call("bank") { _ -> Void in print("pay") }),
                ]
            )
            let nodes = (environment["REDLOCK_REDIS"] ?? "").split(separator: ",").map(String.init)
            let coordinator = try await SagaCoordinator(
                log,
                redlock: RedlockClient(nodes: nodes),
                definitions: [refund]
            )
            async let _ = coordinator.run()
            if try await log.start(refund, id: id, 7) { return try await Task.sleep(for: .seconds(3)) }
            try await log.signal(id, event: "approved", payload: ["limit": 500])
            if case .completed = try await log.result(of: id) { print("completed") }
        #endif
    }
}

func lockWithShorthands(_ redlock: RedlockClient) async throws -> FencingToken? {
    do {
        return try await redlock.withLock("report", ttl: .seconds(30)) { $0.fencingToken }
    } catch RedlockError.Code.overloaded {
        return nil
    }
}
