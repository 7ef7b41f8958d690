// SPDX-License-Identifier: Apache-2.0

import LocalRedis
import TestSupport
import Testing

/// Servers that other applications use too.
@Suite(.timeLimit(.minutes(5)))
struct SharedServerTests {
    private func shell(_ settings: [String], _ script: String) async throws -> Executable.Result {
        var options = LocalRedisOptions()
        options.extraConfiguration = settings
        return try await withLocalRedis(nodes: 1, options: options) { redis in
            try await Executable.shell("cli='redis-cli -p \(redis[0].port)'\n" + script, redis: redis.urls)
        }
    }

    @Test
    func bestEffortNeedsNoQuarantineAndEveryClientMustAgree() async throws {
        let result = try await shell(
            ["maxmemory 100mb", "maxmemory-policy allkeys-lru"],
            """
            token() { $REDLOCK run -n --best-effort a -c 'echo $REDLOCK_FENCING_TOKEN'; }
            first=$(token)
            for limit in 1 100mb; do $cli config set maxmemory $limit >/dev/null; $cli ping >/dev/null; done
            echo $(($(token) > first))
            $REDLOCK doctor --best-effort >/dev/null; echo $?
            $REDLOCK run -n a -- true; echo $?
            $REDLOCK init --prefix strict: >/dev/null; $REDLOCK run -n --prefix strict: --best-effort a -- true; echo $?
            """
        )
        #expect(result.output == "1\n0\n69\n69\n", "\(result)")
        #expect(
            result.errors.contains("enrolled for best effort") && result.errors.contains("guarantee one holder, which")
        )
    }

    @Test
    func aStoreIsNotShardedByMistake() async throws {
        let result = try await shell(
            ["appendonly yes"],
            """
            cd "$($cli config get dir | tail -1)" && echo '@yearly true' >jobs
            timeout 60 $REDLOCK schedule run --ledger "$REDLOCK_REDIS?sharded=true" jobs
            """
        )
        #expect(result.exitCode != 0 && result.errors.contains("remove sharded=true"), "\(result)")
    }

    @Test
    func adviceNeedsNoCommandThatTheServerLacks() async throws {
        let result = try await shell(
            ["maxmemory 100mb", "maxmemory-policy volatile-lru", #"rename-command CONFIG """#],
            "$REDLOCK init && $REDLOCK doctor"
        )
        #expect(result.exitCode == 0 && !(result.output + result.errors).contains("CONFIG SET"), "\(result)")
        #expect(result.errors.contains("writes fail while it is full") && result.errors.contains("--best-effort"))
    }
}
