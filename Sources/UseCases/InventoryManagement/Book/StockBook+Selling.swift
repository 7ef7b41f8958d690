// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The reason for a return, which determines whether the units are restocked.
@nonexhaustive public enum ReturnReason: String, Hashable, Sendable {
    /// The buyer returned the units, and they are restocked.
    case sentBack
    /// The buyer returned the units damaged, and they are not restocked.
    case sentBackDamaged
    /// The units were never shipped: backorders are dropped first, and the rest is restocked.
    case cancelled
}

extension StockBook {
    /// Sells a hold, or some of its units; the rest can be had by others.
    ///
    /// If the units have gone to others, and there are too few, the hold is over for good: the buyer gets the money back, and a repeated
    /// request must not sell units that have come since.
    ///
    /// - Parameters:
    ///   - lines: what is sold; nil for all.
    ///   - takesAgain: whether units are taken again where the hold has expired: the buyer may have paid meanwhile.
    mutating func commit(_ key: String, _ lines: [StockLine]?, takesAgain: Bool) throws(StockError)
        -> Result<Hold, StockError>
    {
        var hold = try self.hold(key)
        switch hold.state {
        case .active: free(hold.lines)
        case .committed:
            guard lines == nil || lines == hold.lines.totals else { throw .holdEnded(hold) }
            return .success(hold)
        case .expired where takesAgain: break
        default: throw .holdEnded(hold)
        }
        if let lines { hold.lines = try hold.removeUnits(lines) }
        if hold.state == .expired {
            do throws(StockError) {
                hold.lines = try findAgain(hold.lines, boundTo: hold.binding)
            } catch {
                _ = try release(key)
                let message = "\(error.message); the hold \(key) is released now: refund the payment"
                return .failure(StockError(error.code, message, shortfalls: error.shortfalls))
            }
        }
        for index in hold.lines.indices { sell(&hold.lines[index], of: key) }
        (hold.state, hold.endTime) = (.committed, now)
        holds[Name(key)] = hold
        return .success(hold)
    }

    /// Takes units out of the stock that a buyer has paid for; those that are not there are owed.
    private mutating func sell(_ line: inout Hold.Line, of key: String) {
        // Of what is there, other buyers may have been promised some.
        let there = min(line.quantity - line.backordered, max(0, levels[line.place]?.onHand ?? 0))
        line.backordered = line.quantity - there
        levels[line.place]?.backordered += line.backordered
        move(-there, at: line.place, .sold, key: key)
    }

    /// Finds units for a buyer whose own went to others: in the same locations, or else in any.
    private mutating func findAgain(_ former: [Hold.Line], boundTo binding: [String]) throws(StockError) -> [Hold.Line]
    {
        let preferred = former.map(\.location)
        let anywhere = LocationChoice.custom { _, levels in
            preferred + Set(levels.map { Name($0.location) }).sorted().map(\.text)
        }
        let isBackordered = former.contains { $0.backordered > 0 }
        let found = try holdUnits(
            former.totals,
            by: binding.isEmpty ? anywhere : .only(binding),
            isBackordered ? .backorder : .refuse
        ).lines
        // They are sold at once.
        free(found)
        return found
    }

    // MARK: Returns

    mutating func takeBack(
        _ lines: [StockLine],
        of holdKey: String,
        _ key: IdempotencyKey,
        _ reason: ReturnReason
    ) throws(StockError) {
        let request = "\(reason.rawValue) \(holdKey)\n\(lines.text)"
        try once(key, request) { book throws(StockError) in
            var hold = try book.hold(holdKey)
            guard hold.state == .committed else {
                throw StockError(.holdEnded, "the hold \(holdKey) was not sold, so nothing can be returned")
            }
            let indices: [Name: [Int]] = hold.lineIndices
            for wanted in lines {
                var missing = wanted.quantity
                for index in indices[wanted.article] ?? [] where reason == .cancelled {
                    missing -= book.cancelBackorder(missing, of: &hold.lines[index])
                }
                for index in indices[wanted.article] ?? [] {
                    missing -= book.takeBack(missing, of: &hold.lines[index], key.name, reason)
                }
                guard missing == 0 else {
                    throw StockError(
                        .invalidArgument,
                        "\(wanted.quantity) units of \(wanted.sku) cannot be returned: the buyer of \(holdKey) has \(wanted.quantity - missing)"
                    )
                }
            }
            book.holds[Name(holdKey)] = hold
        }
    }

    /// - Returns: how many units came back.
    private mutating func takeBack(_ most: Int, of line: inout Hold.Line, _ key: String, _ reason: ReturnReason) -> Int
    {
        let sent: Int = min(most, line.quantity - line.returned - line.backordered)
        line.returned += sent
        if reason != .sentBackDamaged { move(sent, at: line.place, .returned, key: key) }
        return sent
    }

    /// Returns how many units are no longer owed.
    private mutating func cancelBackorder(_ most: Int, of line: inout Hold.Line) -> Int {
        let owed: Int = min(most, line.backordered)
        line.backordered -= owed
        line.returned += owed
        if let backordered = levels[line.place]?.backordered {
            levels[line.place]?.backordered = max(0, backordered - owed)
        }
        return owed
    }
}

extension [StockLine] {
    /// One line for each article.
    var totals: [StockLine] {
        Dictionary(map { ($0.article, $0.quantity) }, uniquingKeysWith: +).sorted { $0.key < $1.key }
            .map { StockLine($0.key.text, $0.value) }
    }
}

extension [Hold.Line] {
    /// The units of each article, from all locations.
    var totals: [StockLine] { map { StockLine($0.sku, $0.quantity) }.totals }
}
