// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import TestSupport
import Testing

/// A job's own `redlock` calls use the job's servers and prefix.
@Suite(.timeLimit(.minutes(3)))
struct JobConnectionTests {
    /// Each job holds `a` on the live server, and asks whether it is held; the environment names the test server.
    @Test(arguments: [
        ("--config live.json", "$REDLOCK status a", true),
        ("--config live.json", "cd /; $REDLOCK run b -- $REDLOCK status a", true),
        ("--config live.json", "$REDLOCK status --redis $LIVE/0 a", true),
        ("--config live.json", "REDLOCK_REDIS=$LIVE/0 $REDLOCK status a", true),
        ("--config live.json", "REDLOCK_REDIS=$TEST $REDLOCK status a", false),
        ("--config live.json", "$REDLOCK status --config test.json a", false),
        ("--config live.json", "$REDLOCK status --config $REDLOCK_CONFIG a", false),
        ("--config live.json --prefix other:", "$REDLOCK status a", true),
        ("--config live.json --prefix other:", "$REDLOCK status --prefix live: a", false),
    ])
    func anInnerCallInheritsUnlessItNamesOthers(options: String, line: String, isHeld: Bool) async throws {
        try await withLocalRedis(nodes: 2) { redis in
            let (live, test) = ("redis://127.0.0.1:\(redis[0].port)", "redis://127.0.0.1:\(redis[1].port)")
            try await redis[0].send("CONFIG", "SET", "requirepass", "hunter2")
            let script = """
                set -e; folder=$(mktemp -d); trap 'rm -r $folder' EXIT; cd $folder; umask 077
                echo '{"redis": ["\(live)"], "password": "hunter2", "prefix": "live:"}' >live.json
                echo '{"redis": ["\(test)/0"]}' >test.json
                export LIVE=\(live) TEST=\(test) REDLOCK_CONFIG=$folder/test.json
                $REDLOCK init >&2; $REDLOCK init --config live.json >&2; $REDLOCK init --config live.json --prefix other: >&2
                $REDLOCK run \(options) a -c 'env | grep -c hunter[2]; \(line) >&2; echo $?'
                """
            let result = try await Executable.shell(script, redis: [test])
            #expect(result.output == "0\n\(isHeld ? 0 : 1)\n", "\(result)")
        }
    }
}
