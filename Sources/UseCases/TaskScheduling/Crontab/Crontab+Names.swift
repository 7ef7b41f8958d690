// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The derivation of names for tasks without a `name=` option.
///
/// These names identify run history in ledgers, so the derivation must never change.
extension Crontab {
    /// The properties that distinguish lines with the same command, in the order in which they are tried.
    private static let disambiguators: [@Sendable (Entry) -> String] = [
        { $0.commandAndSchedule },
        { String($0.environment.digest(at: $0.dialect.lastVariableLine(of: $0.line))) },
    ]

    /// Makes task names unique across all files of a worker, independently of the order of the lines.
    package static func assignNames(_ entries: inout [Entry], host: String) {
        for round in 0...disambiguators.count {
            for group in Dictionary(grouping: entries.indices, by: { entries[$0].name }).values where group.count > 1 {
                for (number, index) in group.enumerated() where entries[index].options.name == nil {
                    let entry: Entry = entries[index]
                    // Identical lines are interchangeable, and cron runs each of them.
                    let distinction: String =
                        round < disambiguators.count ? disambiguators[round](entry) : String(number)
                    entries[index].name = derivedName(entry.name.prefix { $0 != "~" }, from: entry.name + distinction)
                }
            }
        }
        for index in entries.indices where entries[index].timing.kind == .reboot { entries[index].name += "@\(host)" }
    }

    static func derivedName(_ stem: some StringProtocol, from identity: String) -> String {
        let digest: Int = StableHash(identity, "").number(below: 1 << 32)
        return "\(stem.prefix(28))~\(String(digest + 1 << 32, radix: 16).dropFirst())"
    }

    /// Returns whether a task's name is derived from its command, ignoring any `@host` suffix.
    package static func hasDerivedName(of name: String) -> Bool { isDerived(String(name.prefix { $0 != "@" })) }

    static func isDerived(_ name: String) -> Bool {
        name.dropLast(8).last == "~" && name.suffix(8).allSatisfy(\.isHexDigit)
    }

    /// Returns the name in an `#Ansible:` comment, with dashes in place of unsupported characters.
    static func ansibleName(in line: Substring) -> String? {
        guard line.hasPrefix("#Ansible: "), line != "#Ansible: None" else { return nil }
        let words: [Substring] = line.dropFirst("#Ansible: ".count).split {
            !$0.isLetter && !$0.isNumber && !"_.".contains($0)
        }
        var name: String = String(words.joined(separator: "-").prefix(60))
        while name.utf8.count > 60 { name.removeLast() }
        return name.isEmpty ? nil : name
    }
}

extension Crontab.Entry {
    package var commandAndSchedule: String { command.identity(as: user) + "\n\(expression)\n\(options.timeZone ?? "")" }
}

extension CrontabCommand {
    func identity(as user: String?) -> String {
        "\(user ?? "")\n\(line.split(whereSeparator: \.isBlank).joined(separator: " "))\n\(input)"
    }
}
