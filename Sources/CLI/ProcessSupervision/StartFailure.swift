// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation

/// The reason why a command could not be started, with the same wording and exit codes as a shell.
///
/// The system also reports `ENOENT` for a script whose interpreter is missing, so the file is inspected.
struct StartFailure {
    private let error: Int32
    private let program: String
    private let searchPath: String

    init(_ error: Int32, program: [UInt8], environment: [[UInt8]]) {
        self.error = error
        self.program = String(decoding: program, as: UTF8.self)
        searchPath = ChildEnvironment.value(of: "PATH", in: environment) ?? "/usr/local/bin:/usr/bin:/bin"
    }

    var failure: CommandFailure {
        switch error {
        case ENOENT:
            guard let file = resolvedExecutable else {
                return CommandFailure(exitCode: ExitStatus.notFound, "\(program): command not found")
            }
            return CommandFailure(
                exitCode: ExitStatus.notExecutable,
                "\(program) cannot be executed: \(Self.describeMissingInterpreter(Self.firstLine(of: file)))"
            )
        case EAGAIN:
            return CommandFailure(
                exitCode: ExitStatus.systemError,
                "\(program) cannot be started: \(SystemError.text(of: error)); \(ProcessLimits.processLimitAdvice)"
            )
        case ENOMEM, EMFILE, ENFILE:
            return CommandFailure(systemError: error, "\(program) cannot be started")
        case ECHILD:
            return CommandFailure(
                exitCode: ExitStatus.notExecutable,
                "\(program) was not started: the guardian process was killed"
            )
        default:
            return CommandFailure(
                exitCode: ExitStatus.notExecutable,
                "\(program) cannot be executed: \(SystemError.text(of: error))"
            )
        }
    }

    /// Returns the failure for an error in changing to the working directory.
    func failure(entering directory: String?) -> CommandFailure {
        CommandFailure(
            exitCode: ExitStatus.notExecutable,
            "\(program) cannot be started in \(directory ?? "its directory"): \(SystemError.text(of: error))"
        )
    }

    /// The file that the system tried to execute, or nil if there is no executable with that name.
    private var resolvedExecutable: String? {
        let candidates =
            program.contains { $0 == "/" }
            ? [program]
            : searchPath.split(separator: ":", omittingEmptySubsequences: false).map { folder in
                folder.isEmpty ? program : "\(folder)/\(program)"
            }
        return program.isEmpty ? nil : candidates.first { access($0, X_OK) == 0 }
    }

    /// Returns the first line of a script without its leading `#!`, or nil if the file is not a script.
    private static func firstLine(of file: String) -> [UInt8]? {
        // `O_NONBLOCK` prevents blocking if the file is a pipe.
        let descriptor = open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        // The kernel also truncates longer lines.
        var buffer = [UInt8](repeating: 0, count: 256)
        let count = read(descriptor, &buffer, buffer.count)
        guard count > 2, buffer.starts(with: Array("#!".utf8)) else { return nil }
        return Array(buffer[2..<count].prefix { $0 != UInt8(ascii: "\n") })
    }

    /// Describes the missing interpreter or loader, given the file's `#!` line.
    private static func describeMissingInterpreter(_ line: [UInt8]?) -> String {
        guard let line else { return "the program that loads it is missing (is it of another system or architecture?)" }
        if line.last == UInt8(ascii: "\r") {
            return "its first line ends with CR LF, as on Windows; save it with LF alone (sed -i 's/\\r$//')"
        }
        let interpreter = String(decoding: line, as: UTF8.self).split(whereSeparator: \.isWhitespace).first ?? ""
        return "its interpreter \"\(interpreter)\" is missing; see its first line"
    }
}
