// SPDX-License-Identifier: Apache-2.0

import CSpawn
import CommandSupport
import Foundation
import RedlockSupport

/// A shell line whose exit code is the answer to a question, such as whether a service is healthy.
package struct CheckCommand: Sendable {
    private let line: String

    package init(_ line: String) {
        self.line = line
        // A check that is running must not look like an inherited child.
        _ = ChildProcess.hasOnlyOwnChildren
    }

    /// Runs the line without input and output; cancellation kills its process group.
    ///
    /// - Returns: the exit code, or nil if the line was killed.
    package func run(adding variables: [String: String]) async throws -> Int32? {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { throw CommandFailure(systemError: errno, "no pipe can be opened") }
        defer { close(ends[0]) }
        let process: pid_t = try start(with: variables, output: ends[1])
        let output: [UInt8] = await withTaskCancellationHandler {
            await withCheckedContinuation { [reader = ends[0]] continuation in
                DispatchQueue.global().async {
                    let output: [UInt8] = (try? SettingsFile.contents(descriptor: reader)) ?? []
                    waitpid(process, nil, 0)
                    continuation.resume(returning: output)
                }
            }
        } onCancel: {
            kill(-process, SIGKILL)
        }
        return Int32(String(decoding: output.dropLast(), as: UTF8.self))
    }

    private func start(with variables: [String: String], output: Int32) throws -> pid_t {
        defer { close(output) }
        // The code is printed, because a supervisor reaps every child of this process, and would take its status.
        let words: [String] = ["/bin/sh", "-c", "/bin/sh -c \"$1\" </dev/null >/dev/null; echo $?", "sh", line]
        let environment: [[UInt8]] = ChildEnvironment.inherited + variables.map { Array("\($0)=\($1)".utf8) }
        return try ChildProcess.startInOwnSession(
            words.map { Array($0.utf8) },
            environment: environment,
            output: output
        )
    }
}
