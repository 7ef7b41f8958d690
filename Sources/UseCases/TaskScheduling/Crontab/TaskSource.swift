// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The crontab line of a task, as the ledger stores it.
///
/// Commands and variables may be secret, so it has only short hashes of them.
package struct TaskSource: Hashable, Sendable, Codable {
    /// An absolute path.
    package var file: String
    package var line: Int
    /// Without what may be secret.
    package var command: String
    var user: String?
    /// The host of an `@reboot` line.
    var host: String?
    /// Of the user, the command and its input; as long as the hash in a derived name.
    var commandHash: Int?
    var variablesHash: Int?
    /// Whether the line takes its time zone from the host.
    var hasLocalZone: Bool

    package var text: String { "\(file):\(line): \(command)" }
    /// Without its directory, which may change with each deploy.
    var fileName: Substring? { file.split(separator: "/").last }
    /// Identifies what the line runs.
    var digest: String { [commandHash, variablesHash].map { String($0 ?? 0, radix: 36) }.joined(separator: " ") }
}

extension TaskSource {
    package init(_ entry: Crontab.Entry, in file: String) {
        let variables: UInt64 = entry.environment.digest(at: entry.dialect.scope(of: entry.line))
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
