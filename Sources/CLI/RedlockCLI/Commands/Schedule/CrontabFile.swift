// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import RedisTransport
import Redlock
import TaskScheduling

/// A file with a crontab, as a command is given it.
struct CrontabFile {
    let path: String

    /// Reads the file.
    ///
    /// - Parameter usesJSON: whether mistakes are told to programs; people see each with its line, before this throws.
    /// - Throws: `CommandFailure` for a file with mistakes, `UsageError` for a file that is of no use at all.
    func read(usesJSON: Bool) throws -> Crontab {
        let text = try text()
        do {
            let crontab = try Crontab(text, .ofThisMachine)
            guard !crontab.entries.isEmpty else { throw UsageError("\(path) has no task") }
            return crontab
        } catch let error as Crontab.Problems {
            let told = ScheduleProblemText(file: path, text: text, problems: error.problems)
            if usesJSON { throw CommandFailure(exitCode: ExitStatus.usage, told.message) }
            for line in told.lines { Reporter.write(line + "\n", to: STDERR_FILENO) }
            throw CommandFailure(exitCode: ExitStatus.usage, told.summary)
        }
    }

    private func text() throws -> String {
        let contents: [UInt8]
        do throws(SettingsFile.Failure) {
            contents = try SettingsFile.contents(path: path)
        } catch {
            throw UsageError("\(path) cannot be read: \(error)")
        }
        guard let text = String(validating: contents, as: UTF8.self) else {
            let lines = contents.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            let number = lines.firstIndex { String(validating: $0, as: UTF8.self) == nil } ?? 0
            throw UsageError("\(path):\(number + 1): the file is not UTF-8; convert it with `iconv -t utf-8`")
        }
        return text
    }
}
