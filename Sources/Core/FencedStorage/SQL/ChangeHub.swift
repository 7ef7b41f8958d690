// SPDX-License-Identifier: Apache-2.0

import Dispatch
import RedlockSupport
import Synchronization

/// Wakes the listeners of a topic, and watches for changes by other processes while there are listeners.
///
/// The streams finish when the hub is released.
final class ChangeHub: Sendable {
    private let listeners = ChangeListeners()
    /// The queue that runs `watch`, which may block.
    private let queue = DispatchQueue(label: "redlock.changes")
    private let watch: (@Sendable (ChangeListeners) -> Void)?

    /// - Parameter watch: Notifies the listeners of changes by other processes until `continueWatch` returns false. It
    ///   may block its thread. Pass nil if only this process makes changes.
    init(watch: (@Sendable (ChangeListeners) -> Void)? = nil) {
        self.watch = watch
    }

    deinit { listeners.close() }

    /// Returns a stream that yields immediately and after each change of the topic; unread events coalesce.
    func listen(to topic: String) -> AsyncStream<Void> {
        let (changes, mustWatch) = listeners.listen(to: topic)
        if mustWatch, let watch { queue.async { [listeners] in watch(listeners) } }
        return changes
    }

    /// Notifies the listeners of every topic, for a change whose topic is unknown.
    func notifyAll() { listeners.notifyAll() }

    /// Finishes all streams.
    func close() { listeners.close() }
}

/// The listeners for changes, by topic.
final class ChangeListeners: Sendable {
    private struct State {
        var topics: [String: EventHub<Void>] = [:]
        /// The number of topics at which those without listeners are removed next.
        var pruningCount: Int = 0
        var isWatched = false
        var isClosed = false
    }

    private let state = Mutex(State())

    /// Adds a listener, and returns its stream and whether the caller must start watching for changes.
    fileprivate func listen(to topic: String) -> (AsyncStream<Void>, mustWatch: Bool) {
        state.withLock { state in
            if state.topics.count >= state.pruningCount {
                state.topics = state.topics.filter(\.value.hasListeners)
                state.pruningCount = 2 * state.topics.count
            }
            let hub = state.topics[topic] ?? EventHub()
            state.topics[topic] = hub
            if state.isClosed { hub.close() }
            let changes = hub.listen(keepingNewest: 1)
            // The initial event covers changes between the listener's last read and its subscription.
            hub.emit(())
            defer { state.isWatched = !state.isClosed }
            return (changes, !state.isWatched && !state.isClosed)
        }
    }

    /// Returns whether any listener remains; if not, the watch must stop, and the next listener restarts it.
    func continueWatch() -> Bool {
        state.withLock { state in
            state.isWatched = !state.isClosed && state.topics.values.contains(where: \.hasListeners)
            return state.isWatched
        }
    }

    /// Blocks the watching thread for a duration.
    func pause(_ duration: Duration) {
        _ = DispatchSemaphore(value: 0).wait(timeout: .now() + .milliseconds(Int(duration.milliseconds)))
    }

    func notify(of topic: String) {
        state.withLock { $0.topics[topic] }?.emit(())
    }

    func notifyAll() {
        for hub in state.withLock({ Array($0.topics.values) }) { hub.emit(()) }
    }

    fileprivate func close() {
        let hubs = state.withLock { state in
            state.isClosed = true
            return Array(state.topics.values)
        }
        for hub in hubs { hub.close() }
    }
}
