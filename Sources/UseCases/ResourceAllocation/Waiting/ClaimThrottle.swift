// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Redlock
import Synchronization

/// Limits how many identical claims of this process ask for units at a time; the others wait here, in order.
///
/// Every transaction reads the whole stored queue, so a burst would cost the square of its size. A claim loses no turn
/// here, because identical claims are served in order, and it enters the stored queue with its time of arrival.
final class ClaimThrottle: Sendable {
    /// A claim's place, which it has until its body begins or it fails.
    struct Place: Sendable {
        fileprivate let line: Line
        fileprivate let number: Int
        /// A stream that finishes when the claim's turn has come; nil if the claim need not wait.
        let turn: AsyncStream<Never>?
    }

    /// The properties that make claims identical.
    fileprivate struct Line: Hashable {
        let request: UnitRequest
        let priority: Int
    }

    private struct Queue {
        var admitted: Set<Int> = []
        /// The numbers of the waiters in order of arrival, including some that have left.
        var order: Deque<Int> = []
        var waiters: [Int: AsyncStream<Never>.Continuation] = [:]

        /// Removes a claim, and returns the waiter that is admitted in its place.
        mutating func remove(_ number: Int) -> AsyncStream<Never>.Continuation? {
            waiters[number] = nil
            guard admitted.remove(number) != nil else { return nil }
            while let next = order.popFirst() {
                guard let waiter = waiters.removeValue(forKey: next) else { continue }
                admitted.insert(next)
                return waiter
            }
            return nil
        }
    }

    static let limit: Int = 64

    private let queues: Mutex<[Line: Queue]> = Mutex([:])
    private let lastNumber: Atomic<Int> = Atomic(0)

    func enter(_ claim: ClaimRecord) -> Place {
        let line: Line = Line(request: claim.request, priority: claim.priority)
        let number: Int = lastNumber.add(1, ordering: .relaxed).newValue
        return queues.withLock { queues in
            guard queues[line]?.admitted.count == Self.limit else {
                queues[line, default: Queue()].admitted.insert(number)
                return Place(line: line, number: number, turn: nil)
            }
            let (turn, waiter): (AsyncStream<Never>, AsyncStream<Never>.Continuation) = AsyncStream.makeStream()
            queues[line]?.order.append(number)
            queues[line]?.waiters[number] = waiter
            return Place(line: line, number: number, turn: turn)
        }
    }

    /// Gives up a place; repeated calls do nothing.
    func leave(_ place: Place) {
        queues.withLock { queues in
            defer { if queues[place.line]?.admitted.isEmpty == true { queues[place.line] = nil } }
            return queues[place.line]?.remove(place.number)
        }?.finish()
    }
}
