// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import TaskScheduling

extension OpenLedger {
    /// The name of the only task that begins with a text; the text itself if it is a name, or if no name begins with it.
    ///
    /// - Throws: `CommandFailure` if several names begin with it.
    func fullName(of text: String) async throws -> String {
        guard !text.isEmpty, try await status(of: text) == nil,
            try await ask({ try await $0.problems(of: $1) })[text] == nil
        else { return text }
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
