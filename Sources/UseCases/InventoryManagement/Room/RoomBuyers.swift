// SPDX-License-Identifier: Apache-2.0

/// This process's buyers in one waiting room, identified by numbers that increase in order of arrival.
struct RoomBuyers: Sendable {
    /// A buyer that is waiting for a turn.
    struct Waiter: Sendable {
        /// The maximum number of concurrent turns in the room.
        let roomSize: Int
        let continuation: CheckedContinuation<Void, any Error>
        let onPositionChange: (@Sendable (Int) -> Void)?
        /// The last reported number of waiting buyers ahead of this one.
        var reportedPosition: Int?
    }

    /// The turns to start and the queue positions to report after the queue was read.
    struct QueueUpdates: Sendable {
        var turns: [CheckedContinuation<Void, any Error>] = []
        var positionUpdates: [(notify: @Sendable (Int) -> Void, ahead: Int)] = []
    }

    /// The buyers that the stored queue must gain and lose.
    struct Changes: Sendable {
        var arrived: Set<Int64> = []
        var departed: Set<Int64> = []

        var isEmpty: Bool { arrived.isEmpty && departed.isEmpty }
    }

    private var waiters: [Int64: Waiter] = [:]
    /// The buyers whose turn is in progress.
    private var admitted: Set<Int64> = []
    private var changes: Changes = Changes()
    private var largestRoomSize: Int = 0
    /// The number of waiters that want to know their position.
    private var observerCount: Int = 0

    var isEmpty: Bool { waiters.isEmpty && admitted.isEmpty }

    /// The number of places at the front of the queue that concern these buyers.
    var relevantPlaceCount: Int { observerCount > 0 ? .max : largestRoomSize }

    /// Returns the changes since the last call, or all buyers as arrivals if the stored queue is not known.
    mutating func takeChanges(isComplete: Bool) -> Changes {
        defer { changes = Changes() }
        return isComplete ? Changes(arrived: admitted.union(waiters.keys)) : changes
    }

    mutating func add(_ waiter: Waiter, as buyer: Int64) {
        waiters[buyer] = waiter
        changes.arrived.insert(buyer)
        largestRoomSize = max(largestRoomSize, waiter.roomSize)
        if waiter.onPositionChange != nil { observerCount += 1 }
    }

    /// Removes a buyer whose turn has ended.
    mutating func remove(_ buyer: Int64) {
        admitted.remove(buyer)
        recordDeparture(of: buyer)
    }

    /// Removes a waiting buyer and returns its continuation, or `nil` if the buyer is not waiting.
    mutating func removeWaiter(_ buyer: Int64) -> CheckedContinuation<Void, any Error>? {
        guard let waiter = endWait(of: buyer) else { return nil }
        recordDeparture(of: buyer)
        return waiter.continuation
    }

    /// Removes all waiting buyers and returns their continuations.
    mutating func removeAllWaiters() -> [CheckedContinuation<Void, any Error>] {
        waiters.keys.sorted().compactMap { removeWaiter($0) }
    }

    private mutating func endWait(of buyer: Int64) -> Waiter? {
        let waiter: Waiter? = waiters.removeValue(forKey: buyer)
        if waiter?.onPositionChange != nil { observerCount -= 1 }
        return waiter
    }

    private mutating func recordDeparture(of buyer: Int64) {
        if changes.arrived.remove(buyer) == nil { changes.departed.insert(buyer) }
    }

    /// Admits the buyers whose queue position is within the room's size, and updates the positions of the others.
    ///
    /// - Parameter buyersBefore: The number of buyers ahead of each buyer, including admitted ones.
    mutating func admit(_ buyersBefore: [Int64: Int]) -> QueueUpdates {
        var updates = QueueUpdates()
        for (buyer, before) in buyersBefore.sorted(by: <) {
            guard var waiter = waiters[buyer] else { continue }
            if before < waiter.roomSize {
                _ = endWait(of: buyer)
                admitted.insert(buyer)
                updates.turns.append(waiter.continuation)
            } else if waiter.reportedPosition != before - waiter.roomSize {
                waiter.reportedPosition = before - waiter.roomSize
                waiters[buyer] = waiter
                if let notify = waiter.onPositionChange {
                    updates.positionUpdates.append((notify, before - waiter.roomSize))
                }
            }
        }
        return updates
    }
}
