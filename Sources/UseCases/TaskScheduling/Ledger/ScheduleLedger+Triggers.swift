// SPDX-License-Identifier: Apache-2.0

extension ScheduleLedger {
    /// How far the run has come that was triggered with a key.
    ///
    /// - Returns: its newest attempt; nil if the ledger has none, or no longer.
    /// - Throws: `StorageError`.
    public func triggeredRun(of task: String, in scheduler: String, key: String) async throws -> RunRecord? {
        let identifier = TaskRecord.triggerIdentifier(key)
        return try await storage.decide(
            about: TaskKey(scheduler: scheduler, task: task),
            lookingUp: identifier
        ) { record, reading in
            record?.open.first { $0.occurrence.identifier == identifier } ?? reading.former
        }
    }
}
