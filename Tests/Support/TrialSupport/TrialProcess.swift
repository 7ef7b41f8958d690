// SPDX-License-Identifier: Apache-2.0

#if GRDB

    import Foundation
    import Synchronization
    import TestSupport

    /// A process of a trial, which can be killed and stopped; the log has each line that it prints.
    ///
    /// `@unchecked Sendable`: nothing in it changes, and processes may be told from any thread.
    package final class TrialProcess: @unchecked Sendable {
        /// What the log knows it by.
        package let number: Int
        private let process = Process()
        /// The standard input of the process, which ends with this one; programs of trials end with that.
        private let lifeline = Pipe()
        private let lines: LineReader

        /// Starts a program of this package.
        ///
        /// - Parameter environment: what it has in its environment besides that of this process.
        package init(
            _ number: Int,
            program: String,
            arguments: [String],
            environment: [String: String] = [:],
            log: TrialLog
        ) throws {
            self.number = number
            lines = LineReader { log.record($0, from: number) }
            process.executableURL = Self.executable(program)
            process.arguments = arguments
            process.environment = ProcessInfo.processInfo.environment.merging(environment) { $1 }
            process.standardInput = lifeline
            process.standardOutput = lines.pipe
            try process.run()
        }

        /// The program as it was built with the tests; trials that measure name the folder in which it is optimised.
        private static func executable(_ program: String) -> URL {
            guard let folder = ProcessInfo.processInfo.environment["REDLOCK_TRIAL_PROGRAMS"] else {
                return URL(filePath: BuiltProgram.path(program))
            }
            return URL(filePath: folder).appending(path: program)
        }

        /// Has it stand still, as a long pause of the machine does.
        package func stop() { signal(SIGSTOP) }

        /// Lets it go on.
        package func resume() { signal(SIGCONT) }

        /// Ends it as a crash does; returns when all that it printed is in the log.
        package func kill() {
            signal(SIGKILL)
            process.waitUntilExit()
            lines.waitForEnd()
        }

        /// Asks it to end, as an operator does, and ends it by force if it takes longer than it may.
        ///
        /// - Returns: whether it ended by itself, and without an error.
        package func end(within time: Duration) async throws -> Bool {
            resume()
            signal(SIGTERM)
            let end = ContinuousClock.now + time
            while process.isRunning, .now < end { try await Task.sleep(for: .milliseconds(10)) }
            kill()
            // A process that has only begun does not know yet how to end in order.
            let asked = process.terminationReason == .uncaughtSignal && process.terminationStatus == SIGTERM
            return asked || process.terminationReason == .exit && process.terminationStatus == 0
        }

        deinit { signal(SIGKILL) }

        /// Does nothing once the process has ended: another process may have its number by now.
        private func signal(_ signal: Int32) {
            if process.isRunning { Foundation.kill(process.processIdentifier, signal) }
        }
    }

    /// Reads what is written into a pipe, line by line.
    private final class LineReader: Sendable {
        let pipe = Pipe()
        private let unfinished = Mutex(Data())
        private let end = DispatchSemaphore(value: 0)

        init(_ read: @escaping @Sendable ([String]) -> Void) {
            // Not a readability handler, whose dispatch source can access freed memory at a hang-up.
            Thread.detachNewThread { [self] in
                while case let data = pipe.fileHandleForReading.availableData, !data.isEmpty {
                    read(wholeLines(with: data))
                }
                end.signal()
            }
        }

        private func wholeLines(with data: Data) -> [String] {
            unfinished.withLock { unfinished in
                unfinished.append(data)
                var lines = unfinished.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
                unfinished = Data(lines.removeLast())
                return lines.map { String(decoding: $0, as: UTF8.self) }
            }
        }

        func waitForEnd() {
            // It stays so for the next that waits.
            if end.wait(timeout: .now() + 10) == .success { end.signal() }
        }
    }

#endif
