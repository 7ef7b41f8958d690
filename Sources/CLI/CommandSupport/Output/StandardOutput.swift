// SPDX-License-Identifier: Apache-2.0

import Foundation

/// Writes the results of commands to standard output.
package enum StandardOutput {
    /// Writes one line, and returns whether it was written completely.
    package static func write(_ line: String) -> Bool {
        write(line + "\n", to: STDOUT_FILENO)
    }

    /// Writes the text, blocking as long as necessary, and returns whether it was written completely.
    package static func write(_ text: String, to descriptor: Int32) -> Bool {
        write(Array(text.utf8), to: descriptor)
    }

    package static func write(_ bytes: [UInt8], to descriptor: Int32) -> Bool {
        bytes.withUnsafeBufferPointer { bytes in
            var rest = UnsafeRawBufferPointer(bytes)
            while let start = rest.baseAddress, !rest.isEmpty {
                let count = Foundation.write(descriptor, start, rest.count)
                if count < 0, errno == EAGAIN {
                    // Another process has made the descriptor non-blocking, so wait until it is writable.
                    var request = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                    poll(&request, 1, -1)
                } else if count < 0, errno != EINTR {
                    return false
                }
                rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst(max(count, 0)))
            }
            return true
        }
    }

    /// Whether standard output is a pipe or socket whose reading end is closed.
    package static var hasNoReader: Bool {
        var request = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
        return poll(&request, 1, 0) > 0 && request.revents & Int16(POLLERR | POLLHUP) != 0
    }

    /// Writes one line of streaming output.
    ///
    /// - Returns: false if the reading end is closed.
    package static func writeLine(_ line: String) throws(CommandFailure) -> Bool {
        if write(line) { return true }
        if hasNoReader { return false }
        throw CommandFailure(exitCode: ExitStatus.systemError, "a line could not be written to standard output")
    }

    /// Writes the result of a command.
    package static func write(_ view: some View, asJSON: Bool) throws(CommandFailure) {
        try writeResult(view.text(asJSON: asJSON))
    }

    /// Writes a command's result, and throws if it cannot be written completely.
    package static func writeResult(_ line: String, terminator: String = "\n") throws(CommandFailure) {
        guard write(line + terminator, to: STDOUT_FILENO) else {
            throw CommandFailure(exitCode: ExitStatus.systemError, "the result could not be written to standard output")
        }
    }
}
