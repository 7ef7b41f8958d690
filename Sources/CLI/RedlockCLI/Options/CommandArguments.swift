// SPDX-License-Identifier: Apache-2.0

import CSpawn
import Foundation
import ProcessSupervision
import Redlock

/// The arguments of the command as bytes.
enum CommandArguments {
    /// How many of the positional arguments stand behind the first `--` that is no value of an option.
    static func countBehindTerminator(of words: [String], all: [[UInt8]] = ownArguments()) -> Int {
        let terminators = all.indices.filter { all[$0] == Array("--".utf8) }
        return terminators.map { all.count - $0 - 1 }.first { $0 <= words.count } ?? 0
    }

    static func bytes(command: [String], shellLine: String?, all: [[UInt8]] = ownArguments()) -> [[UInt8]] {
        if let shellLine { return ["/bin/sh", "-c", shellLine].map { Array($0.utf8) } }
        // The parser saw strings, in which bytes that are no UTF-8 are replaced. The command gets what was written: it is
        // the end of our own arguments.
        let tail = Array(all.suffix(command.count))
        return tail.map { String(decoding: $0, as: UTF8.self) } == command ? tail : command.map { Array($0.utf8) }
    }

    /// The parser replaces bytes that are no UTF-8, so two names could become one.
    ///
    /// - Throws: `UsageError` if there are such bytes before the command of `run`, `elect` or `claim`, which alone may have them.
    static func checkText(all: [[UInt8]] = ownArguments()) throws {
        let runsCommand = all.count > 1 && ["run", "elect", "claim"].contains { all[1] == Array($0.utf8) }
        let own = runsCommand ? all.prefix { $0 != Array("--".utf8) } : all[...]
        for (index, argument) in own.enumerated() where String(validating: argument, as: UTF8.self) == nil {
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

    /// The arguments of this process as text, its name first.
    static var words: [String] { ownArguments().map { String(decoding: $0, as: UTF8.self) } }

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
