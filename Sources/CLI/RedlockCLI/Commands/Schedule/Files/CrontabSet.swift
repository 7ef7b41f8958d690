// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import Redlock
import TaskScheduling

/// The tasks of all files; a rejected file affects no other.
struct CrontabSet: Sendable {
    enum Purpose {
        case check
        /// A rejected file keeps the tasks that it had in the previous set.
        case run(previous: CrontabSet?)

        var previous: [String: CrontabFile] { if case .run(let set) = self { set?.lastGood ?? [:] } else { [:] } }
        var consumed: [String: CrontabFile] { if case .run(let set) = self { set?.consumed ?? [:] } else { [:] } }
        var isCheck: Bool { if case .check = self { true } else { false } }
        var isReload: Bool { if case .run(.some) = self { true } else { false } }
    }

    private(set) var commands: [ScheduledCommand] = []
    private(set) var rejected: [CrontabFile] = []
    let warnings: [String]
    private var lastGood: [String: CrontabFile] = [:]
    /// The files that cannot be read again, including rejected ones.
    private var consumed: [String: CrontabFile] = [:]
    private var addressees: [String: ScheduledCommand] = [:]
    private var namesInComments: Set<String> = []
    private let paths: [String]

    init(_ files: [CrontabFile], paths: [String], warnings: [String], for purpose: Purpose) {
        (self.paths, self.warnings) = (paths, warnings + files.flatMap(\.warnings))
        let previous: [String: CrontabFile] = purpose.previous
        var (entries, origins): ([Crontab.Entry], [String]) = ([], [])
        // A name stays with the file that had it.
        var owners: [String: String] = [:]
        for file in files where file.rejection?.kind != .untrusted {
            let names: Set<String> = Set(file.entries.compactMap(\.options.name))
            for name in previous[file.path]?.entries.compactMap(\.options.name) ?? [] where names.contains(name) {
                owners[name] = file.path
            }
        }
        // A line that has moved to a good file must not also continue in its rejected one.
        let moved: Set<String> = Set(
            files.filter { $0.rejection == nil }.flatMap { file in
                Set(file.entries.map(\.name)).subtracting(previous[file.path]?.entries.map(\.name) ?? [])
            }
        )
        for var file in files {
            if file.isConsumed { consumed[file.path] = file }
            func otherOwner(of entry: Crontab.Entry) -> String? {
                entry.options.name.flatMap { owners[$0] }.flatMap { $0 == file.path ? nil : $0 }
            }
            if file.rejection?.kind != .invalid, let entry = file.entries.first(where: { otherOwner(of: $0) != nil }),
                let other = otherOwner(of: entry)
            {
                file.rejection = .init(
                    kind: .invalid,
                    reason: "line \(entry.line): \(other) has a task \(entry.name) as well: rename one"
                )
            }
            let origin: String = CrontabPath.absolute(file.path)
            var used: CrontabFile? = file
            if file.rejection == nil {
                namesInComments.formUnion(Crontab.namesInComments(of: file.text))
            } else {
                rejected.append(file)
                addressees[origin] = ((previous[file.path]?.entries ?? []) + file.entries).lazy.map {
                    ScheduledCommand($0, in: origin)
                }.first(where: \.canMail)
                if case .run = purpose {
                    used =
                        file.rejection?.kind == .untrusted
                        ? nil : previous[file.path]?.withoutLines(commentedOutIn: file, orMoved: moved)
                }
            }
            lastGood[file.path] = used
            for entry in used?.entries ?? [] where otherOwner(of: entry) == nil {
                if let name = entry.options.name { owners[name] = file.path }
                entries.append(entry)
                origins.append(origin)
            }
        }
        Crontab.assignNames(&entries, host: HostIdentity.name)
        commands = zip(entries, origins).map { ScheduledCommand($0, in: $1) }
    }

    var scope: CrontabScope {
        let reasons: [(String, String)] = rejected.map {
            (CrontabPath.absolute($0.path), $0.rejection?.reason ?? "")
        }
        return CrontabScope(
            host: HostIdentity.name,
            paths: paths.map(CrontabPath.absolute),
            rejections: Dictionary(reasons) { first, _ in first },
            namesInComments: namesInComments,
            usedFiles: Set(lastGood.keys.map(CrontabPath.absolute))
        )
    }

    /// The line whose `MAILTO` receives an incident about no task of this worker; a file without one falls back on a job of the worker's user.
    func addressee(of incident: ScheduleIncident) -> ScheduledCommand? {
        addressees[incident.subject]
            ?? commands.first { $0.hasRecipients && [nil, UserAccount.current?.name].contains($0.entry.user) }
    }

    /// Throws if there are such files; prints their syntax errors, unless those are to be part of the message.
    static func refuse(_ files: [CrontabFile], printsErrors: Bool) throws {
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
