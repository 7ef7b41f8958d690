// SPDX-License-Identifier: Apache-2.0

import Redlock

extension TaskScheduler {
    /// Starts the task of an `@reboot` line once for each boot, and again if a worker's restart has stopped it.
    ///
    /// - Returns: False if the call must be repeated, because an earlier worker still has the run, or because the
    ///   ledger has another version of the line, whose replacement would drop the run.
    package func triggerBoot(of task: String, key: String) async throws -> Bool {
        guard let own = self.task(named: task) else { return true }
        return try await ledger.change(task, name, lookingUp: TaskRecord.triggerIdentifier(key)) {
            [view] record, reading, _ in
            record.accepts(revision: own.revision, line: own.source?.digest)
                && record.triggerBoot(
                    key: key,
                    former: reading.previousAttempt,
                    isOwn: { view.isOwn($0.attemptIdentifier) },
                    at: reading.now
                )
        }
    }
}
