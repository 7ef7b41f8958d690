// SPDX-License-Identifier: Apache-2.0

import Redlock

extension TaskScheduler {
    /// Starts the task of an `@reboot` line once for each boot, and again if a worker's restart has stopped it.
    ///
    /// - Returns: False if the call must be repeated, because an earlier worker still has the run.
    package func triggerBoot(of task: String, key: String) async throws -> Bool {
        try await ledger.change(task, name, lookingUp: TaskRecord.triggerIdentifier(key)) { [view] record, reading, _ in
            record.triggerBoot(
                key: key,
                former: reading.previousAttempt,
                isOwn: { view.isOwn($0.attemptIdentifier) },
                at: reading.now
            )
        }
    }
}
