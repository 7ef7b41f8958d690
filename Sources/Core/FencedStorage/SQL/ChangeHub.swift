// SPDX-License-Identifier: Apache-2.0

import Dispatch
import RedlockSupport
import Synchronization

/// Wakes the listeners of a topic, and watches for changes by other processes while there are listeners.
///
/// The streams end with it.
final class ChangeHub: Sendable {
    private let listeners = ChangeListeners()
    /// Where the watch runs, which may wait.
    private let queue = DispatchQueue(label: "redlock.changes")
    private let watch: (@Sendable (ChangeListeners) -> Void)?

    /// A hub.
    ///
    /// - Parameter watch: tells the listeners of changes by other processes until `continueWatch` answers false; it may keep its
    ///   thread waiting. Nil where all changes are made by this process.
    init(watch: (@Sendable (ChangeListeners) -> Void)? = nil) {
        self.watch = watch
    }

    deinit { listeners.close() }

    /// One element at once, then one after each change of the topic; those that are not read yet are one.
    func listen(to topic: String) -> AsyncStream<Void> {
        let (changes, mustWatch) = listeners.listen(to: topic)
        if mustWatch, let watch { queue.async { [listeners] in watch(listeners) } }
        return changes
    }

    /// Something may have changed, and it is not known what.
    func tellAll() { listeners.tellAll() }

    /// Ends the streams.
    func close() { listeners.close() }
}

/// The listeners for changes, by topic.
final class ChangeListeners: Sendable {
    private struct State {
        var topics: [String: EventHub<Void>] = [:]
        var isWatched = false
        var isClosed = false
    }

    private let state = Mutex(State())

    /// - Returns: the changes, and whether a watch must begin.
    fileprivate func listen(to topic: String) -> (AsyncStream<Void>, mustWatch: Bool) {
        state.withLock { state in
            state.topics = state.topics.filter(\.value.hasListeners)
            let hub = state.topics[topic] ?? EventHub()
            state.topics[topic] = hub
            if state.isClosed { hub.close() }
            let changes = hub.listen(keepingNewest: 1)
            // A listener that had looked before it listened would miss what came between.
            hub.tell(())
            defer { state.isWatched = !state.isClosed }
            return (changes, !state.isWatched && !state.isClosed)
        }
    }

    /// Whether there is a listener; where there is none, the watch ends, and the next listener begins another.
    func continueWatch() -> Bool {
        state.withLock { state in
            state.isWatched = !state.isClosed && state.topics.values.contains(where: \.hasListeners)
            return state.isWatched
        }
    }

    /// Keeps the thread of the watch waiting.
    func pause(_ duration: Duration) {
        _ = DispatchSemaphore(value: 0).wait(timeout: .now() + .milliseconds(Int(duration.milliseconds)))
    }

    func tell(of topic: String) {
        state.withLock { $0.topics[topic] }?.tell(())
    }

    func tellAll() {
        for hub in state.withLock({ Array($0.topics.values) }) { hub.tell(()) }
    }

    fileprivate func close() {
        let hubs = state.withLock { state in
            state.isClosed = true
            return Array(state.topics.values)
        }
        for hub in hubs { hub.close() }
    }
}
