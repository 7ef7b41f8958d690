// SPDX-License-Identifier: Apache-2.0

#if SQLite
    import FencedStorage
    import Foundation
    import LocalRedis
    import MicroservicesCoordination
    import Redlock
    import TestSupport
    import Testing

    @Suite(.tags(.deadline), .timeLimit(.minutes(3)))
    struct FrozenProcessTests {
        @Test(arguments: ["computing", "elsewhere", "rejoining", "standby", "blocking", "computingOnActors"])
        func aBusyLeaderStaysAndABlockedOneGoes(kind: String) async throws {
            _ = try await withFolder { folder in
                try await withLocalRedis(nodes: 1) { redis in
                    try await RedlockClient.enrolNewSet(nodes: redis.urls)
                    let (process, output) = (Process(), Pipe())
                    process.executableURL = URL(filePath: BuiltProgram.path("FrozenService"))
                    process.arguments = [redis.urls[0], folder.appending(path: "log.db").path, kind]
                    (process.standardInput, process.standardOutput) = (Pipe(), output)
                    try process.run()
                    try await eventually { !process.isRunning }
                    let error = String(decoding: output.fileHandleForReading.availableData, as: UTF8.self)
                    #expect(process.terminationStatus == 0)
                    #expect(kind == "blocking" ? error.contains("no task progressed") : error.isEmpty, "\(error)")
                }
            }
        }

        @Test
        func aFrozenProcessGivesUpItsRoles() async throws {
            _ = try await withFolder { folder in
                try await withLocalRedis(nodes: 1) { redis in
                    try await RedlockClient.enrolNewSet(nodes: redis.urls)
                    let (path, output) = (folder.appending(path: "log.db").path, folder.appending(path: "output"))
                    let database = try await SQLiteDatabase(path: path)
                    let log = try await SagaLog(database)
                    try Data().write(to: output)
                    let process = Process()
                    process.executableURL = URL(filePath: BuiltProgram.path("FrozenService"))
                    (process.arguments, process.standardInput) = ([redis.urls[0], path], Pipe())
                    process.standardOutput = try FileHandle(forWritingTo: output)
                    try process.run()
                    defer { kill(process.processIdentifier, SIGKILL) }

                    let redlock = try RedlockClient(
                        nodes: redis.urls,
                        configuration: .init(nodeTimeout: .milliseconds(300))
                    )
                    func heldNames() async throws -> [String] {
                        try await redlock.locks().filter { $0.holder?.label?.contains("frozen") == true }.map(
                            \.resource
                        )
                    }
                    try await eventually("32 shards and four other locks are held") {
                        try await heldNames().count >= 36
                    }

                    let definition = try quickSaga(shards: 32, [.retriable("a", .nothing)])
                    try await database.write { transaction in
                        for _ in 0..<4 * ProcessInfo.processInfo.activeProcessorCount {
                            try log.enqueue(definition, id: SagaID(), 0, in: transaction)
                        }
                    }
                    let freeze = ContinuousClock.now
                    // The idle dispatcher polls every second.
                    try await Task.sleep(for: .seconds(1))
                    let healthy = (0..<64).map { _ in SagaID() }
                    for id in healthy { try await log.start(definition, id: id, 1) }
                    let successor = try await SagaCoordinator(
                        log,
                        redlock: redlock,
                        definitions: [definition],
                        configuration: .init(lockTTL: .seconds(3))
                    )
                    async let running: Void = successor.run()
                    try await eventually("all sagas end") { try await log.sagas(in: [.running, .stuck]).isEmpty }
                    print("takeover of a frozen coordinator: \((.now - freeze) / Duration.seconds(3)) TTLs")

                    // The control: a lock that is not tied to progress is still renewed.
                    try await eventually("only the plain lock is left") { try await heldNames() == ["plain"] }
                    #expect(try String(contentsOf: output, encoding: .utf8).contains("the thread pool is blocked"))
                    successor.drain()
                    try await running
                    await redlock.shutdown()
                }
            }
        }
    }
#endif
