// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import TaskScheduling

extension OpenLedger {
    /// Waits until a paused task, or every task if it is nil, has no run that is in progress or can still start.
    func waitForRuns(of task: String?, _ reporter: Reporter) async throws {
        var announced: [String] = []
        while true {
            let busy: [String] = try await tasks().filter { status in
                (task ?? status.name) == status.name
                    && (!status.running.isEmpty || status.waiting.contains { $0.occurrence.origin == .trigger })
            }.map(\.name)
            guard !busy.isEmpty else { return }
            if announced.isEmpty {
                reporter.report(.warning("waiting for the runs of \(busy.prefix(8).joined(separator: ", "))"))
            }
            announced = busy
            try await Task.sleep(for: .milliseconds(500))
        }
    }
}
