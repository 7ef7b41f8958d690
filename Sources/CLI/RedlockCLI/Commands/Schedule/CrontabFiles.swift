// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import RedisTransport
import Redlock
import TaskScheduling

/// The crontabs that `schedule run` and `schedule check` read.
struct CrontabFiles: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The syntax: vixie (default), supercronic, robfig, quartz, spring, temporal or jenkins.",
            valueName: "name"
        ),
        completion: .list(CronDialect.allCases.map(\.rawValue)),
        transform: dialectOption
    )
    var dialect: CronDialect?

    @Flag(inversion: .prefixedNo, help: "Lines have a user column. (default: for /etc/crontab and /etc/cron.d)")
    var system: Bool?

    @Argument(help: ArgumentHelp("Crontabs, or directories of them.", valueName: "file"), completion: .file())
    var paths: [String]

    /// Reads all files; prints their syntax errors, unless those are to be part of the thrown message.
    func load(printsErrors: Bool) throws -> CrontabAudit {
        var (files, warnings): ([String], [String]) = try list()
        var (entries, origins): ([Crontab.Entry], [String]) = ([], [])
        var errors: [String] = []
        let surroundings: Crontab.Surroundings = .ofThisMachine
        for path in files {
            let text: String = try Self.text(of: path)
            do {
                let crontab: Crontab = try Crontab(
                    text,
                    surroundings,
                    format: .init(dialect: dialect ?? .vixie, hasUserColumn: isSystem(path))
                )
                entries += crontab.entries
                origins += repeatElement(path, count: crontab.entries.count)
                warnings += crontab.warnings.map { "\(path): \($0)" }
            } catch {
                let report: ScheduleProblemText = ScheduleProblemText(file: path, text: text, problems: error.problems)
                if printsErrors { for line in report.lines { Reporter.write(line + "\n", to: STDERR_FILENO) } }
                errors.append(printsErrors ? report.summary : report.message)
            }
        }
        guard errors.isEmpty else { throw UsageError(errors.joined(separator: "; ")) }
        Crontab.assignNames(&entries, host: HostIdentity.name)
        return try CrontabAudit(zip(entries, origins), warnings: warnings)
    }

    /// Changes whenever a file is edited, replaced, added or removed.
    var fingerprint: [String] {
        ((try? list().files) ?? []).map { path in
            let attributes: [FileAttributeKey: Any] =
                (try? FileManager.default.attributesOfItem(atPath: Self.resolved(path))) ?? [:]
            let time: TimeInterval? = (attributes[.modificationDate] as? Date)?.timeIntervalSince1970
            return
                "\(path) \(time ?? 0) \([FileAttributeKey.size, .systemFileNumber, .posixPermissions].compactMap { attributes[$0] })"
        }
    }

    private func list() throws -> (files: [String], warnings: [String]) {
        var (files, warnings): ([String], [String]) = ([], [])
        for path in paths {
            guard Self.isDirectory(path) else {
                files.append(path)
                continue
            }
            guard let names = try? FileManager.default.contentsOfDirectory(atPath: path) else {
                throw UsageError("the directory \(path) cannot be read")
            }
            let count: Int = files.count
            for name in names.sorted() where !name.hasPrefix(".") {
                let file: String = path + (path.hasSuffix("/") ? "" : "/") + name
                // Debian's cron skips all names with a dot, which covers backups and disabled files.
                let parts: [Substring] = name.split(separator: ".")
                let isCrontab: Bool = parts.count == 1 || !isSystem(file) && ["cron", "crontab"].contains(parts.last)
                if isCrontab, !name.contains(where: "~#".contains), !Self.isDirectory(file) {
                    files.append(file)
                } else {
                    warnings.append("\(file) is skipped; name it as an argument if it is a crontab")
                }
            }
            if files.count == count { warnings.append("\(path) has no crontabs") }
        }
        var seen: Set<String> = []
        return (files.filter { seen.insert(Self.resolved($0)).inserted }, warnings)
    }

    private func isSystem(_ path: String) -> Bool {
        system ?? [path, Self.resolved(path)].contains { $0 == "/etc/crontab" || $0.hasPrefix("/etc/cron.d/") }
    }

    private static func isDirectory(_ path: String) -> Bool { access(path + "/.", F_OK) == 0 && !path.isEmpty }

    private static func resolved(_ path: String) -> String {
        guard let real = realpath(path, nil) else { return path }
        defer { free(real) }
        return String(cString: real)
    }

    private static func text(of path: String) throws -> String {
        let contents: [UInt8]
        do throws(SettingsFile.Failure) {
            contents = try TextDecoder.utf8(SettingsFile.contents(path: path, mebibytes: 16, mayBeEmpty: true))
        } catch {
            throw UsageError("\(path) cannot be read: \(error)")
        }
        if let text = String(validating: contents, as: UTF8.self) { return text }
        // The encoding of comments does not matter.
        let lines: [ArraySlice<UInt8>] = contents.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        if let index = lines.firstIndex(where: {
            $0.first { $0 > 32 } != UInt8(ascii: "#") && String(validating: $0, as: UTF8.self) == nil
        }) {
            throw UsageError(
                "\(path):\(index + 1): the file is not UTF-8 or valid UTF-16; convert it with `iconv -f ENCODING -t utf-8`"
            )
        }
        return String(decoding: contents, as: UTF8.self)
    }
}
