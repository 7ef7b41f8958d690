// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import TestSupport
import Testing

/// What the command does without options where a wrong guess would give two holders or a leak.
@Suite(.timeLimit(.minutes(3)))
struct SafeDefaultsTests {
    /// Runs a script in an empty folder, with one server.
    private func shell(_ script: String) async throws -> Executable.Result {
        try await withEnrolledRedis(nodes: 1) { redis in
            let prologue = """
                folder=$(mktemp -d); cd "$folder"; umask 022
                trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$folder"' EXIT
                await() { until "$@" >/dev/null 2>&1; do sleep 0.05; done; }
                """
            return try await Executable.shell(prologue + "\n" + script, redis: redis.urls)
        }
    }

    @Test
    func aShellLineTakesOneName() async throws {
        let result = try await Executable.run(["run", "job", "su", "app", "-c", "true"])
        #expect(result.exitCode == 64 && result.errors.contains("redlock run job -- su app -c LINE"), "\(result)")
    }

    @Test(arguments: [("", ""), ("-s", ""), ("--slots 1", "--slot 0")])
    func aForcedReleaseWaitsForTheCleanup(option: String, slot: String) async throws {
        let result = try await shell(
            """
            step='trap "sleep 0.3; echo cleaned; exit" TERM; touch held; while :; do sleep 0.05; done'
            STEP=$step $REDLOCK run --ttl 6s --label old \(option) a -c 'sh -c "$STEP"; true' & holder=$!
            await test -e held
            $REDLOCK release --force --holder other \(slot) a; echo "other: $?"
            USER=ann $REDLOCK release --force --holder old \(slot) a
            wait $holder; echo "holder: $?"
            """
        )
        #expect(result.output == "other: 1\ncleaned\nremoved old from \"a\"\nholder: 75\n", "\(result)")
        #expect(result.errors.contains(/ann@.* forced its release/), "\(result)")
    }

    @Test
    func aForcedReleaseWaitsForTheLeaseOfASilentHolder() async throws {
        let result = try await shell(
            """
            start=$(date +%s%N); $REDLOCK acquire --ttl 3s a >token
            $REDLOCK release --force a >/dev/null && echo $(($(date +%s%N) - start > 3000000000))
            """
        )
        #expect(result.output == "1\n", "\(result)")
    }

    @Test
    func aJobMayFinishAfterALoss() async throws {
        let result = try await shell(
            """
            $REDLOCK run --ttl 3s --on-loss continue a -c 'touch held; until [ -e go ]; do sleep 0.05; done; echo done' 2>log &
            await test -e held; $REDLOCK release --force --now a >/dev/null
            await grep -q 'continues without it' log; touch go; wait $!; echo $?; cat log >&2
            """
        )
        #expect(result.output == "done\n75\n" && result.errors.contains("continues without it"), "\(result)")
    }

    @Test
    func aHandoverOutlastsTheTTLAndReloadsEndNoCampaign() async throws {
        let result = try await shell(
            """
            daemon='trap "echo reloaded; touch reloaded" HUP; trap "sleep 4; echo drained; exit" TERM
                touch leading; while :; do sleep 0.05; done 2>/dev/null'
            echo "$daemon" >daemon
            $REDLOCK elect -q --ttl 3s -k 30s --identity a job -c 'sh daemon; exit' & a=$!
            await test -e leading
            $REDLOCK elect -q --ttl 3s --identity b job -c 'echo next; touch next; exec sleep 100' & b=$!
            await $REDLOCK status job/candidate/b
            kill -HUP $a $b; await test -e reloaded
            $REDLOCK elect --handover b --wait 40s job; await test -e next
            await $REDLOCK status job/candidate/a; kill $a; wait $a; echo $?
            """
        )
        #expect(result.output == "reloaded\ndrained\nnext\n143\n", "\(result)")
    }

    @Test
    func aStepThatDiesOfAReloadEndsItsLine() async throws {
        let result = try await shell(
            """
            $REDLOCK elect -q job -c 'sh -c "touch leading; exec sleep 60"; echo next' & a=$!
            await test -e leading; kill -HUP $a; wait $a; echo $?
            """
        )
        #expect(result.output == "129\n", "\(result)")
    }

    @Test
    func acquireTakesTheOptionsOfRun() async throws {
        let result = try await shell(
            """
            for token in one two three; do $REDLOCK acquire -n --slots 2 --fair gpu >$token; echo $?; done
            for token in one two; do
                $REDLOCK extend --slots 2 gpu <$token && $REDLOCK release --slots 2 gpu <$token; echo $?
            done
            $REDLOCK release --slots 2 gpu <one; echo $?
            $REDLOCK acquire --record 2 --wait-quarantine --label ann a >token; $REDLOCK history a | grep -cm1 ann
            """
        )
        #expect(result.output == "0\n0\n1\n0\n0\n1\n1\n", "\(result)")
    }

    @Test
    func aLongerNodeTimeoutToleratesAStall() async throws {
        let result = try await shell(
            "redis-cli -u $REDLOCK_REDIS client pause 2000 write; $REDLOCK run -n --node-timeout 200ms a -- true"
        )
        #expect(result.exitCode == 0, "\(result)")
    }

    @Test
    func aWorkerKeepsItsLedgerPrivateAndPassesTheVariablesOfItsFile() async throws {
        let result = try await shell(
            """
            chmod 755 .; export REDLOCK_LEDGER=sqlite:$PWD/ledger.db HOME=$PWD
            printf 'REDLOCK_TOKEN=own\\n#: name=job\\n@yearly (sleep 1; echo $REDLOCK_TOKEN >>seen) &\\n' >tab
            $REDLOCK schedule run tab 2>log & worker=$!
            await grep 'is ready' log
            $REDLOCK schedule trigger job --wait >/dev/null; cat seen
            # The worker replaces a spawner that was killed.
            for child in $(cat /proc/$worker/task/*/children); do
                [ "$(cat /proc/$child/comm)" != lock-spawner ] || { kill -9 $child; echo spawner; }
            done
            $REDLOCK schedule trigger job --wait >/dev/null; wc -l <seen
            stat -c %a ledger.db ledger.db-wal ledger.db-shm | sort -u
            for mode in 640 644; do
                chmod $mode ledger.db; $REDLOCK doctor --store $REDLOCK_LEDGER 2>/dev/null | grep -c 'every user'
            done
            """
        )
        #expect(result.output == "own\nspawner\n2\n640\n0\n1\n", "\(result)")
    }
}
