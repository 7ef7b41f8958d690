// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Tracks the bodies that run under one lease, and cancels their tasks when the lease is lost.
///
/// Reentrant calls add bodies. One in an unstructured task can outlive the first, so the last body to end releases the lease.
final class BodyCanceller: Sendable {
    /// `@unchecked Sendable`: a task is used only under the mutex, and removes itself under the mutex before it ends.
    private struct State: @unchecked Sendable {
        /// Stored inline, because most leases have one body.
        var first: UnsafeCurrentTask?
        var reentrant: [(body: Int, task: UnsafeCurrentTask)] = []
        var lastBody: Int = firstBody
        var openCount: Int = 1
        var isCancelled: Bool = false
    }

    /// The number of the body whose call acquired the lease.
    static let firstBody: Int = 0

    private let state: Mutex<State> = Mutex(State())

    /// Reserves the lease for another body and returns its number; nil if the last body has ended.
    func join() -> Int? {
        state.withLock { state in
            guard state.openCount > 0 else { return nil }
            state.openCount += 1
            state.lastBody += 1
            return state.lastBody
        }
    }

    /// Registers the current task as that of a body.
    func begin(_ body: Int) {
        withUnsafeCurrentTask { task in
            guard let task else { return }
            state.withLock { state in
                if body == Self.firstBody { state.first = task } else { state.reentrant.append((body, task)) }
                if state.isCancelled { task.cancel() }
            }
        }
    }

    /// Unregisters a body, and returns whether it was the last.
    func end(_ body: Int) -> Bool {
        state.withLock { state in
            if body == Self.firstBody { state.first = nil } else { state.reentrant.removeAll { $0.body == body } }
            state.openCount -= 1
            return state.openCount == 0
        }
    }

    func isRunning(_ body: Int) -> Bool {
        state.withLock { body == Self.firstBody ? $0.first != nil : $0.reentrant.contains { $0.body == body } }
    }

    /// Cancels all bodies, including those that have not begun.
    func cancel() {
        state.withLock { state in
            state.isCancelled = true
            state.first?.cancel()
            for (_, task) in state.reentrant { task.cancel() }
        }
    }
}
