// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import TaskScheduling

extension OpenLedger {
    /// Waits until a task has no run in progress; if it is nil, every task but the daemons of `@reboot` lines.
    func waitForRuns(of task: String?, _ reporter: Reporter) async throws {
        var isAnnounced: Bool = false
        while true {
            let busy: [String] = try await tasks().filter { status in
                !status.running.isEmpty && (task.map { $0 == status.name } ?? (status.source?.host == nil))
            }.map(\.name)
            guard !busy.isEmpty else { return }
            // Only a worker can tell that a run has ended with its process.
            guard try await withLedger({ try await $0.workers(of: $1) }).contains(where: \.isAlive) else {
                throw CommandFailure(
                    exitCode: ExitStatus.unavailable,
                    code: "noWorkers",
                    "the pause is in effect, but no worker is left to report the end of \(busy.prefix(8).joined(separator: ", ")); "
                        + "a job ends with its worker's process"
                )
            }
            if !isAnnounced {
                reporter.report(.warning("waiting for the runs of \(busy.prefix(8).joined(separator: ", "))"))
            }
            isAnnounced = true
            try await Task.sleep(for: .milliseconds(500))
        }
    }
}
