// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import TestSupport
import Testing

/// `redlock run` in an interactive shell, on a terminal of its own (made by Python's pty module).
@Suite(.timeLimit(.minutes(2)))
struct TerminalTests {
    /// Types into an interactive bash and waits for the expected text after each line; 0 if all of it came.
    private static let player = """
        import json, os, pty, re, select, signal, sys, time
        steps = json.loads(sys.argv[1])
        for number in (signal.SIGINT, signal.SIGQUIT, signal.SIGTSTP, signal.SIGTTIN, signal.SIGTTOU, signal.SIGHUP):
            signal.signal(number, signal.SIG_DFL)
        shell, terminal = pty.fork()
        if shell == 0:
            os.environ["PS1"] = "ready> "
            os.execvp("bash", ["bash", "--norc", "--noprofile", "-i"])
        seen = ""
        def read_until(pattern):
            global seen
            end = time.time() + 15
            while not re.search(pattern, seen):
                if time.time() > end: return False
                if select.select([terminal], [], [], 0.1)[0]:
                    try: seen += os.read(terminal, 4096).decode(errors="replace")
                    except OSError: return False
            seen = re.split(pattern, seen, 1)[-1]
            return True
        read_until("ready> ")
        code = 0
        for text, pattern in steps:
            before = seen
            time.sleep(0.1)
            os.write(terminal, text.encode())
            if not read_until(pattern):
                print("after", repr(text), "expected", pattern, "but saw", repr(seen))
                code = 1
                break
        os.kill(shell, signal.SIGKILL)
        os.close(terminal)
        os.waitpid(shell, 0)
        sys.exit(code)
        """

    private static func play(_ steps: [[String]]) async throws {
        try await withEnrolledRedis(nodes: 3) { redis in
            let text = String(decoding: try JSONEncoder().encode(steps), as: UTF8.self)
            // Run by redlock itself for the sake of the helper that starts and waits; the lock is another one.
            let result = try await Executable.run(
                ["run", "player", "--", "python3", "-c", player, text],
                redis: redis.urls
            )
            #expect(result.exitCode == 0, "\(result.output)\(result.errors)")
        }
    }

    @Test
    func slowWorkShowsItsProgress() async throws {
        try await Self.play([
            [
                "\(Executable.path) init --if-needed --prefix new:\n",
                "redlock: waiting for the quarantine, 4[01]s left",
            ],
            ["\u{03}", "ready> "],
        ])
    }

    private static func run(_ rest: String) -> String { "\(Executable.path) run -v a \(rest)" }

    @Test
    func theCommandIsInTheForegroundAndTheShellIsAfterwards() async throws {
        let program = "import os; print(\"foreground\", os.tcgetpgrp(0) == os.getpgrp() == os.getpid())"
        try await Self.play([
            [Self.run("-- python3 -c '\(program)'; echo code $?\n"), "foreground True[^$]*code 0"],
            ["echo still $((40+2))\n", "still 42"],
            [Self.run("-- nonexistent; echo code $?\n"), "code 127"],
            ["read line; echo got $line\n", "\n"], ["hello\n", "got hello"],
        ])
    }

    /// The other job, whose group has lost its leader, reports TERM unless it was killed before.
    @Test
    func joiningTheGroupOfAnotherJobDoesNotKillIt() async throws {
        let joiner = #"perl -e '$child = fork or sleep 100; setpgrp $child, $ARGV[0] or die' $group"#
        try await Self.play([
            ["true | sleep 100 & other=$!; group=$(jobs -p %%); echo up $((1+1))\n", "up 2"],
            [Self.run("--kill-background -- \(joiner); echo code $?\n"), "code 0"],
            ["kill $other; wait $other; echo code $?\n", "code 143"],
        ])
    }

    @Test
    func aTrappedInterruptEndsTheWholeJob() async throws {
        let script =
            #"trap "exit 130" INT; (trap "echo step \$((40+2)); exit" TERM; sleep 100 & echo up $((1+1)); wait) & wait"#
        try await Self.play([
            [Self.run("-c '\(script)'; echo code $?\n"), "up 2"], ["\u{3}", "step 42[^$]*code 130"],
        ])
    }

