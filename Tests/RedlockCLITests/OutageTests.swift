// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import RedlockTesting
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(3)))
struct OutageTests {
    private let durable = LocalRedisOptions(persistence: .appendOnlyAlways)

    @Test
    func anExplicitWaitMayBeginDuringAnOutage() async throws {
        try await withEnrolledRedis(nodes: 1, options: durable) { redis in
            await redis[0].kill()
            let waiter = try Executable.Running(["run", "-w", "1h30m", "a", "-c", "echo ran"], redis: redis.urls)
            for control in [[], ["-w", "1h", "--outage-tolerance", "6s"]] {
                let result = try await Executable.run(["run", "a", "-c", "true"] + control, redis: redis.urls)
                #expect(result.exitCode == 69 && result.errors.contains("the server cannot grant"), "\(result.errors)")
            }
            try await redis[0].start()
            #expect(try await waiter.result().output == "ran\n")
        }
    }

    @Test(arguments: [[], ["--node-timeout", "100ms"]])
    func aSlowReplyIsAwaited(options: [String]) async throws {
        try await withEnrolledRedis(nodes: 1) { redis in
            try await redis[0].send("CLIENT", "PAUSE", "60000", "WRITE")
            let run = try Executable.Running(["run", "-n", "a", "-c", "true"] + options, redis: redis.urls)
            try await eventually { try await redis[0].send("INFO", "clients")?.contains("blocked_clients:1") == true }
            try await Task.sleep(for: .milliseconds(500))
            try await redis[0].send("CLIENT", "UNPAUSE")
            #expect(try await run.result().exitCode == 0, "\(run.errors)")
        }
    }

    /// Either the first socket is dead and the second works, or the first is slow and the second is rejected.
    @Test(arguments: [true, false])
    func aStalledHandshakeDoesNotStopAHolder(isDead: Bool) async throws {
        try await withEnrolledRedis(nodes: 1) { redis in
            try await withFaultProxy(target: .init(port: redis[0].port)) { proxy in
                let urls = ["redis://127.0.0.1:\(proxy.port)"]
                _ = try await Executable.run(["init", "--prefix", "p:"], redis: urls)
                let run = try Executable.Running(
                    ["run", "--prefix", "p:", "--connect-timeout", "30s", "a", "-c", "echo started >&2; sleep 9"],
                    redis: urls
                )
                try await run.waitFor("started")
                await proxy.set(isDead ? .blackHole : .stall, direction: .toClient)
                await proxy.closeConnections()
                try await proxy.wait { (isDead ? $0.toClient.discarded : $0.toClient.held) > 0 }
                if !isDead {
                    try await proxy.setNewConnections(.closedAtOnce)
                    try await Task.sleep(for: .seconds(2))
                }
                await proxy.set(.pass)
                #expect(try await run.result().exitCode == 0, "\(run.errors)")
            }
        }
    }

    @Test
    func aQuarantineThatBeginsDuringTheWaitIsAwaited() async throws {
        try await withLocalRedis(nodes: 1) { redis in
            await redis[0].kill()
            let run = try Executable.Running(
                ["run", "-v", "-w", "6s", "--wait-quarantine", "--max-ttl", "7s", "a", "-c", "echo ran"],
                redis: redis.urls
            )
            try await run.waitFor(": the server cannot grant locks")
            try await redis[0].start()
            #expect(try await run.result().output == "ran\n")
        }
    }

    @Test
    func aWaitForAFullCacheEndsWithItsCause() async throws {
        var options = LocalRedisOptions()
        options.extraConfiguration = ["maxmemory 3mb", "maxmemory-policy volatile-lru"]
        try await withLocalRedis(nodes: 1, options: options) { redis in
            func fill() async throws {
                let key = UUID().uuidString
                try await redis[0].send("SET", key, String(repeating: "x", count: 50_000), "EX", "600")
            }
            for _ in 0..<80 { try await fill() }
            #expect(
                try await Executable.run(["init", "--max-ttl", "12s"], redis: redis.urls).errors.contains(
                    "unfit for locks"
                )
            )
            for _ in 0..<10 { try await fill() }
            let run = try Executable.Running(
                ["run", "-qn", "--wait-quarantine", "--max-ttl", "12s", "a", "-c", "true"],
                redis: redis.urls
            )
            try await eventually(within: .seconds(60)) {
                try await fill()
                try await Task.sleep(for: .milliseconds(200))
                return run.errors.contains("it is a full cache")
            }
            #expect(try await run.result().exitCode == 69)
        }
    }

    @Test
    func newConnectionsUseTheLastGoodTLSFiles() async throws {
        try await withCertificates { certificates in
            var options = LocalRedisOptions()
            options.tls = LocalRedisTLS(
                certificateFile: certificates.path("server.crt"),
                keyFile: certificates.path("server.key"),
                certificateAuthorityFile: certificates.path("ca.crt"),
                requiresClientCertificate: true
            )
            func install(_ name: String, bytes: Int = .max) throws {
                for kind in ["crt", "key"] {
                    try Data(contentsOf: URL(filePath: certificates.path("\(name).\(kind)"))).prefix(bytes).write(
                        to: URL(filePath: certificates.path("current.\(kind)"))
                    )
                }
            }
            try await withLocalRedis(nodes: 1, options: options) { redis in
                let files = [
                    "--tls-ca", certificates.path("ca.crt"), "--tls-certificate", certificates.path("current.crt"),
                    "--tls-key", certificates.path("current.key"),
                ]
                let urls = ["valkeys://localhost:\(redis[0].port)"]
                try install("client")
                #expect(try await Executable.run(["init"] + files, redis: urls).exitCode == 0)
                let run = try Executable.Running(["run", "a", "-c", "echo held; exec sleep 100"] + files, redis: urls)
                try await run.waitFor("held")
                // From here on, the server rejects the first certificate.
                try await redis[0].send("CONFIG", "SET", "tls-ca-cert-file", certificates.path("other-ca.crt"))
                for bytes in [Int.max, 300] {
                    try install("other-ca", bytes: bytes)
                    try await redis[0].send("CLIENT", "KILL", "TYPE", "normal")
                    try await eventually { try await redis[0].send("CLIENT", "LIST")?.contains("name=redlock") == true }
                }
                #expect(run.errors == "")
            }
        }
    }
}
