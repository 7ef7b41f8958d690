// SPDX-License-Identifier: Apache-2.0

/// The locks of a caller, for a module that runs the caller's code in a task of its own and waits for it.
///
/// That code must be able to re-enter those locks, and the module's, as if no other task were involved.
package struct LeaseOwnership: Sendable {
    private let depth: Int = TaskLeases.all.count
    private let isInBody: Bool = TaskLeases.isInInnermostBody

    /// Captures the locks that the current task holds.
    package init() {}

    /// Runs the caller's code as the holder of the captured locks, and of those that were acquired since.
    package nonisolated(nonsending) func lend<Value>(to body: nonisolated(nonsending) () async throws -> Value)
        async throws -> Value
    {
        var leases: [TaskLeases.Entry] = TaskLeases.all
        guard leases.count > depth || leases.count == depth && isInBody else { return try await body() }
        for index in depth..<leases.count { leases[index].isInline = index > depth || isInBody }
        let delegate: BodyCanceller = BodyCanceller()
        delegate.bodyBegan()
        defer { _ = delegate.bodyEnded() }
        leases[leases.count - 1].delegate = delegate
        return try await TaskLeases.$all.withValue(leases) { try await body() }
    }
}
