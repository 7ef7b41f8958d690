// SPDX-License-Identifier: Apache-2.0

import DequeModule

/// Lets the reentrant bodies that were called within one body run one at a time.
///
/// A body keeps its turn until the reentrant bodies that were called within it have ended too.
struct BodyTurns {
    /// Yields true when the turn has come.
    typealias Signal = (stream: AsyncStream<Bool>, continuation: AsyncStream<Bool>.Continuation)

    /// By the enclosing body; the first of each queue has the turn.
    private var queues: [Int: Deque<(body: Int, signal: Signal?)>] = [:]
    private var parents: [Int: Int] = [:]
    /// The bodies that have returned while their queue was not empty.
    private var returned: Set<Int> = []

    /// - Returns: nil if the body has the turn immediately.
    mutating func enqueue(_ body: Int, within parent: Int) -> Signal? {
        let signal: Signal? = queues[parent] == nil ? nil : AsyncStream.makeStream()
        queues[parent, default: []].append((body, signal))
        parents[body] = parent
        return signal
    }

    /// Removes a body that has returned or stopped waiting, and returns the signal of the body that has the turn now.
    mutating func end(_ body: Int) -> Signal? {
        guard let parent = parents[body] else { return nil }
        guard queues[body] == nil else {
            returned.insert(body)
            return nil
        }
        parents[body] = nil
        let index: Int = queues[parent]?.firstIndex { $0.body == body } ?? 0
        queues[parent]?.remove(at: index)
        if let next = queues[parent]?.first { return index == 0 ? next.signal : nil }
        queues[parent] = nil
        return returned.remove(parent).flatMap { end($0) }
    }
}
