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
    func aSimilarNewLineStopsNothing(rejected: String) async throws {
        let tasks = try await tasks(after: ["c/a": "@daily fetch one"], ["c/a": rejected, "c/b": "@daily fetch two"])
        #expect(tasks == ["@daily fetch one", "@daily fetch two"])
    }

    @Test(arguments: [
        ("c", "@daily two;typo"), ("c", "@dayly two"), ("c/a", "@daily two;typo"), ("c/old", "@daily two;typo"),
    ])
    func thePartsOfASplitFileAreFixedIndependently(origin: String, second: String) async throws {
        let (start, split) = ([origin: "@daily one;@daily two"], ["c/a": "@daily one;typo", "c/b": second])
        #expect(
            try await tasks(after: start, split, ["c/a": "@daily one", "c/b": second]) == ["@daily one", "@daily two"]
        )
        #expect(try await tasks(after: start, split, ["c/a": "@daily one"]) == ["@daily one"])
    }

    @Test(arguments: [
        ("", "@daily one"), ("", "#: name=one;@daily one"), ("", "@daily one --fast"), ("#: name=one;", "@daily one"),
        ("#: name=one;", "@daily one --fast"),
        ("#: name=one;", "#: name=one;@hourly other"),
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

    @Test(arguments: ["c/a", "c/b"], ["@hourly one", "@daily one --fast"])
    func anEditedLineCanBeCommentedOut(file: String, edited: String) async throws {
        let (start, edit) = (["c/a": "@daily one"], [file: edited + ";typo"])
        #expect(try await tasks(after: start, edit, edit) == ["@daily one"])
        #expect(try await tasks(after: start, edit, [file: "#\(edited);typo"]).isEmpty)
    }

    @Test(arguments: [
        ("DB=2;@daily one", 2), ("DB=2;#: name=two;@daily one", 2), ("DB=1;@weekly one", 2), ("DB=1;@daily one", 1),
        ("@daily one", 1), ("MAILTO=b;@daily one", 1),
    ])
    func onlyACopyReplacesAMistypedLine(added: String, count: Int) async throws {
        let deploy = ["c/a": "MAILTO=a;DB=1;@dayly one", "c/b": added]
        #expect(try await tasks(after: ["c/a": "MAILTO=a;DB=1;@daily one"], deploy, deploy).count == count)
    }

    @Test
    func aLineCanLeaveAMistypedOneWithItsCommand() async throws {
        let deploy = ["c/a": "@weakly one", "c/b": "MAILTO=ops;@daily one"]
        #expect(
            try await tasks(after: ["c/a": "@daily one;@weekly one"], deploy, deploy) == ["@daily one", "@weekly one"]
        )
    }

    @Test(arguments: ["{{ jobs }}", "DB=1;@daily one 9;typo", "DB=1;@dayly one 9"])
    func anotherTenantIsNoMove(rejected: String) async throws {
        let (first, second) = ("DB=1;@daily one 7", "DB=2;@daily one 7")
        let deploy = ["c/a": rejected, "c/b": second]
        #expect(try await tasks(after: ["c/a": first], deploy).count == 2)
        #expect(try await tasks(after: ["c/a": first], ["c/a": first + ";typo", "c/b": second], deploy).count == 2)
    }

    @Test(arguments: [
        ("V=2;@daily one", "@weekly one;typo", ["@daily one"]),
        ("V=2;@daily one;typo", "@weekly one", ["@daily one", "@weekly one"]),
        ("V=2;@dayly one", "V=2;@daily one", ["@daily one"]),
        ("V=2;@weekly other;V=1;@dayly one", "V=2;@daily one", ["@daily one", "@daily one"]),
        ("V=1;@daily one --full", "DB=2;@daily one;typo", ["@daily one --full"]),
        ("V=2;@weekly other;typo", "V=2;@daily one", ["@daily one"]),
    ])
    func aDeployCanChangeAVariable(first: String, second: String, expected: [String]) async throws {
        let deploy = ["c/a": first, "c/b": second]
        #expect(try await tasks(after: ["c/a": "V=1;@daily one"], deploy, deploy) == expected)
    }

    @Test(arguments: [("@daily one 9", "@weekly one 7", "@daily one 9"), ("", "@daily one 7", "@daily one 7")])
    func onlyAnUnchangedLineLeavesAValidFileForARejectedOne(valid: String, added: String, expected: String) async throws
    {
        #expect(try await tasks(after: ["c/a": "@daily one 7"], ["c/a": valid, "c/b": added + ";typo"]) == [expected])
    }

    @Test(arguments: [(";typo", ""), ("", ";typo")])
    func aTenantCanMoveWhileASharedVariableChanges(first: String, second: String) async throws {
        let deploy = ["c/a": "V=2;DB=2;@daily one" + first, "c/b": "V=2;DB=1;@daily one" + second]
        #expect(try await tasks(after: ["c/a": "V=1;DB=1;@daily one;DB=2;@daily one"], deploy, deploy).count == 2)
    }

    @Test
    func aRejectedCopyDoesNotKeepADeletedLine() async throws {
        let (one, both) = ("#: name=one;@daily one", "#: name=one;@daily one;#: name=two;@daily two")
        #expect(try await tasks(after: ["c/a": both, "c/b": both], ["c/a": one, "c/b": both]) == ["@daily one"])
    }
}
