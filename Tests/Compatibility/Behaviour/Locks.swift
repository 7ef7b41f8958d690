// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import LocalRedis
import Redlock

func expect<Value: Equatable>(_ actual: Value, _ expected: Value, file: String = #fileID, line: Int = #line) {
    guard actual != expected else { return }
    FileHandle.standardError.write(Data("\(file):\(line): \(actual), but expected \(expected)\n".utf8))
    exit(1)
}

func failure<Failure: Error>(_ type: Failure.Type, _ body: () async throws -> Any) async throws -> Failure? {
    do { _ = try await body() } catch let error as Failure { return error }
    return nil
}

/// Checks the results and errors that all releases share, and then those of one.
@main
struct Program {
    static func main() async throws { try await run() }

    private static func run() async throws {
        try await withLocalRedis(nodes: 1) { redis in
            try await RedlockClient.enrolNewSet(nodes: redis.urls)
            var configuration = RedlockConfiguration()
            configuration.nodeTimeout = .seconds(1)
            let redlock = try RedlockClient(nodes: redis.urls, configuration: configuration)
            let first = try await redlock.acquire("a")
            let brief = LockOptions(wait: .atMost(.milliseconds(20)))
            expect(
                try await failure(RedlockError.self) { try await redlock.acquire("a", options: brief) }?.code,
                .timedOut
            )
            expect(try await failure(RedlockError.self) { try await redlock.acquire("") }?.code, .invalidArgument)
            await first.release()
            try await redlock.withLock("a") { lease in
                expect(try await failure(RedlockError.self) { try await redlock.acquire("a") }?.code, .heldByTask)
                let (file, stale) = (FileGuard(path: "guarded"), ReceivedGrant("a", first.fencingToken))
                try await file.write(lease, [1])
                expect(
                    try await failure(StaleGrantError.self) { try await file.write(stale, [2]) }?.highestToken,
                    lease.fencingToken
                )
            }
            try await checkRelease(redlock)
            await redlock.shutdown()
            expect(try await failure(RedlockError.self) { try await redlock.acquire("a") }?.code, .clientShutDown)
        }
    }
}
