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

extension StockState {
    /// Sells all or some of a hold's units, and frees the rest.
    ///
    /// If the hold has expired and too few units remain, it is released permanently: the buyer is refunded, so a retry
    /// must not sell units that arrive later.
    ///
    /// - Parameters:
    ///   - lines: The units to sell, or `nil` for all.
    ///   - takesAgain: Whether an expired hold takes other units, because the buyer may already have paid.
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
                hold.lines = try findReplacementUnits(hold.lines, boundTo: hold.boundLocations)
            } catch {
                _ = try release(key)
                let message = "\(error.message); the hold \(key) is released now: refund the payment"
                return .failure(StockError(error.code, message, shortfalls: error.shortfalls))
            }
        }
        for index in hold.lines.indices { sell(&hold.lines[index], of: key) }
        hold.state = .committed
        hold.endTime = now
        holds[Name(key)] = hold
        return .success(hold)
    }

    /// Removes the sold units from the stock, and backorders those that are not on hand.
    private mutating func sell(_ line: inout Hold.Line, of key: String) {
        // Backordered units stay backordered, because the units on hand may be promised to other buyers.
        let inStock = min(line.quantity - line.backordered, max(0, levels[line.place]?.onHand ?? 0))
        line.backordered = line.quantity - inStock
        levels[line.place]?.backordered += line.backordered
        move(-inStock, at: line.place, .sold, key: key)
    }

    /// Finds replacement units for an expired hold, in its bound locations or else anywhere, original locations first.
    private mutating func findReplacementUnits(_ expiredLines: [Hold.Line], boundTo binding: [String])
        throws(StockError) -> [Hold
        .Line]
    {
        let preferred = expiredLines.map(\.location)
        let anywhere = LocationChoice.custom { _, levels in
            preferred + Set(levels.map { Name($0.location) }).sorted().map(\.text)
        }
        let isBackordered = expiredLines.contains { $0.backordered > 0 }
        let found = try holdUnits(
            expiredLines.totals,
            by: binding.isEmpty ? anywhere : .only(binding),
            isBackordered ? .backorder : .refuse
        ).lines
        // The caller sells the units immediately, so they must not count as held.
        free(found)
        return found
    }

    // MARK: Returns

    mutating func recordReturn(
        _ lines: [StockLine],
        of holdKey: String,
        _ key: IdempotencyKey,
        _ reason: ReturnReason
    ) throws(StockError) {
        let request = "\(reason.rawValue) \(holdKey)\n\(lines.text)"
        try applyOnce(key, request) { state throws(StockError) in
            var hold = try state.hold(holdKey)
            guard hold.state == .committed else {
                throw StockError(.holdEnded, "the hold \(holdKey) was not sold, so nothing can be returned")
            }
            let indices: [Name: [Int]] = hold.lineIndicesBySKU
            for wanted in lines {
                var missing = wanted.quantity
                for index in indices[wanted.skuName] ?? [] where reason == .cancelled {
                    missing -= state.cancelBackorder(missing, of: &hold.lines[index])
                }
                for index in indices[wanted.skuName] ?? [] {
                    missing -= state.recordReturn(missing, of: &hold.lines[index], key.name, reason)
                }
                guard missing == 0 else {
                    throw StockError(
                        .invalidArgument,
                        "\(wanted.quantity) units of \(wanted.sku) cannot be returned: the buyer of \(holdKey) has \(wanted.quantity - missing)"
                    )
                }
            }
            state.holds[Name(holdKey)] = hold
        }
    }

    /// Records the return of up to `limit` shipped units of a line, and returns their number.
    private mutating func recordReturn(_ limit: Int, of line: inout Hold.Line, _ key: String, _ reason: ReturnReason)
        -> Int
    {
        let sent: Int = min(limit, line.quantity - line.returned - line.backordered)
        line.returned += sent
        guard sent > 0, reason != .sentBackDamaged else { return sent }
        // The SKU may have been removed since the sale.
        if levels[line.place] == nil { levels[line.place] = newLevel(at: line.place) }
        move(sent, at: line.place, .returned, key: key)
        return sent
    }

    /// Cancels up to `limit` backordered units of a line, and returns their number.
    private mutating func cancelBackorder(_ limit: Int, of line: inout Hold.Line) -> Int {
        let owed: Int = min(limit, line.backordered)
        line.backordered -= owed
        line.returned += owed
        if let backordered = levels[line.place]?.backordered {
            levels[line.place]?.backordered = max(0, backordered - owed)
        }
        return owed
    }
}

extension [StockLine] {
    /// One line per SKU, with the quantities added up.
    var totals: [StockLine] {
        Dictionary(map { ($0.skuName, $0.quantity) }, uniquingKeysWith: +).sorted { $0.key < $1.key }
            .map { StockLine($0.key.text, $0.value) }
    }
}

extension [Hold.Line] {
    /// The total units of each SKU across all locations.
    var totals: [StockLine] { map { StockLine($0.sku, $0.quantity) }.totals }
}