    @Test
    func longOutageNeedsConfirmation() async throws {
        let (command, question) = ("\(Executable.path) init --update --max-ttl 10m; echo code $?\n", "Continue. .y/N. ")
        try await Self.play([
            [command, question], ["n\n", "nothing was changed[^$]*code 1"],
            [Self.run("-- true; echo code $?\n"), "code 0"],
            [command, question], ["y\n", "code 0"],
            ["\(Executable.path) init --update --yes; echo code $?\n", "code 0"],
        ])
    }

    @Test
    func aDefinitionAsksBeforeItRemovesUnits() async throws {
        try await withFolder { folder in
            for (name, units) in [("two", "a\nb"), ("one", "a")] {
                try Data("[board] isolation\n\(units)\n".utf8).write(to: folder.appending(path: name))
            }
            func define(_ file: String) -> String {
                "\(Executable.path) pool define \(folder.path)/\(file) --store sqlite:\(folder.path)/db; echo code $?\n"
            }
            try await Self.play([
                [define("two"), "added a, b[^$]*code 0"],
                [define("one"), "Remove b from the pool default. .y/N. "], ["\n", "not confirmed[^$]*code 1"],
                [define("one"), ".y/N. "], ["y\n", "removed b[^$]*code 0"],
            ])
        }
    }

    @Test
    func forceAsksFirst() async throws {
        let (command, question) = (
            "\(Executable.path) release --force --now b; echo code $?\n", "Force the release. .y/N. "
        )
        try await Self.play([
            ["\(Executable.path) acquire b >/dev/null; echo code $?\n", "code 0"],
            [command, question], ["\n", "not confirmed[^$]*code 1"],
            [command, question], ["y\n", "code 0"],
            [command, "not held by a quorum[^$]*code 1"],
        ])
    }

    @Test
    func interruptReachesTheCommandOnly() async throws {
        try await Self.play([
            [
                Self.run("-c 'trap \"echo caught; exit 9\" INT; echo up; while :; do sleep 0.1; done'; echo code $?\n"),
                "\nup",
            ],
            ["\u{3}", "caught[^$]*code 9"],
            [Self.run("-- sleep 60\n"), "acquired"], ["\u{3}", "released"], ["echo code $?\n", "code 130"],
        ])
    }

    @Test("Ctrl-C ends the script or the loop that the command is part of, as it does without redlock")
    func interruptEndsScripts() async throws {
        let script = "bash -c '\(Self.run("-- sleep 60")); echo went on'\n"
        let loop = "for round in 1 2; do \(Self.run("-- sleep 60")); echo went on; done\n"
        // Neither the script nor the loop says more between the release and the prompt.
        let end = "released(?:(?!went on|acquired)[^$])*ready> "
        try await Self.play([
            [script, "acquired"], ["\u{3}", end], [loop, "acquired"], ["\u{3}", end],
            // While it waits, redlock is in the foreground itself.
            ["\(Executable.path) acquire a >/dev/null\n", "ready> "],
            ["\(Executable.path) run a -- true; echo went on\n", "waiting for"],
            ["\u{3}", "interrupted(?:(?!went on)[^$])*ready> "],
        ])
    }

    @Test
    func stopAndContinueAreMirrored() async throws {
        try await Self.play([
            [Self.run("-- cat\n"), "acquired"], ["one\n", "one\r\none"],
            ["\u{1A}", "Stopped"], ["jobs\n", "Stopped.*redlock"], ["fg\n", "redlock run"], ["two\n", "two\r\ntwo"],
            ["\u{4}", "released"], ["echo still $((40+2))\n", "still 42"],
        ])
    }

    @Test
    func aScriptStopsAsAWhole() async throws {
        try await Self.play([
            ["bash -c '\(Self.run("-- cat")); echo inner $?'\n", "acquired"], ["\u{1A}", "Stopped"],
            ["fg\n", "redlock run"], ["two\n", "two\r\ntwo"], ["\u{4}", "inner 0"],
            ["echo still $((40+2))\n", "still 42"],
        ])
    }

