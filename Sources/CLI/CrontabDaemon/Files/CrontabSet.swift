// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import Redlock
import TaskScheduling

/// The tasks of all crontab files; rejecting one file does not affect the others.
package struct CrontabSet: Sendable {
    package enum Purpose {
        case check
        /// Loading for a worker, where a rejected file keeps the tasks that it had in the previous set.
        case run(previous: CrontabSet?)

        var previous: CrontabSet? { if case .run(let set) = self { set } else { nil } }
        var isCheck: Bool { if case .check = self { true } else { false } }
        var isReload: Bool { previous != nil }
    }

    package private(set) var commands: [ScheduledCommand] = []
    package private(set) var rejected: [CrontabFile] = []
    package let warnings: [String]
    /// The text of each file; empty unless the set was loaded for `check`.
    package let texts: [String]
    private(set) var lines: [CrontabLine] = []
    private var usedFiles: Set<String> = []
    /// The files that cannot be read again, including rejected ones.
    private(set) var consumedFiles: [String: CrontabFile] = [:]
    private var mailCommandsByFile: [String: ScheduledCommand] = [:]

    init(_ files: [CrontabFile], warnings: [String], for purpose: Purpose) {
        self.warnings = warnings + files.flatMap(\.warnings)
        texts = purpose.isCheck ? files.map(\.text) : []
        for file in files where file.isConsumed { consumedFiles[file.path] = file }
        var files: [CrontabFile] = files
        let previousByPath: [String: [CrontabLine]] = Dictionary(grouping: purpose.previous?.lines ?? [], by: \.path)
        var owners: [String: String] = Self.rejectDuplicateNames(in: &files, after: previousByPath, for: purpose)
        let fallback: CrontabFallback = CrontabFallback(files)
        let previous: [CrontabLine] = fallback.trusted(purpose.previous?.lines ?? [])
        var retained: [String: [CrontabLine]] = Dictionary(
            grouping: fallback.retained(previous, rejectedBefore: purpose.previous?.rejected ?? []),
            by: \.path
        )
        for file in files {
            var used: [CrontabLine] = file.lines
            if file.rejection != nil {
                rejected.append(file)
                let kept: [CrontabLine] = [file.path, CrontabFallback.parent(of: file.path)].flatMap {
                    retained.removeValue(forKey: $0) ?? []
                }
                mailCommandsByFile[CrontabPath.absolute(file.path)] = ((previousByPath[file.path] ?? kept) + used).lazy
                    .map {
                        ScheduledCommand($0.entry, in: CrontabPath.absolute($0.origin))
                    }.first(where: \.canMail)
                if !purpose.isCheck { used = kept }
            }
            for line in used {
                if let name = line.entry.options.name {
                    guard [nil, line.path].contains(owners[name]) else { continue }
                    owners[name] = line.path
                }
                lines.append(line)
            }
        }
        usedFiles = Set((previous + lines).map(\.origin))
        var entries: [Crontab.Entry] = lines.map(\.entry)
        Crontab.assignNames(&entries, host: HostIdentity.name)
        commands = zip(entries, lines).map { ScheduledCommand($0, in: CrontabPath.absolute($1.origin)) }
    }

    /// Rejects files that repeat a task name, and returns the file that owns each name; a previous owner wins.
    private static func rejectDuplicateNames(
        in files: inout [CrontabFile],
        after previous: [String: [CrontabLine]],
        for purpose: Purpose
    ) -> [String: String] {
        var owners: [String: String] = [:]
        for file in files where file.rejection?.kind != .untrusted {
            let before: [String] =
                previous[file.path]?.filter { $0.origin == file.path }.compactMap(\.entry.options.name) ?? []
            for name in Set(file.entries.compactMap(\.options.name)).intersection(before) { owners[name] = file.path }
        }
        for (index, file) in files.enumerated() where file.rejection?.kind != .invalid {
            for entry in file.entries {
                guard let other = entry.options.name.flatMap({ owners[$0] }), other != file.path else { continue }
                let reason: String = "line \(entry.line): \(other) has a task \(entry.name) as well: rename one"
                files[index].rejection = .init(kind: .invalid, reason: reason)
                break
            }
            // A check also covers the files that only this machine would refuse.
            guard files[index].rejection == nil || purpose.isCheck else { continue }
            for name in file.entries.compactMap(\.options.name) where owners[name] == nil { owners[name] = file.path }
        }
        return owners
    }

    var scope: CrontabFileState {
        let reasons: [(String, String)] = rejected.map {
            (CrontabPath.absolute($0.path), $0.rejection?.reason ?? "")
        }
        return CrontabFileState(
            host: HostIdentity.name,
            rejections: Dictionary(reasons) { first, _ in first },
            usedFiles: Set(usedFiles.map(CrontabPath.absolute))
        )
    }

    /// Returns the command whose `MAILTO` receives an incident that concerns none of this worker's tasks.
    ///
    /// If the incident's file has no such command, this falls back to a command that runs as the worker's user.
    func mailCommand(about subject: String) -> ScheduledCommand? {
        mailCommandsByFile[subject]
            ?? commands.first { $0.hasRecipients && [nil, UserAccount.current?.name].contains($0.entry.user) }
    }

    /// Throws a usage error for the rejected files, if any; syntax errors are printed or else included in the message.
    package static func refuse(_ files: [CrontabFile], printsErrors: Bool) throws {
        guard !files.isEmpty else { return }
        for line in files.flatMap({ $0.rejection?.syntax?.lines ?? [] }) where printsErrors {
            Reporter.write(line + "\n", to: STDERR_FILENO)
        }
        throw UsageError(
            files.compactMap { (printsErrors ? $0.rejection?.syntax?.summary : nil) ?? $0.message }.joined(
                separator: "; "
            )
        )
    }
}
