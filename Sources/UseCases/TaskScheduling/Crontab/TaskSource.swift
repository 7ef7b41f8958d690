// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The crontab line of a task, as the ledger stores it.
///
/// Commands and variables may contain secrets, so only short hashes and a redacted summary are stored.
package struct TaskSource: Hashable, Sendable, Codable {
    /// The absolute path of the crontab.
    package var file: String
    package var line: Int
    /// A summary of the command, with possible secrets removed.
    package var command: String
    var user: String?
    /// The host of an `@reboot` line.
    package var host: String?
    /// A hash of the user, the command and its input, with the same length as the hash in a derived name.
    package var commandHash: Int?
    var variablesHash: Int?
    /// Whether the line takes its time zone from the host.
    var hasLocalZone: Bool

    package var text: String { "\(file):\(line): \(command)" }
    /// The file's name without its directory, which may change with each deploy.
    var fileName: Substring? { file.split(separator: "/").last }
    /// A digest of the line's command and variables.
    package var digest: String {
        [commandHash, variablesHash].map { String($0 ?? 0, radix: 36) }.joined(separator: " ")
    }
}

extension TaskSource {
    package init(_ entry: Crontab.Entry, in file: String) {
        let variables: UInt64 = entry.environment.digest(at: entry.dialect.lastVariableLine(of: entry.line))
        self.init(
            file: file,
            line: entry.line,
            command: entry.command.summary,
            user: entry.user,
            host: entry.timing.kind == .reboot ? entry.name.split(separator: "@").last.map(String.init) : nil,
            commandHash: StableHash(entry.command.identity(as: entry.user), "").number(below: 1 << 32),
            variablesHash: StableHash("\(variables)", "").number(below: 1 << 20),
            hasLocalZone: entry.hasLocalZone && entry.timing.kind == .cron
        )
    }
}