    @Test
    func aLockLostWhileStoppedKillsTheCommandOnContinue() async throws {
        try await Self.play([
            ["\(Executable.path) run --ttl 1s b -- cat\n", "\n"], ["one\n", "one\r\none"], ["\u{1A}", "Stopped"],
            ["sleep 1.5; fg\n", "lost, and the command was stopped"],
            ["echo code $?\n", "code 75"],
        ])
    }

    #if os(Linux)
        private static let withoutKill = "setpriv --bounding-set -kill \(Executable.path)"
        private static let asOtherUser = "setpriv --reuid 65534 --regid 65534 --clear-groups"
        private static let stopRedlock = #"kill -STOP $(cut -d" " -f4 /proc/$PPID/stat)"#

        /// `timeout` moves the step out of the process group that Ctrl-Z suspends.
        @Test(.enabled(if: OtherUser.isAvailable, "needs root and setpriv"))
        func ctrlZDoesNotEndTheRenewalUnderAnUnkillableStep() async throws {
            let job = #"\#(Self.asOtherUser) timeout 1m sh -c "echo up; sleep 5"; true"#
            try await Self.play([
                ["\(Self.withoutKill) run --ttl 3s b -c '\(job)'; echo code $?\n", "up\r\n"],
                ["\u{1A}", "cannot be suspended"], ["", "code 0"],
            ])
        }

        @Test(.enabled(if: OtherUser.isAvailable, "needs root and setpriv"), arguments: [("1m", 0), ("2s", 75)])
        func anUnkillableReaderInTheBackgroundKeepsTheLockUntilFg(limit: String, code: Int) async throws {
            let job = #"\#(Self.asOtherUser) sh -c 'read line; echo got $line'"#
            try await Self.play([
                ["\(Self.withoutKill) run --ttl 3s --max-hold \(limit) b -- \(job) &\n", "resume it with fg"],
                ["sleep 4; \(Executable.path) run -n b -- true; echo code $?\n", "code 1"],
                ["fg; echo code $?\n", "run --ttl"], ["hello\n", "got hello[^$]*code \(code)"],
            ])
        }

        @Test(.enabled(if: OtherUser.isAvailable, "needs root and setpriv"))
        func aLogoutEndsTheWaitOfAnUnkillableReader() async throws {
            let job = "\(Self.withoutKill) run b -- \(Self.asOtherUser) sh -c 'read line'"
            try await Self.play([
                ["script -qc 'bash --norc -i' /dev/null\n", "\n.*[$#>] $"], ["\(job) &\n", "resume it with fg"],
                ["disown; exit\n", "exit\r\n[^$]*ready> "],
                ["\(Executable.path) run -w 5s b -- true; echo code $?\n", "code 0"],
            ])
        }

        @Test(.enabled(if: OtherUser.isAvailable, "needs root and setpriv"))
        func bgDoesNotResumeAnUnkillableCommandAfterALoss() async throws {
            let job = #"echo $$ >$ID; \#(Self.stopRedlock); exec \#(Self.asOtherUser) sh -c "kill -STOP $$; sleep 100""#
            try await Self.play([
                ["export ID=$(mktemp); \(Self.withoutKill) run --ttl 3s b -c '\(job)'\n", "Stopped"],
                ["sleep 3; bg\n", "the command cannot be stopped"],
                ["kill -USR1 %1\n", "USR1 was not forwarded"], ["fg\n", "run --ttl"], ["\u{1A}", "Stopped"],
                ["state=$(cat /proc/$(cat $ID)/stat); kill -KILL $(cat $ID); rm $ID; echo $state\n", "\\) T "],
            ])
        }

        @Test(.enabled(if: OtherUser.isAvailable, "needs root and setpriv"))
        func fgResumesAnUnkillableStepWhileTheLockIsKept() async throws {
            let job = #"\#(Self.stopRedlock); \#(Self.asOtherUser) sh -c "kill -STOP \$\$; sleep 1"; true"#
            try await Self.play([
                ["\(Self.withoutKill) run --ttl 30s --max-hold 6s b -c '\(job)'\n", "Stopped"],
                ["sleep 6; fg; echo code $?\n", "code 75"],
            ])
        }

