// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Foundation
import TestSupport
import Testing

@testable import CrontabDaemon
@testable import RedlockCLI
@testable import TaskScheduling

/// Each deploy lists its files, with `;` between lines.
///
/// The worker reads `c`, a file or a directory.
struct CrontabFallbackTests {
    private func tasks(after deploys: [String: String]...) async throws -> [String] {
        var set: CrontabSet?
        try await withFolder { folder in
            let root = folder.path + "/c"
            for files in deploys {
                try? FileManager.default.removeItem(atPath: root)
                if files["c"] == nil { mkdir(root, 0o755) }
                for (name, text) in files {
                    let path = "\(folder.path)/\(name)"
                    try "CRON_TZ=UTC;\(text);".replacing(";", with: "\n").write(
                        toFile: path,
                        atomically: true,
                        encoding: .utf8
                    )
                    chmod(path, 0o644)
                }
                set = try CrontabFiles.parse([root]).load(for: .run(previous: set))
            }
        }
        return try #require(set).commands.map { "\($0.entry.expression) \($0.entry.command.line)" }.sorted()
    }

    @Test(
        arguments: ["c", "c/a"],
        ["@daily bill all", "#: name=bill;@daily bill all", "@daily bill all --fast", "@hourly bill all"]
    )
    func aLineThatLeavesARejectedFileRunsOnce(origin: String, moved: String) async throws {
        let deploy = ["c/a": "@weekly bill all;typo", "c/b": moved]
        let tasks = try await tasks(after: [origin: "@daily bill all;@weekly bill all"], deploy, deploy)
        #expect(tasks == [moved.replacing("#: name=bill;", with: ""), "@weekly bill all"])
    }

    @Test(arguments: [
        "@daily fetch one;typo", "@dayly fetch one", "@daily fetch one --fast;typo", "@dayly fetch one --fast",
        "{{ jobs }}",
        "@hourly fetch one --fast;typo",
    ])
    func aNewLineStopsOnlyOneThatMayHaveMoved(rejected: String) async throws {
        let start = ["c/a": "@daily fetch one"]
        #expect(try await tasks(after: start, ["c/a": rejected, "c/b": "@weekly fetch two"]).count == 2)
        for added in ["@daily fetch two", "DB=2;@weekly fetch one"] {
            let tasks = try await tasks(after: start, ["c/a": rejected, "c/b": added])
            #expect(tasks.contains("@daily fetch one") == rejected.hasPrefix("@daily fetch one;"))
        }
    }

    @Test(arguments: [("#@daily one", 0), ("# off: @daily one # later", 0), ("#@daily one;@daily one", 1)])
    func aLineCanBeCommentedOut(text: String, count: Int) async throws {
        #expect(try await tasks(after: ["c/a": "@daily one"], ["c/a": text + ";typo"]).count == count)
    }

    @Test(arguments: [
        ("c", "@daily two;typo"), ("c/a", "@daily two;typo"), ("c/old", "@daily two;typo"),
    ])
    func thePartsOfASplitFileAreFixedIndependently(origin: String, second: String) async throws {
        let (start, split) = ([origin: "@daily one;@daily two"], ["c/a": "@daily one;typo", "c/b": second])
        #expect(
            try await tasks(after: start, split, ["c/a": "@daily one", "c/b": second]) == ["@daily one", "@daily two"]
        )
        #expect(try await tasks(after: start, split, ["c/a": "@daily one"]) == ["@daily one"])
    }

    @Test(arguments: [
        ("", "@daily one"), ("", "#: name=one;@daily one"), ("#: name=one;", "@daily one"),
    ])
    func aMoveIntoARejectedFileCanBeUndone(name: String, moved: String) async throws {
        let (start, move) = (["c/a": name + "@daily one"], ["c/b": moved + ";typo"])
        #expect(try await tasks(after: start, move, move) == ["@daily one"])
        let restored = ["c/a": name + "@daily one;@weekly new", "c/b": moved + ";typo"]
        #expect(try await tasks(after: start, move, restored) == ["@daily one", "@weekly new"])
    }

    @Test
    func aLineCanBeCopiedFirstAndDeletedLater() async throws {
        let (copied, deleted) = (
            ["c/a": "@daily one;typo", "c/b": "@daily one"], ["c/a": "typo", "c/b": "@daily one"]
        )
        #expect(try await tasks(after: ["c/a": "@daily one"], copied, deleted) == ["@daily one"])
        // Lines that were both valid are separate jobs.
        #expect(try await tasks(after: ["c/a": "@daily one", "c/b": "@daily one"], copied, deleted).count == 2)
    }

    @Test(arguments: ["#: name=one;@daily one", "@daily one --fast", "@hourly one"])
    func aRollbackCanEditTheLine(restored: String) async throws {
        let broken = "@daily one;typo"
        let tasks = try await tasks(after: ["c/a": "@daily one"], ["c/b": broken], ["c/a": restored, "c/b": broken])
        #expect(tasks == [restored.replacing("#: name=one;", with: "")])
    }

    @Test(arguments: [("@daily one 9", "@weekly one 7", "@daily one 9"), ("", "@daily one 7", "@daily one 7")])
    func onlyAnUnchangedLineLeavesAValidFileForARejectedOne(valid: String, added: String, expected: String) async throws
    {
        #expect(try await tasks(after: ["c/a": "@daily one 7"], ["c/a": valid, "c/b": added + ";typo"]) == [expected])
    }

    @Test
    func aRejectedCopyDoesNotKeepADeletedLine() async throws {
        let (one, both) = ("#: name=one;@daily one", "#: name=one;@daily one;#: name=two;@daily two")
        #expect(try await tasks(after: ["c/a": both, "c/b": both], ["c/a": one, "c/b": both]) == ["@daily one"])
    }
}
