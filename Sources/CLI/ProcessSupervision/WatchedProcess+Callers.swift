// SPDX-License-Identifier: Apache-2.0

import Foundation
import RedlockSupport

/// Finds the process on whose behalf this one runs.
extension WatchedProcess {
    /// Returns the processes that may be the caller, the innermost first.
    ///
    /// They are the subshells between this process and the program that called it, and that program. If one of them
    /// reads this process's output, it alone is the caller.
    ///
    /// - Parameter arguments: the arguments of this process, without the program's name.
    package static func callers(arguments: [[UInt8]]) -> [WatchedProcess] {
        var callers: [WatchedProcess] = []
        var next: WatchedProcess? = WatchedProcess(id: getppid())
        while let process = next {
            next = WatchedProcess(id: process.entry.parent)
            if process.readsOwnOutput { return [process] }
            if !process.entry.is_fork, process.isWrapper(of: arguments) { continue }
            callers.append(process)
            if !process.entry.is_fork { break }
        }
        return callers
    }

    /// Whether it has the reading end of the pipe to which this process writes its output.
    private var readsOwnOutput: Bool {
        var output: stat = stat()
        guard fstat(STDOUT_FILENO, &output) == 0, output.st_mode & S_IFMT == S_IFIFO else { return false }
        let folder: String = "/proc/\(id)/fd"
        return ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).contains { descriptor in
            var file: stat = stat()
            var link: stat = stat()
            // The mode of the link is that in which the descriptor was opened.
            return stat("\(folder)/\(descriptor)", &file) == 0
                && (file.st_dev, file.st_ino) == (output.st_dev, output.st_ino)
                && lstat("\(folder)/\(descriptor)", &link) == 0 && link.st_mode & S_IWUSR == 0
        }
    }

    /// Returns whether it ends with this call, as `timeout` does, or the `sh -c` of make and of `system()`.
    private func isWrapper(of arguments: [[UInt8]]) -> Bool {
        let commandLine: [UInt8] = (try? SettingsFile.contents(path: "/proc/\(id)/cmdline")) ?? []
        let words: [[UInt8]] = commandLine.split(separator: 0, omittingEmptySubsequences: false).dropLast().map(
            Array.init
        )
        if words.suffix(arguments.count).elementsEqual(arguments) { return true }
        let texts: [String] = words.map { String(decoding: $0, as: UTF8.self) }
        guard texts.count >= 3, texts[0].hasSuffix("sh"), texts[texts.count - 2].hasSuffix("c"),
            let subcommand = arguments.first,
            let call = texts[texts.count - 1].firstRange(of: String(decoding: subcommand, as: UTF8.self))
        else { return false }
        let rest: Substring = texts[texts.count - 1][call.upperBound...].replacing(">&", with: ">")
        return !rest.contains { ";&|\n".contains($0) }
    }
}
