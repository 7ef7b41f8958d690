// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// An asynchronous sequence of the events that occur after iteration begins.
///
/// Each iterator buffers the newest 1,024 events, so a slow consumer misses the oldest. Iteration ends when its task is
/// cancelled, or when the source is shut down or deallocated.
public struct EventSequence<Event: Sendable>: AsyncSequence, Sendable {
    /// The element type.
    public typealias Element = Event
    /// Never fails.
    public typealias Failure = Never

    private let hub: EventHub<Event>

    /// The events that the hub is told.
    package init(_ hub: EventHub<Event>) {
        self.hub = hub
    }

    /// Subscribes immediately, and returns a stream that another task can consume.
    ///
    /// A `for await` loop in a new task subscribes only when that task starts, and misses the events before.
    public func subscribe() -> AsyncStream<Event> {
        hub.listen()
    }

    /// Creates an iterator that is subscribed from this moment.
    public func makeAsyncIterator() -> AsyncStream<Event>.Iterator {
        hub.listen().makeAsyncIterator()
    }
}

/// Hands events to all that listen.
@usableFromInline
package final class EventHub<Event: Sendable>: Sendable {
    private struct State {
        /// In the order in which they came: in that order they are told.
        var listeners: [(number: Int, continuation: AsyncStream<Event>.Continuation)] = []
        var lastListener = 0
        var isClosed = false
    }

    private let state = Mutex(State())
    private let listenerCount = Atomic<Int>(0)

    package init() {}

    @usableFromInline package var hasListeners: Bool { listenerCount.load(ordering: .relaxed) > 0 }

    /// The events from now on.
    ///
    /// - Parameter count: how many are kept for a listener that is slower than they come.
    package func listen(keepingNewest count: Int = 1_024) -> AsyncStream<Event> {
        let (stream, continuation) = AsyncStream.makeStream(of: Event.self, bufferingPolicy: .bufferingNewest(count))
        let listener: Int? = state.withLock { state in
            guard !state.isClosed else { return nil }
            state.lastListener += 1
            state.listeners.append((state.lastListener, continuation))
            listenerCount.store(state.listeners.count, ordering: .relaxed)
            return state.lastListener
        }
        guard let listener else {
            continuation.finish()
            return stream
        }
        continuation.onTermination = { [weak self] _ in self?.forget(listener) }
        return stream
    }

    private func forget(_ listener: Int) {
        state.withLock { state in
            state.listeners.removeAll { $0.number == listener }
            listenerCount.store(state.listeners.count, ordering: .relaxed)
        }
    }

    /// The event is made only if there is a listener.
    @inlinable
    package func tell(_ event: @autoclosure () -> Event) {
        if hasListeners { deliver(event()) }
    }

    /// Apart from `tell`, because a generic function looks up the metadata of all its types on entry.
    @usableFromInline @inline(never)
    package func deliver(_ event: Event) {
        for listener in state.withLock({ $0.listeners }) { listener.continuation.yield(event) }
    }

    /// Ends the iterations; those that begin later end at once.
    package func close() {
        let listeners = state.withLock { state in
            state.isClosed = true
            return state.listeners
        }
        for listener in listeners { listener.continuation.finish() }
    }

    deinit { close() }
}
