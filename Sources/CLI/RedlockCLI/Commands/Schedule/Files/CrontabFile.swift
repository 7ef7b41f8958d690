// SPDX-License-Identifier: Apache-2.0

import Foundation
import RedisTransport
import Redlock
import TaskScheduling

/// The tasks of one file, or why a worker cannot use it.
struct CrontabFile: Sendable {
    struct Rejection: Sendable {
        enum Kind {
            case invalid
            /// This machine lacks something; `check` only warns, as it may be on another one.
            case unrunnable
            /// The same for `check`; a worker also stops the tasks that the file had before.
            case untrusted
        }

        let kind: Kind
        /// Quotes no command, so that it can be stored and mailed.
        let reason: String
        /// For the log, if it differs from the path and the reason.
        var message: String?
        var syntax: ScheduleProblemText?
    }

    let path: String
    /// Whether its contents came from a pipe or terminal, and cannot be read again.
    private(set) var isConsumed: Bool = false
    private(set) var text: String = ""
    private(set) var entries: [Crontab.Entry] = []
    private(set) var warnings: [String] = []
    var rejection: Rejection?

    init(
        _ location: CrontabPath,
        _ dialect: CronDialect,
        _ surroundings: Crontab.Surroundings,
        for purpose: CrontabSet.Purpose
    ) {
        path = location.path
        do {
            let (contents, access): ([UInt8], CrontabAccess) = try location.read(for: purpose)
            isConsumed = !purpose.isReload && location.isStream
            rejection = access.refusal.map { Rejection(kind: .untrusted, reason: $0) }
            guard rejection == nil || !contents.isEmpty else { return }
            let bytes: [UInt8] = TextDecoder.utf8(contents)
            text = String(decoding: bytes, as: UTF8.self)
            try Self.validateEncoding(of: bytes)
            let crontab: Crontab = try Crontab(
                text,
                surroundings,
                format: .init(dialect: dialect, hasUserColumn: location.hasUserColumn)
            )
            let audit: CrontabAudit = CrontabAudit(crontab.entries, in: path)
            entries = crontab.entries
            warnings = ((access.warning.map { [$0] } ?? []) + crontab.warnings + audit.warnings).map {
                "\(location.path): \($0)"
            }
            if rejection == nil, !audit.obstacles.isEmpty {
                rejection = Rejection(kind: .unrunnable, reason: audit.obstacles.prefix(10).joined(separator: "; "))
            }
        } catch let error as Crontab.Problems {
            entries = error.entries
            rejection = Rejection(
                kind: .invalid,
                reason: "line \(error.problems[0].line) has an error: run `redlock schedule check`",
                syntax: ScheduleProblemText(file: path, text: text, problems: error.problems)
            )
        } catch {
            rejection = Rejection(
                kind: .invalid,
                reason: "it cannot be read: \(error)",
                message: "\(path) cannot be read: \(error)"
            )
        }
    }

    /// The rejection with all its details, in one line.
    var message: String? { rejection.map { $0.syntax?.message ?? $0.message ?? "\(path): \($0.reason)" } }

    /// This version without the lines that a later, rejected one has commented out or lost to another file.
    func withoutLines(commentedOutIn later: CrontabFile, orMoved moved: Set<String>) -> CrontabFile {
        func words(_ line: Substring) -> [Substring] { line.split(whereSeparator: \.isWhitespace) }
        let groups: [Bool: [Substring]] = Dictionary(grouping: Crontab.lines(of: later.text)) {
            $0.first { !$0.isWhitespace } == "#"
        }
        // Remarks may precede and follow the task.
        let parts: [[Substring]] = (groups[true] ?? []).flatMap { $0.split(separator: "#") }.map(words)
        let commented: Set<[Substring]> = Set(parts.flatMap { all in all.indices.prefix(12).map { Array(all[$0...]) } })
        let live: Set<[Substring]> = Set((groups[false] ?? []).map(words))
        func isDisabled(_ line: Substring) -> Bool {
            commented.contains(words(line.prefix { $0 != "#" })) && !live.contains(words(line))
        }
        let lines: [Substring] = Crontab.lines(of: text)
        var file: CrontabFile = self
        let lost: Set<String> = moved.subtracting(later.entries.map(\.name))
        file.entries.removeAll { lost.contains($0.name) || isDisabled(lines[$0.line - 1]) }
        return file
    }

    private static func validateEncoding(of contents: [UInt8]) throws {
        guard String(validating: contents, as: UTF8.self) == nil else { return }
        // The encoding of comments does not matter.
        let lines: [ArraySlice<UInt8>] = contents.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        if let index = lines.firstIndex(where: {
            $0.first { $0 > 32 } != UInt8(ascii: "#") && String(validating: $0, as: UTF8.self) == nil
        }) {
            throw UsageError(
                "line \(index + 1) is not UTF-8 or valid UTF-16; convert it with `iconv -f ENCODING -t utf-8`"
            )
        }
    }
}