        @Test(.enabled(if: OtherUser.isAvailable, "needs root and setpriv"), arguments: ["", "</dev/null"])
        func aRefusedSuspensionDoesNotBlockThePipeline(input: String) async throws {
            let job = #"\#(Self.asOtherUser) sh -c "echo up; sleep 3; seq 100000"; true"#
            try await Self.play([
                ["\(Self.withoutKill) run b -c '\(job)' \(input) | { head -1; wc -l; }\n", "up\r\n"],
                ["\u{1A}", "cannot be suspended"], ["", "100000\r\n"],
            ])
        }

        @Test(.enabled(if: OtherUser.isAvailable, "needs root and setpriv"))
        func fgResumesTheReaderAfterARefusedSuspension() async throws {
            let job = #"\#(Self.asOtherUser) sh -c "echo up; sleep 3; seq 100000"; true"#
            try await Self.play([
                ["\(Self.withoutKill) run b -c '\(job)' | { head -1; wc -l; } &\n", "up\r\n"],
                ["kill -TSTP %1\n", "cannot be suspended"], ["fg; echo code $?\n", "100000\r\n[^$]*code 0"],
            ])
        }
    #endif

    @Test
    func inTheBackgroundItTakesTheTerminalOnlyWhenBroughtForward() async throws {
        try await Self.play([
            [Self.run("-c 'read line; echo got $line' &\n"), "acquired"], ["echo still $((40+2))\n", "still 42"],
            ["fg\n", "redlock run"], ["hello\n", "got hello"], ["echo still $((40+2))\n", "still 42"],
        ])
    }

    @Test
    func aPipelineKeepsTheTerminalUntilTheCommandNeedsIt() async throws {
        try await Self.play([
            [Self.run("-c 'read line; echo got $line' | cat\n"), "acquired"], ["hello\n", "got hello"],
            ["echo still $((40+2))\n", "still 42"],
            ["sleep 60 | \(Self.run("-- cat"))\n", "acquired"], ["\u{1A}", "Stopped"], ["fg\n", "redlock run"],
            ["\u{3}", "released"], ["echo still $((40+2))\n", "still 42"],
        ])
    }

    @Test
    func aReaderInTheBackgroundDoesNotEndTheRenewal() async throws {
        let reader = "(read up; read line </dev/tty; echo got $line; cat)"
        try await Self.play([
            [
                "\(Executable.path) run --ttl 3s b -c 'echo; sleep 7; echo end $((1+1))' | \(reader) &\n",
                "until it has",
            ],
            ["sleep 4; fg\n", "run --ttl"], ["hello\n", "got hello[^$]*end 2"],
        ])
    }

    @Test(arguments: [("1", ""), ("2", "2>&1 >/dev/null")])
    func aReaderGetsTheTerminalBackAfterAPrompt(descriptor: String, redirection: String) async throws {
        let job = "exec >&\(descriptor); read word; echo; seq 100000"
        let reader = "(read up; echo up $((1+1)); read line </dev/tty; echo got $line $(wc -l))"
        try await Self.play([
            ["\(Executable.path) run -q a -c '\(job)' \(redirection) | \(reader)\n", "\n"], ["secret\n", "up 2"],
            ["hello\n", "got hello 100000"],
        ])
    }

    @Test
    func fgResumesTheReaderOfAWorker() async throws {
        let ledger = #"--ledger "${REDLOCK_REDIS%%,*}?allow-data-loss=true""#
        let worker = "\(Executable.path) schedule run /dev/stdin \(ledger)"
        try await Self.play([
            ["set -b; \(worker) | (read up; read line </dev/tty; echo got $line; cat) &\n", "Stopped"],
            ["fg\n", "schedule run"], ["\u{1A}", "Stopped"], ["fg\n", "schedule run"],
            ["#: name=a\n@every 1s echo\n\u{4}", "ready for"], ["\u{1A}", "Stopped"],
            ["bg\n", "until it has"],
            ["fg\n", "schedule run"], ["hello\n", "got hello"], ["\u{3}", "ready> "],
        ])
    }

