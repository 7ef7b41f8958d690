// SPDX-License-Identifier: Apache-2.0

/// The buyers of this process in one waiting room, by their numbers, which are in the order in which they came.
struct RoomBuyers: Sendable {
    /// A buyer who waits.
    struct Waiter: Sendable {
        /// How many buyers may have their turn at the same time.
        let size: Int
        let turn: CheckedContinuation<Void, any Error>
        let tellAhead: (@Sendable (Int) -> Void)?
        /// How many wait before this one, as the buyer was told.
        var ahead: Int?
    }

    /// What buyers are told, once it is known how many are before each.
    struct News: Sendable {
        var turns: [CheckedContinuation<Void, any Error>] = []
        var notices: [(tellAhead: @Sendable (Int) -> Void, ahead: Int)] = []
    }

    private var waiters: [Int64: Waiter] = [:]
    /// Buyers who have their turn.
    private var inside: Set<Int64> = []

    var numbers: [Int64] { inside.union(waiters.keys).sorted() }

    mutating func add(_ waiter: Waiter, as buyer: Int64) {
        waiters[buyer] = waiter
    }

    /// Takes a buyer out who has had the turn.
    mutating func remove(_ buyer: Int64) {
        inside.remove(buyer)
    }

    /// Takes a buyer out who still waits; nil for all others.
    mutating func giveUp(_ buyer: Int64) -> CheckedContinuation<Void, any Error>? {
        waiters.removeValue(forKey: buyer)?.turn
    }

    /// Takes out all who still wait.
    mutating func giveUpAll() -> [CheckedContinuation<Void, any Error>] {
        defer { waiters = [:] }
        return waiters.values.map(\.turn)
    }

    /// Gives their turn to buyers who have few enough before them.
    ///
    /// - Parameter buyersBefore: how many are before each buyer, also of buyers who have their turn.
    mutating func admit(_ buyersBefore: [Int64: Int]) -> News {
        var news = News()
        for buyer in waiters.keys.sorted() {
            guard var waiter = waiters[buyer], let before = buyersBefore[buyer] else { continue }
            if before < waiter.size {
                waiters[buyer] = nil
                inside.insert(buyer)
                news.turns.append(waiter.turn)
            } else if waiter.ahead != before - waiter.size {
                waiter.ahead = before - waiter.size
                waiters[buyer] = waiter
                if let tellAhead = waiter.tellAhead { news.notices.append((tellAhead, before - waiter.size)) }
            }
        }
        return news
    }
}
