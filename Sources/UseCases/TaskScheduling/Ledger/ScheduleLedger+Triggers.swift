// SPDX-License-Identifier: Apache-2.0

extension ScheduleLedger {
    /// How far the run has come that was triggered with a key.
    ///
    /// - Returns: its newest attempt; nil if the ledger has none, or no longer.
    /// - Throws: `StorageError`.
    public func triggeredRun(of task: String, in scheduler: String, key: String) async throws -> RunRecord? {
        try await storage.run(TaskRecord.triggerIdentifier(key), of: task, in: scheduler)
    }
}

extension LedgerStorage {
    /// The newest attempt of an occurrence.
    func run(_ identifier: String, of task: String, in scheduler: String) async throws -> RunRecord? {
        try await decide(
            about: TaskKey(scheduler: scheduler, task: task),
            lookingUp: identifier
        ) { record, reading in
            record?.unfinishedRun(identifier) ?? reading.former
        }
    }
}