    @Test
    func aReloadNamesADeletedWorkingDirectory() async throws {
        let ledger = #"--ledger "${REDLOCK_REDIS%%,*}?allow-data-loss=true""#
        try await Self.play([
            [
                "cd $(mktemp -d); echo '@daily true' >jobs; \(Executable.path) schedule run jobs \(ledger) &\n",
                "ready for",
            ],
            ["rm jobs; rmdir $PWD; kill -USR2 $!\n", "/tmp\\.\\w+/jobs[^\n]*working directory was deleted"],
            ["kill $!; wait $!; echo code $?\n", "code 0"],
        ])
    }

    @Test
    func aReloadKeepsTheTasksOfAPipedCrontab() async throws {
        let ledger = #"--ledger "${REDLOCK_REDIS%%,*}?allow-data-loss=true""#
        try await Self.play([
            ["echo '@daily true' | \(Executable.path) schedule run /dev/stdin \(ledger) &\n", "ready for"],
            ["kill -USR2 $!\n", "reloaded 1 task"], ["kill $!; wait $!; echo code $?\n", "code 0"],
            ["fifo=$(mktemp -u); mkfifo $fifo; \(Executable.path) schedule run $fifo \(ledger) &\n", "ready> "],
            ["exec 7>$fifo; kill $!; wait $!; echo code $?; exec 7>&-\n", "code 143"],
            ["\(Executable.path) schedule run $fifo \(ledger) & echo '@daily true' >$fifo\n", "ready for"],
            ["kill -USR2 $!\n", "reloaded 1 task"], ["ln -sf /dev/null $fifo; kill -USR2 $!\n", "reloaded 0 tasks"],
            ["rm $fifo; mkfifo $fifo; kill -USR2 $!\n", "restart the worker"],
            ["rm $fifo; kill $!; wait $!; echo code $?\n", "code 0"],
        ])
    }

    @Test
    func aLogoutEndsTheWaitForTheTerminal() async throws {
        let job = "\(Executable.path) run b -c 'read line </dev/tty' </dev/null"
        try await Self.play([
            ["script -qc 'bash --norc -i' /dev/null\n", "\n.*[$#>] $"], ["\(job) &\n", "cannot use the terminal"],
            ["disown; exit\n", "exit\r\n[^$]*ready> "],
            ["\(Executable.path) run -w 5s b -- true; echo code $?\n", "code 0"],
        ])
    }

    /// The control follows the warning's advice.
    @Test
    func aPromptWithRedirectedInputIsReportedAndCanBeInterrupted() async throws {
        let prompt = "read word </dev/tty; echo got $word $(cat)"
        try await Self.play([
            ["echo data | \(Self.run("-c '\(prompt)'"))\n", "cannot use the terminal"], ["\u{1A}", "Stopped"],
            ["fg\n", "cannot use the terminal"], ["\u{3}", "released"],
            [Self.run("-c 'echo data | { \(prompt); }'\n"), "acquired"], ["secret\n", "got secret data"],
        ])
    }

    @Test
    func theModesOfTheTerminalAreRestoredAfterAKill() async throws {
        try await Self.play([
            [
                "\(Executable.path) run --max-hold 1s b -c 'stty raw -echo; trap \"\" TERM; sleep 60'; stty -a\n",
                "maximum hold of 1s ended[^$]*[^-]icanon",
            ],
            ["echo still $((40+2))\n", "still 42"],
        ])
    }

    @Test
    func doctorIsColouredOnATerminalUnlessDisabled() async throws {
        try await Self.play([
            [
                "export TERM=xterm; unset NO_COLOR; \(Executable.path) doctor\n",
                "\u{1B}\\[32mvote counts[^$]*3 of 3 votes",
            ],
            ["NO_COLOR=1 \(Executable.path) doctor\n", "  vote counts\r\n[^\u{1B}]*3 of 3 votes"],
            ["TERM=dumb \(Executable.path) doctor\n", "  vote counts\r\n[^\u{1B}]*3 of 3 votes"],
        ])
    }

    @Test
    func waitingForAQuarantineIsReportedPromptly() async throws {
        try await Self.play([
            [
                "\(Executable.path) init --prefix p: --update --yes --max-ttl 5m; "
                    + "\(Executable.path) run --prefix p: --max-ttl 5m a -- true\n",
                "only 0 of 3 votes count, 2 are needed[^$]*in quarantine",
            ],
            ["\u{3}", "ready> "],
        ])
    }
}
