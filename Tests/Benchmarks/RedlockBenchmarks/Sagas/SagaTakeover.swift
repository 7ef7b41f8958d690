// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL && SQLite

    import ArgumentParser
    import FencedStorage
    import Foundation
    import LocalRedis
    import MicroservicesCoordination
    import Redlock
    import Synchronization

    extension SagaServers {
        /// Kills a coordinator that has all shards, while its successor waits.
        ///
        /// - Returns: the times until the first call in each shard; how fast the successor ends the sagas, and its memory.
        func measureTakeover(openSagas: Int) async throws -> RateMeasurement {
            // A new one for each round, so that nothing is left of the coordinators before.
            let name = "takeover-\(UInt32.random(in: 0...(.max)))"
            let definition = try SagaWorkerCommand.definition(name) { _ in }
            func worker(_ arguments: [String]) throws -> ChildProcess {
                try ChildProcess(
                    executable: ChildProcess.beside("RedlockBenchmarks"),
                    arguments: ["saga-worker", name, postgreSQL.connectionString()] + redis.urls + arguments,
                    limit: .seconds(600)
                )
            }
            let holder = Task { try await worker([]).run() }
            defer { holder.cancel() }
            // It takes all shards before the sagas come, and so has a call under way in each.
            try await Task.sleep(for: .seconds(2))
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<250 {
                    group.addTask { for _ in 0..<openSagas / 250 { try await log.start(definition, id: SagaID(), 1) } }
                }
            }
            let successor = try worker(["--ends", "\(openSagas)"])
            async let output = successor.run().output
            // At any moment between two renewals.
            try await Task.sleep(for: .seconds(1) + SagaRow.lockTTL / 3 * Double.random(in: 0...1))
            let death = Date()
            holder.cancel()
            let report: SagaWorkerCommand.Report = try await successor.measurement(in: output)
            guard let first = report.firstCalls.min(), first > death else {
                throw BenchmarkError("the successor had a shard before the takeover")
            }
            return RateMeasurement(
                perSecond: Double(openSagas) / report.end.timeIntervalSince(first),
                latency: Latency(nanoseconds: report.firstCalls.map { Int64($0.timeIntervalSince(death) * 1e9) }),
                peakMemoryBytes: report.peakMemoryBytes
            )
        }
    }

    /// A coordinator in a process of its own, for a takeover.
    struct SagaWorkerCommand: AsyncParsableCommand {
        struct Report: Codable {
            /// One for each shard.
            let firstCalls: [Date]
            let end: Date
            let peakMemoryBytes: Int
        }

        static let configuration = CommandConfiguration(commandName: "saga-worker", shouldDisplay: false)

        @Argument var name: String
        @Argument var database: String
        @Argument var nodes: [String]
        @Option(help: "How many sagas it ends. Without it, its calls hang, so that it hands over no shard.")
        var ends: Int?

        static func definition(
            _ name: String,
            _ step: @escaping @Sendable (SagaContext<Int>) async throws -> Void
        ) throws -> SagaDefinition<Int> {
            try SagaDefinition(name, version: 1, stages: [.retriable("step", .call("nothing", step))])
        }

        func run() async throws {
            let calls = Mutex<(first: [String: Date], count: Int)>(([:], 0))
            let definition = try Self.definition(name) { [ends] saga in
                if ends == nil { try await Task.sleep(for: .seconds(600)) }
                calls.withLock { calls in
                    calls.count += 1
                    if calls.first[saga.call.shard] == nil { calls.first[saga.call.shard] = Date() }
                }
            }
            var settings = SagaCoordinator.Configuration()
            settings.lockTTL = SagaRow.lockTTL
            settings.callTimeout = .seconds(ends == nil ? 600 : 30)
            if ends == nil { settings.concurrency = 1_000 }
            let log = try await SagaLog(PostgreSQLDatabase(database))
            let coordinator = try await SagaCoordinator(
                log,
                redlock: RedlockClient(nodes: nodes),
                definitions: [definition],
                configuration: settings
            )
            async let coordinating: Void = coordinator.run()
            while calls.withLock({ $0.count }) < ends ?? .max { try await Task.sleep(for: .milliseconds(10)) }
            coordinator.drain()
            try await coordinating
            let report = Report(
                firstCalls: calls.withLock { Array($0.first.values) },
                end: Date(),
                peakMemoryBytes: ProcessUsage.now.peakMemoryBytes
            )
            print(try StoredJSON.text(of: report))
        }
    }

#endif
