// SPDX-License-Identifier: Apache-2.0

import CSpawn
import CommandSupport
import Foundation
import RedlockSupport

/// A copy of this program that prints a result, and then outlives its caller in a session of its own.
package enum BackgroundCopy {
    /// Starts the copy, forwards signals to it, and passes its output to `deliver`, which returns whether it succeeded.
    ///
    /// - Returns: nil if the output was delivered; otherwise the copy's exit status.
    package static func run(arguments: [[UInt8]], deliver: (String) -> Bool) throws -> ChildExitStatus? {
        var ends: [Int32] = [-1, -1]
        let error: Int32 = cspawn_open_channel(&ends)
        guard error == 0 else { throw CommandFailure(systemError: error, "no socket can be opened") }
        let process: pid_t = try start(arguments, output: ends[1])
        close(ends[1])
        do {
            defer { close(ends[0]) }
            try SignalWatcher.start(SignalWatcher.terminationSignals) { kill(process, $0) }
            let output: [UInt8] = try SettingsFile.contents(descriptor: ends[0])
            if !output.isEmpty, deliver(String(decoding: output.dropLast(), as: UTF8.self)),
                StandardOutput.write("\n", to: ends[0])
            {
                return nil
            }
        }
        var status: Int32 = 0
        while waitpid(process, &status, 0) < 0 {
            guard errno == EINTR else { throw CommandFailure(systemError: errno, "the background process failed") }
        }
        return cspawn_exited(status)
            ? .exited(cspawn_exit_code(status)) : .killed(by: cspawn_termination_signal(status))
    }

    /// Ends the copy's output, and returns whether its launcher has delivered it.
    package static func awaitDelivery() -> Bool {
        shutdown(STDOUT_FILENO, Int32(SHUT_WR))
        return (try? SettingsFile.contents(descriptor: STDOUT_FILENO))?.isEmpty == false
    }

    private static func start(_ arguments: [[UInt8]], output: Int32) throws -> pid_t {
        let inherited: InheritedState = .ofThisProcess
        let program: String? = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        return try inherited.withInheritance(and: []) { inheritance in
            Result {
                try ChildProcess.startInOwnSession(
                    [program.map { Array($0.utf8) } ?? arguments[0]] + arguments.dropFirst(),
                    environment: inherited.environment,
                    output: output,
                    inheritance: inheritance
                )
            }
        }.get()
    }

    /// Redirects all inherited descriptors to `/dev/null`.
    ///
    /// The copy calls this because shells and CI runners wait for their pipes to close.
    package static func detach(keepsStandardError: Bool = false) {
        let null: Int32 = open("/dev/null", O_RDWR | O_CLOEXEC)
        let standard: [Int32] = [STDIN_FILENO] + (keepsStandardError ? [] : [STDERR_FILENO]) + [STDOUT_FILENO]
        for descriptor in InheritedState.ofThisProcess.descriptors + standard where dup2(null, descriptor) < 0 {
            close(descriptor)
        }
        close(null)
    }
}
