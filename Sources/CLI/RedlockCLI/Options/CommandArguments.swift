// SPDX-License-Identifier: Apache-2.0

import CSpawn
import Foundation
import ProcessSupervision
import Redlock

/// The arguments of the command as bytes.
enum CommandArguments {
    /// Splits a command line after the first `--`, if its subcommand runs a command.
    ///
    /// The parser must not see that command: it takes quadratic time, and replaces bytes that are not UTF-8.
    static func split(_ all: [[UInt8]]) -> (own: [[UInt8]], command: [[UInt8]]) {
        let runsCommand: Bool = [["run"], ["elect"], ["claim"], ["pool", "cleaner"]].contains { path in
            all.dropFirst().starts(with: path) { $0.elementsEqual($1.utf8) }
        }
        guard runsCommand, let terminator = all.firstIndex(of: Array("--".utf8)) else { return (all, []) }
        return (Array(all[...terminator]), Array(all[(terminator + 1)...]))
    }

    private static let parts: (own: [[UInt8]], command: [[UInt8]]) = split(ownArguments())

    /// The command after `--`, as it was written.
    static var command: [[UInt8]] { parts.command }

    /// The command to run: the line of `-c`, if there is one.
    static func command(shellLine: String?) -> [[UInt8]] {
        shellLine.map { ["/bin/sh", "-c", $0].map { Array($0.utf8) } } ?? command
    }

    /// The parser replaces bytes that are no UTF-8, so two names could become one.
    ///
    /// - Throws: `UsageError` if there are such bytes before the command to run, which alone may have them.
    static func checkText(all: [[UInt8]] = parts.own) throws {
        for (index, argument) in split(all).own.enumerated() where String(validating: argument, as: UTF8.self) == nil {
            throw UsageError("argument \(index) (\"\(String(decoding: argument, as: UTF8.self))\") is not UTF-8")
        }
    }

    /// What is read from the environment is text, and a password that was changed on the way would be refused.
    ///
    /// - Throws: `UsageError` if a variable of `redlock` is not UTF-8.
    static func checkEnvironment(_ environment: [[UInt8]]) throws {
        for entry in environment where entry.starts(with: Array("REDLOCK_".utf8)) {
            guard String(validating: entry, as: UTF8.self) == nil else { continue }
            throw UsageError("the value of \(ChildEnvironment.name(of: entry)) is not UTF-8")
        }
    }

    /// The arguments of this process as text, its name first, without the command to run.
    static var words: [String] { parts.own.map { String(decoding: $0, as: UTF8.self) } }

    /// `CommandLine` locates the arguments through `environ` on Linux, and finds none if a preloaded library has called `setenv`.
    static func ownArguments() -> [[UInt8]] {
        let vector: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?> = cprocess_arguments() ?? CommandLine.unsafeArgv
        var arguments: [[UInt8]] = []
        while let argument = vector[arguments.count] {
            arguments.append(UnsafeBufferPointer(start: argument, count: strlen(argument)).map(UInt8.init(bitPattern:)))
        }
        return arguments
    }
}
