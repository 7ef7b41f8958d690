// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import Synchronization

/// What the command of a task reads, and where it writes.
final class CommandStreams {
    /// What this process has open for it, until it has started.
    private var descriptors: [Int32] = []
    /// How many threads write what commands print.
    private static let copierCount = Mutex(0)

    /// - Parameter nameWidth: how wide the names are that stand before the lines that it prints; nil for lines without names,
    ///   which it writes itself.
    /// - Throws: `CommandFailure` if the system refuses a pipe.
    func open(for command: ScheduledCommand, nameWidth: Int?, _ place: inout ChildPlace) throws {
        place.input = try input(command.input)
        guard let nameWidth else { return }
        let label = command.name.padded(to: nameWidth) + " | "
        place.output = try labelled(label, STDOUT_FILENO)
        place.error = try labelled(label, STDERR_FILENO)
    }

    /// To be called when the command has started: its pipes end with it then.
    func close() {
        for descriptor in descriptors { Foundation.close(descriptor) }
        descriptors = []
    }

    private func input(_ text: String) throws -> Int32 {
        guard !text.isEmpty else {
            let nothing = Foundation.open("/dev/null", O_RDONLY | O_CLOEXEC)
            guard nothing >= 0 else { throw CommandFailure(systemError: errno, "/dev/null cannot be opened") }
            descriptors.append(nothing)
            return nothing
        }
        let (readEnd, writeEnd) = try openPipe()
        descriptors.append(readEnd)
        // It fits into the pipe; see `CrontabCommand.longestInput`.
        _ = StandardOutput.write(text, to: writeEnd)
        Foundation.close(writeEnd)
        return readEnd
    }

    private func labelled(_ label: String, _ destination: Int32) throws -> Int32 {
        let (readEnd, writeEnd) = try openPipe()
        descriptors.append(writeEnd)
        Self.copierCount.withLock { $0 += 1 }
        // It ends when nothing has the other end any more, which may be long after the command.
        let error = SignalWatcher.startThread {
            Self.copy(from: readEnd, to: destination, label)
            Self.copierCount.withLock { $0 -= 1 }
        }
        guard error == 0 else {
            Self.copierCount.withLock { $0 -= 1 }
            Foundation.close(readEnd)
            throw CommandFailure(systemError: error, "no thread can be started")
        }
        return writeEnd
    }

    /// Waits until all that ended commands have printed is written, but not for long: processes that they left behind may still
    /// print something.
    static func finishWriting() {
        let end = ContinuousClock.now + .milliseconds(500)
        while copierCount.withLock({ $0 }) > 0, .now < end { usleep(2_000) }
    }

    private func openPipe() throws -> (readEnd: Int32, writeEnd: Int32) {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { throw CommandFailure(systemError: errno, "no pipe can be opened") }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        return (ends[0], ends[1])
    }

    /// Writes line by line, so that those of several commands do not mix.
    private static func copy(from source: Int32, to destination: Int32, _ label: String) {
        var line: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 4_096)
        func write() {
            _ = StandardOutput.write("\(label)\(String(decoding: line, as: UTF8.self))\n", to: destination)
            line = []
        }
        while true {
            let count = read(source, &buffer, buffer.count)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { break }
            for byte in buffer.prefix(count) {
                if byte == UInt8(ascii: "\n") || line.count == 65_536 { write() }
                if byte != UInt8(ascii: "\n") { line.append(byte) }
            }
        }
        if !line.isEmpty { write() }
        Foundation.close(source)
    }
}
