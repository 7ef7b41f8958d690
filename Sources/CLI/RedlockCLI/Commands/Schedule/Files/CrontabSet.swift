// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import Redlock
import TaskScheduling

/// The tasks of all files; a rejected file affects no other.
struct CrontabSet: Sendable {
    /// The last good contents of each path; several for a file that has replaced a directory.
    typealias Versions = [String: [CrontabFile]]

    enum Purpose {
        case check
        /// A rejected file keeps the tasks that it had in the previous set.
        case run(previous: CrontabSet?)

        var previous: Versions { if case .run(let set) = self { set?.lastGood ?? [:] } else { [:] } }
        var consumed: [String: CrontabFile] { if case .run(let set) = self { set?.consumed ?? [:] } else { [:] } }
        var isCheck: Bool { if case .check = self { true } else { false } }
        var isReload: Bool { if case .run(.some) = self { true } else { false } }
    }

    private(set) var commands: [ScheduledCommand] = []
    private(set) var rejected: [CrontabFile] = []
    let warnings: [String]
    private var lastGood: Versions = [:]
    /// The files that cannot be read again, including rejected ones.
    private var consumed: [String: CrontabFile] = [:]
    private var addressees: [String: ScheduledCommand] = [:]
    private var namesInComments: Set<String> = []
    private let paths: [String]

    init(_ files: [CrontabFile], paths: [String], warnings: [String], for purpose: Purpose) {
        (self.paths, self.warnings) = (paths, warnings + files.flatMap(\.warnings))
        for file in files where file.isConsumed { consumed[file.path] = file }
        var files: [CrontabFile] = files
        var owners: [String: String] = Self.rejectDuplicateNames(in: &files, for: purpose)
        let previous: Versions = Self.inherit(purpose.previous, into: files)
        var (entries, origins): ([Crontab.Entry], [String]) = ([], [])
        // A line that has moved to a good file must not also continue in its rejected one.
        let moved: Set<String> = Set(
            files.filter { $0.rejection == nil }.flatMap { file in
                Set(file.entries.map(\.name)).subtracting(previous[file.path]?.flatMap(\.entries).map(\.name) ?? [])
            }
        )
        for file in files {
            let origin: String = CrontabPath.absolute(file.path)
            var used: [CrontabFile]? = [file]
            if file.rejection == nil {
                namesInComments.formUnion(Crontab.namesInComments(of: file.text))
            } else {
                rejected.append(file)
                addressees[origin] = ((previous[file.path] ?? []) + [file]).flatMap(\.entries).lazy.map {
                    ScheduledCommand($0, in: origin)
                }.first(where: \.canMail)
                if case .run = purpose {
                    used =
                        file.rejection?.kind == .untrusted
                        ? nil : previous[file.path]?.map { $0.withoutLines(commentedOutIn: file, orMoved: moved) }
                }
            }
            lastGood[file.path] = used
            for entry in used?.flatMap(\.entries) ?? [] {
                if let name = entry.options.name {
                    guard [nil, file.path].contains(owners[name]) else { continue }
                    owners[name] = file.path
                }
                entries.append(entry)
                origins.append(origin)
            }
        }
        Crontab.assignNames(&entries, host: HostIdentity.name)
        commands = zip(entries, origins).map { ScheduledCommand($0, in: $1) }
    }

    /// Returns the path that owns each name; a name stays with the file that had it.
    private static func rejectDuplicateNames(in files: inout [CrontabFile], for purpose: Purpose) -> [String: String] {
        var owners: [String: String] = [:]
        for file in files where file.rejection?.kind != .untrusted {
            let before: [String] = purpose.previous[file.path]?.flatMap(\.entries).compactMap(\.options.name) ?? []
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

    /// Where a file has replaced a directory or the reverse, passes the old contents to the first rejected new file.
    private static func inherit(_ previous: Versions, into files: [CrontabFile]) -> Versions {
        func parent(of path: String) -> String { String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]) }
        let byPath: [String: [CrontabFile]] = Dictionary(grouping: files, by: \.path)
        let byParent: [String: [CrontabFile]] = Dictionary(grouping: files) { parent(of: $0.path) }
        var result: Versions = previous
        for (path, versions) in previous.sorted(by: { $0.key < $1.key }) where byPath[path] == nil {
            let successors: [CrontabFile] = byParent[path] ?? byPath[parent(of: path)] ?? []
            guard let heir = successors.first(where: { ![nil, .untrusted].contains($0.rejection?.kind) }) else {
                continue
            }
            result[heir.path, default: []] += versions.map { version in
                successors.reduce(version) { $0.withoutLines(commentedOutIn: $1, orMoved: []) }
            }
        }
        return result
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
