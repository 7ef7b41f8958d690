// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import TaskScheduling

extension OpenLedger {
    /// Resolves a name for a command that changes the task; a prefix needs a confirmation on a terminal.
    ///
    /// A script could otherwise change another task once its own has been removed.
    func confirmedName(of text: String) async throws -> String {
        if let task = try await status(of: text) { return task.name }
        let name: String = try await completion(of: text)
        guard name != text, !Confirmation.isPossible || !Confirmation.isGiven(for: "Do you mean \"\(name)\"?") else {
            return name
        }
        throw CommandFailure(
            exitCode: ExitStatus.conflict,
            code: "unknownTask",
            "there is no task \"\(text)\"; to change \"\(name)\", give its whole name"
        )
    }

    /// Resolves a task's name, previous name or unique prefix to its current name.
    ///
    /// - Returns: the text unchanged if no task matches.
    /// - Throws: `CommandFailure` if the prefix is ambiguous.
    func fullName(of text: String) async throws -> String {
        if let task = try await status(of: text) { return task.name }
        return try await completion(of: text)
    }

    private func completion(of text: String) async throws -> String {
        guard !text.isEmpty else { return text }
        let names: [String] = try await tasks().filter { !$0.isRetired && $0.name.hasPrefix(text) }.map(\.name)
        guard names.count > 1 else { return names.first ?? text }
        throw CommandFailure(
            exitCode: ExitStatus.conflict,
            code: "ambiguousTask",
            "\(names.count) tasks begin with \"\(text)\": \(names.prefix(20).joined(separator: ", "))"
                + (names.count > 20 ? ", …" : "")
        )
    }
}
