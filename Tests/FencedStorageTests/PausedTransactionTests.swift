// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL
    import FencedStorage
    import Foundation
    import Redlock
    import RedlockTesting
    import TestSupport
    import Testing

    /// PostgreSQL ends the transaction of a paused holder, so that its successor can write.
    ///
    /// Each holder has the default idle timeout and would otherwise block for ten minutes. The server's log shows which timeout
    /// ended it.
    struct PausedTransactionTests {
        private let holder = ReceivedGrant("log", FencingToken(rawValue: 1))
        private let successor = ReceivedGrant("log", FencingToken(rawValue: 2))

        @Test
        func pausedBetweenStatements() async throws {
            try await withSuccessor { store, server in
                try await store.database.run("CREATE TABLE log (token bigint)")
                let paused = try await PostgreSQLGuard(server.url)
                await #expect(throws: StorageError.self) {
                    try await paused.write(holder) { transaction in
                        try await transaction.query("INSERT INTO log VALUES (1)")
                        try await store.write(successor) { try await $0.query("INSERT INTO log VALUES (2)") }
                        try await transaction.query("INSERT INTO log VALUES (1)")
                    }
                }
                #expect(try await store.database.run("SELECT token FROM log").map(\.values) == [[.integer(2)]])
                #expect(server.log.contains("idle-in-transaction timeout"))
            }
        }

        @Test(arguments: [false, true])
        func pausedWhileReceivingRows(isPooled: Bool) async throws {
            try await withSuccessor { store, server in
                try await withAddress(of: server, isPooled: isPooled) { address in
                    let process = Process()
                    process.executableURL = URL(filePath: BuiltProgram.path("FencedWriter"))
                    process.arguments = ["postgresql-reader", address]
                    defer { if process.isRunning { kill(process.processIdentifier, SIGKILL) } }
                    // The rows start to flow when this transaction ends, and the reader is stopped by then.
                    try await store.write(ReceivedGrant("gate", FencingToken(rawValue: 1))) { gate in
                        try await gate.query("SELECT pg_advisory_xact_lock(1)")
                        try process.run()
                        try await eventually("the reader waits for the advisory lock") {
                            try await !gate.query("SELECT 1 FROM pg_locks WHERE NOT granted").rows.isEmpty
                        }
                        kill(process.processIdentifier, SIGSTOP)
                    }
                    try await store.write(successor) { try await $0.query("SELECT 1") }
                    #expect(server.log.contains("could not send data to client: Connection timed out"))
                }
            }
        }

        @Test(arguments: [false, true])
        func stalledWhileSendingAParameter(isPooled: Bool) async throws {
            try await withSuccessor { store, server in
                try await withAddress(of: server, isPooled: isPooled) { address in
                    let port = try #require(address.matches(of: #/port=(\d+)/#).last.flatMap { Int($0.1) })
                    try await withFaultProxy(target: .init(port: port)) { proxy in
                        let stalled = try await PostgreSQLGuard(
                            "\(address) port=\(proxy.port)",
                            configuration: .init(statementTimeout: .seconds(600))
                        )
                        await #expect(throws: StorageError.self) {
                            try await stalled.write(holder) { transaction in
                                await proxy.set(.trickle(bytes: 1_000, interval: .seconds(1)), direction: .toServer)
                                async let sending = transaction.query(
                                    "SELECT length($1)",
                                    [String(repeating: "x", count: 600_000)]
                                )
                                _ = try? await store.write(successor) { try await $0.query("SELECT 1") }
                                await proxy.closeConnections()
                                return try await sending
                            }
                        }
                    }
                    #expect(try await store.highestToken(of: "log") == successor.fencingToken)
                    #expect(server.log.contains("idle-in-transaction timeout"))
                }
            }
        }

        @Test(arguments: [false, true])
        func theConfiguredTimeoutReachesTheServer(isPooled: Bool) async throws {
            try await withPostgreSQL { server in
                try await withAddress(of: server, isPooled: isPooled) { address in
                    let store = try await PostgreSQLGuard(
                        address,
                        configuration: .init(idleTransactionTimeout: .seconds(42))
                    )
                    let result = try await store.write(holder) {
                        try await $0.query(
                            "SELECT setting FROM pg_settings WHERE name IN ($1, $2)",
                            ["idle_in_transaction_session_timeout", "tcp_user_timeout"]
                        )
                    }
                    #expect(result.rows == [["42000"], ["42000"]])
                }
            }
        }

        @Test(arguments: [false, true])
        func aLargeParameterArrivesWhole(isPooled: Bool) async throws {
            try await withPostgreSQL { server in
                try await withAddress(of: server, isPooled: isPooled) { address in
                    let text = String(repeating: "ä'", count: 10_000)
                    let result = try await PostgreSQLGuard(address).write(holder) {
                        try await $0.query("SELECT $1::text, $2::int + 1", [text, "1"])
                    }
                    #expect(result.rows == [[text, "2"]])
                }
            }
        }

        private func withSuccessor(_ body: (PostgreSQLGuard, PostgreSQLServer) async throws -> Void) async throws {
            try await withPostgreSQL { server in
                let store = try await PostgreSQLGuard(server.url, configuration: .init(statementTimeout: .seconds(60)))
                defer { store.shutdown() }
                try await body(store, server)
            }
        }

        private func withAddress(
            of server: PostgreSQLServer,
            isPooled: Bool,
            _ body: (String) async throws -> Void
        ) async throws {
            if isPooled { try await withPgBouncer(before: server, body) } else { try await body(server.url) }
        }
    }
#endif
