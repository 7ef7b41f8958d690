// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import TaskScheduling

/// The mistakes of a crontab: where each is, what to write instead, and the line with a mark below the place.
struct ScheduleProblemText {
    /// The path of the file.
    let file: String
    /// What stands in it.
    let text: String
    let problems: [Crontab.Problem]

    /// So much of a line is shown.
    private static let width = 76

    /// Three lines for each mistake.
    var lines: [String] {
        let all = Crontab.lines(of: text)
        let told = problems.flatMap { problem in
            let place = "\(file):\(problem.line):\(problem.column)"
            return ["\(place): \(problem.message)"] + Self.excerpt(of: all[problem.line - 1], around: problem.column)
        }
        return told.map(Reporter.inOneLine)
    }

    private static func excerpt(of line: Substring, around column: Int) -> [String] {
        let hidden = column <= width - 10 ? 0 : column - width / 2
        let visible = line.dropFirst(hidden).prefix(width)
        return ["  " + visible, "  " + String(repeating: " ", count: column - 1 - hidden) + "^"]
    }

    /// What it comes to.
    var summary: String {
        problems.count == 1
            ? "\(file) has an error, so none of its tasks runs"
            : "\(file) has \(problems.count)\(problems.count < Crontab.Problems.limit ? "" : " or more") errors, so none of its tasks runs"
    }

    /// All of it in one line, for `--json`.
    var message: String {
        let told = problems.map { "line \($0.line), column \($0.column): \($0.message)" }
        return "\(file): \(told.joined(separator: "; "))"
    }
}
