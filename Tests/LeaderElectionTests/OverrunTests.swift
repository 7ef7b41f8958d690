// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import Redlock
import TestSupport
import Testing

/// The last resort against a leader that does not stop.
@Suite(.tags(.deadline), .serialized)
struct OverrunTests {
    @Test("A process whose leader does not stop is ended before its term is, though every thread is busy")
    func theProcessIsEnded() async throws {
        try await withStuckLeader { process, redis, left in
            for server in redis.servers.prefix(2) { try await server.pause() }
            try await eventually("it is ended") { !process.isRunning }
            // By itself, or by the kernel where the machine is too busy for that.
            #expect(process.terminationReason == .uncaughtSignal)
            #expect([SIGABRT, SIGKILL].contains(process.terminationStatus))
            // It went on until shortly before the end, and not beyond.
            let least = try #require(try left().min())
            #expect(least > 0 && least < 1_000_000_000, "\(least)")
        }
    }

    #if os(Linux)
        @Test("A process that is stopped while it leads never goes on after its term")
        func aStoppedProcessIsEnded() async throws {
            try await withStuckLeader { process, _, _ in
                kill(process.processIdentifier, SIGSTOP)
                try await eventually("it is ended, though nothing lets it go on") { !process.isRunning }
                #expect(process.terminationReason == .uncaughtSignal && process.terminationStatus == SIGKILL)
            }
        }
    #endif

    /// - Parameter body: gets a process that leads, its nodes, and what answers how many nanoseconds of the term were left each
    ///   time that the leader looked.
    private func withStuckLeader(
        _ body: (Process, LocalRedisSet, _ left: () throws -> [Int64]) async throws -> Void
    ) async throws {
        try await withLocalRedis(nodes: 3) { redis in
            try await RedlockClient.enrolNewSet(nodes: redis.urls)
            let process = Process()
            process.executableURL = URL(fileURLWithPath: BuiltProgram.path("ElectionCandidate"))
            process.arguments = ["stuck", redis.urls.joined(separator: ",")]
            // The backtrace of the abort is not needed.
            process.environment = ProcessInfo.processInfo.environment.merging(["SWIFT_BACKTRACE": "enable=no"]) { $1 }
            let output = FileManager.default.temporaryDirectory.appending(path: "stuck-\(UUID().uuidString)")
            try Data().write(to: output)
            defer { try? FileManager.default.removeItem(at: output) }
            process.standardOutput = try FileHandle(forWritingTo: output)
            process.standardError = FileHandle.nullDevice
            try process.run()
            defer { if process.isRunning { kill(process.processIdentifier, SIGKILL) } }
            func left() throws -> [Int64] {
                try String(contentsOf: output, encoding: .utf8).split(separator: "\n").compactMap {
                    Int64($0.split(separator: " ").last ?? "")
                }
            }
            try await eventually("it leads") { try !left().isEmpty }
            try await body(process, redis, left)
        }
    }
}
