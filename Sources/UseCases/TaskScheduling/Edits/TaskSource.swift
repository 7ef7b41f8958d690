// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The crontab line of a task, as the ledger stores it.
package struct TaskSource: Hashable, Sendable, Codable {
    /// An absolute path.
    package let file: String
    package let line: Int
    /// Without what may be secret.
    package let command: String
    let signature: String
    let user: String?
    let programHash: Int?
    /// Equal for the unnamed lines that share a derived name when they are alone; nil with `name=`.
    let commandHash: Int?
    /// A short hash of the user, the input and the variables, which distinguishes lines with one command.
    let context: Int
    /// Whether the line takes its time zone from the host.
    let hasLocalZone: Bool
    /// The host that loaded this version first, and when.
    var host: String = ""
    var loaded: UnixTime = UnixTime(milliseconds: 0)
    /// When the first version of the line was loaded.
    var created: UnixTime?

    package init(_ entry: Crontab.Entry, in file: String) {
        (self.file, line, command) = (file, entry.line, entry.command.summary)
        (signature, user) = (entry.command.signature, entry.user)
        programHash = entry.command.programHash
        let identity = StableHash(entry.command.identity(as: entry.user), "")
        commandHash = Crontab.isDerived(entry.name) ? identity.number(below: 65_536) : nil
        let variables: UInt64 = entry.environment.digest(at: entry.dialect.scope(of: entry.line))
        context = StableHash("\(entry.user ?? "") \(variables)", entry.command.input).number(below: 4_096)
        hasLocalZone = entry.hasLocalZone && entry.timing.kind == .cron
    }

    package var text: String { "\(file):\(line): \(command)" }

    /// The later load wins, so that workers with different files do not overwrite each other forever.
    func replacing(_ stored: TaskSource?) -> TaskSource {
        var new: TaskSource = self
        new.created = stored?.created ?? loaded
        guard var unchanged = stored else { return new }
        let isLater: Bool = loaded > unchanged.loaded
        (unchanged.host, unchanged.loaded) = (host, loaded)
        return isLater && unchanged != new ? new : stored ?? new
    }
}
