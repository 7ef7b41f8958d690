// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

/// How operators tell tasks apart, and name them in commands.
@Suite(.timeLimit(.minutes(3)))
struct ScheduleNamingTests {
    private func check(_ text: String, _ options: String...) async throws -> Executable.Result {
        try await withFolder { folder in
            let file = folder.appending(path: "jobs").path
            try text.write(toFile: file, atomically: true, encoding: .utf8)
            return try await Executable.run(["schedule", "check", file] + options)
        }
    }

    @Test(arguments: [
        (
            "/bin/bash -l -c 'cd /tmp && KEY=hunter2 bundle exec rake reports:daily --silent'",
            "/bin/bash … cd /tmp && … bundle exec rake reports:daily --silent"
        ),
        ("sh -c \"backup --password hunter2\" >log", "sh … backup --password …"),
        ("su app -c 'make nightly hunter2'", "su … make nightly …"),
        ("sh -c 'login \"hunter2\"'", "sh … login …"),
        ("psql -c 'hunter2'", "psql …"),
        ("bash script.sh -c 'hunter2'", "bash script.sh …"),
    ])
    func theSummaryShowsAQuotedShellLine(command: String, summary: String) async throws {
        let output = try await check("CRON_TZ=UTC\n0 3 * * * \(command)\n").output
        #expect(output.contains("jobs:2: \(summary)\n"), "\(output)")
    }

    @Test
    func namesAreAddedOnce() async throws {
        let lines = [
            "CRON_TZ=UTC", "#: name=report", "0 1 * * * true", "#: catch-up=6h", "0 2 * * * /usr/bin/backup nightly",
            "0 3 * * * bash -lc 'bundle exec rake reports:daily'",
            "0 4 * * * bash -lc 'bundle exec rake invoices:send'",
            "0 5 * * * report", "#Ansible: rotate", "0 6 * * * logrotate", "@reboot warm-up",
        ]
        let original = lines.joined(separator: "\r\n") + "\r\n"
        let named = try await check(original, "--add-names").output

        #expect(
            named.matches(of: /name=(\S+)/).map(\.1) == [
                "report", "backup", "bundle-reports-daily", "bundle-invoices-send", "report-2", "warm-up",
            ]
        )
        #expect(
            named.split(separator: "\n").map(String.init).filter { !$0.contains("name=") }
                == lines.filter { !$0.contains("name=") }
        )
        #expect(try await check(named, "--add-names").output == named)
    }

    @Test
    func onlyCommandsThatReadAcceptAUniquePrefix() async throws {
        try await withScheduleSite { site in
            let worker = try await site.worker(
                ["back", "backup", "report"].map { scheduledTask($0, "echo ran \($0)") }.joined()
            )
            let refusal = try await site.schedule("trigger", "rep")
            #expect(refusal.exitCode == 1 && refusal.errors.contains("\"report\", give its whole name"), "\(refusal)")
            let run = try await site.schedule("trigger", "report", "--wait")
            #expect(run.exitCode == 0 && run.output.contains("\nran report\nreport "), "\(run)")
            #expect(try await site.schedule("logs", "r").output.contains("ran report"))
            #expect(try await site.schedule("runs", "r").output.contains("succeeded"))
            #expect(try await site.schedule("pause", "back").output.hasPrefix("back is paused"))
            let ambiguous = try await site.schedule("pause", "b")
            #expect(ambiguous.exitCode == 1 && ambiguous.errors.contains("back, backup"), "\(ambiguous)")
            #expect(try await site.schedule("forget", "rep", "--yes").exitCode == 1)
            worker.send(SIGTERM)
            _ = try await worker.result()
        }
    }

    @Test
    func allTasksArePausedAndResumed() async throws {
        try await withScheduleSite { site in
            let worker = try await site.worker(scheduledTask("one", "true") + scheduledTask("two", "true"))
            _ = try await site.schedule("pause", "one", "--note", "broken")
            #expect(try await site.schedule("pause", "--all", "--note", "migration").output == "two is paused\n")
            let list = try await site.schedule("list").output
            #expect(list.contains("\"broken\"") && list.contains("\"migration\""), "\(list)")
            #expect(try await site.schedule("resume", "--all").output == "two is resumed\none keeps its own pause\n")
            #expect(try await site.schedule("list").output.ranges(of: "paused since").count == 1)
            #expect(try await site.schedule("pause", "--all", "one").exitCode == 64)
            #expect(try await site.schedule("resume").exitCode == 64)
            #expect(try await site.schedule("pause", "--all", "--name", "other").exitCode == 1)
            worker.send(SIGTERM)
            _ = try await worker.result()
        }
    }
}
