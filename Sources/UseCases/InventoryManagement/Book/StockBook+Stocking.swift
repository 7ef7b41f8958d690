// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The policy for a correction that leaves fewer units than were promised to buyers.
@nonexhaustive public enum HeldUnitsRule: String, Hashable, Sendable {
    /// Throws `insufficient` and changes nothing.
    case refuse
    /// Ends the newest holds as ``Hold/State/broken`` until the stock covers the rest.
    case endNewestHolds
}

extension StockBook {
    /// Adds a delivery, and gives it to the buyers who wait for it.
    ///
    /// - Returns: the orders and holds that are complete now.
    mutating func receive(
        _ lines: [StockLine],
        at location: String,
        _ key: IdempotencyKey,
        note: String?
    ) throws(StockError) -> [Hold] {
        let request = "receive \(location)\n\(lines.text)"
        try once(key, request) { book throws(StockError) in
            for line in lines {
                let place = StockPlace(sku: line.sku, location: location)
                var level = book.levels[place] ?? book.newLevel(at: place)
                level.incoming = max(0, level.incoming - line.quantity)
                book.levels[place] = level
                book.move(line.quantity, at: place, .received, key: key.name, note: note)
            }
        }
        return fillBackorders(of: Set(lines.map(\.article)))
    }

    /// Moves units that were promised to no buyer.
    mutating func transfer(
        _ lines: [StockLine],
        from source: String,
        to target: String,
        _ key: IdempotencyKey
    ) throws(StockError) {
        let request = "transfer \(source)\n\(target)\n\(lines.text)"
        try once(key, request) { book throws(StockError) in
            var shortfalls: [Shortfall] = []
            for line in lines {
                let (from, to) = (
                    StockPlace(sku: line.sku, location: source), StockPlace(sku: line.sku, location: target)
                )
                let available = try book.level(at: from).available
                guard available >= line.quantity else {
                    shortfalls.append(Shortfall(sku: line.sku, requested: line.quantity, available: available))
                    continue
                }
                if book.levels[to] == nil { book.levels[to] = book.newLevel(at: to) }
                book.move(-line.quantity, at: from, .transferred, key: key.name)
                book.move(line.quantity, at: to, .transferred, key: key.name)
            }
            guard shortfalls.isEmpty else { throw .insufficient(shortfalls) }
            _ = book.fillBackorders(of: Set(lines.map(\.article)))
        }
    }

    /// The level of an article that was not at a location before, or no more.
    private func newLevel(at place: StockPlace) -> StockLevel {
        var level = StockLevel(sku: place.sku, location: place.location)
        // Above those of a level that was deleted, whose history is still there.
        level.version = now.milliseconds
        return level
    }

    /// Sets how much of an article may be promised.
    mutating func define(
        _ place: StockPlace,
        backorderLimit: Int?,
        safetyStock: Int?,
        incoming: Int?
    ) throws(StockError) {
        var level = levels[place] ?? newLevel(at: place)
        if let backorderLimit { level.backorderLimit = backorderLimit }
        if let safetyStock { level.safetyStock = safetyStock }
        if let incoming { level.incoming = incoming }
        for units in [level.backorderLimit, level.safetyStock, level.incoming] {
            guard try units.validUnits() >= 0 else {
                throw StockError(
                    .invalidArgument,
                    "\(units) is not a valid backorder limit, safety stock or incoming quantity"
                )
            }
        }
        guard level.balance >= -level.backorderLimit else {
            throw StockError(
                .invalidArgument,
                "\(-level.balance) units of \(place.sku) are backordered at \(place.location): the limit cannot "
                    + "be \(level.backorderLimit)"
            )
        }
        levels[place] = level
    }

    // MARK: Corrections

    /// Sets the units on hand, creates missing levels, and fills backorders.
    mutating func setQuantities(_ quantities: [StockQuantity], cause: String) throws(StockError) {
        levels.reserveCapacity(levels.count + quantities.count)
        for entry in quantities {
            let place: StockPlace = entry.place
            if let level = levels[place], let conflict = entry.origin?.conflict(with: level) {
                throw StockError(.countOutdated, conflict)
            }
            let level: StockLevel = levels[place] ?? newLevel(at: place)
            levels[place] = level
            _ = try correct(place, by: entry.quantity - level.onHand, .counted, cause, nil, .refuse)
        }
        _ = fillBackorders(of: Set(quantities.map(\.place.article)))
    }

    /// Corrects a level by units that were found, lost or damaged.
    ///
    /// - Returns: the holds that were ended by that.
    mutating func adjust(
        _ place: StockPlace,
        by quantity: Int,
        _ key: IdempotencyKey,
        note: String?,
        _ rule: HeldUnitsRule
    ) throws(StockError) -> [Hold] {
        var ended: [Hold] = []
        try once(key, "adjust \(place.location) \(quantity) \(place.sku)") { book throws(StockError) in
            ended = try book.correct(place, by: quantity, .adjusted, key.name, note, rule)
            if quantity > 0 { _ = book.fillBackorders(of: [place.article]) }
        }
        return ended
    }

    /// Sets the number of units to what was counted.
    ///
    /// - Parameters:
    ///   - former: the level as it was when the count began.
    ///   - token: the fencing token of the count.
    /// - Returns: the holds that were ended by that.
    mutating func setCount(
        _ quantity: Int,
        since former: StockLevel,
        under token: Int64,
        _ rule: HeldUnitsRule
    ) throws(StockError) -> [Hold] {
        var level = try level(at: former.place)
        guard token >= level.countToken else {
            throw StockError(
                .countOutdated,
                "\(former.sku) was counted again at \(former.location) since this count began"
            )
        }
        // An attempt whose answer was lost.
        if token == level.countToken, level.onHand == quantity { return [] }
        // The SQL of another program may have left the version as it was.
        guard level.version == former.version && level.onHand == former.onHand
        else {
            throw StockError(
                .countOutdated,
                "\(former.sku) had \(former.onHand) units at \(former.location) when the count began, and has \(level.onHand) now: "
                    + "count it again"
            )
        }
        level.countToken = token
        levels[former.place] = level
        return try correct(former.place, by: quantity - level.onHand, .counted, "count \(token)", nil, rule)
    }

    private mutating func correct(
        _ place: StockPlace,
        by quantity: Int,
        _ kind: StockMovement.Kind,
        _ key: String,
        _ note: String?,
        _ rule: HeldUnitsRule
    ) throws(StockError) -> [Hold] {
        let level = try level(at: place)
        guard level.onHand + quantity >= 0 else {
            throw .insufficient([Shortfall(sku: place.sku, requested: -quantity, available: level.onHand)])
        }
        var missing = -(level.balance + quantity + level.backorderLimit)
        var ended: [Hold] = []
        if missing > 0, rule == .endNewestHolds {
            let affected = holds.values.filter { $0.state == .active && $0.lines.contains { $0.place == place } }
            for hold in affected.sorted(by: { ($0.createdTime, $0.key) > ($1.createdTime, $1.key) }) where missing > 0 {
                ended.append(end(hold, as: .broken))
                missing -= hold.lines.reduce(0) { $0 + ($1.place == place ? $1.quantity : 0) }
            }
        }
        guard missing <= 0 else {
            let free = level.balance + level.backorderLimit
            throw .insufficient([Shortfall(sku: place.sku, requested: -quantity, available: free)])
        }
        move(quantity, at: place, kind, key: key, note: note)
        return ended
    }

    // MARK: Backorders

    /// Gives units that are there to the buyers who wait for them, the first one first.
    ///
    /// - Parameter skus: articles of which the book has all who wait; others of their articles have to wait on.
    /// - Returns: the orders and holds that are complete now.
    mutating func fillBackorders(of skus: Set<Name>) -> [Hold] {
        let waiting = holds.values.filter { $0.backordered > 0 && [.active, .committed].contains($0.state) }
        var (free, complete) = ([StockPlace: Int](), [Hold]())
        for var hold in waiting.sorted(by: { ($0.createdTime, $0.key) < ($1.createdTime, $1.key) }) {
            for index in hold.lines.indices
            where hold.lines[index].backordered > 0 && skus.contains(hold.lines[index].article) {
                let place = hold.lines[index].place
                let available = free[place] ?? unpromised(at: place)
                let quantity = min(hold.lines[index].backordered, available)
                free[place] = available - quantity
                hold.lines[index].backordered -= quantity
                // Units of a hold stay there until it is sold.
                guard hold.state == .committed, let backordered = levels[place]?.backordered else { continue }
                levels[place]?.backordered = max(0, backordered - quantity)
                move(-quantity, at: place, .sold, key: hold.key)
            }
            if hold.backordered == 0 {
                // It is remembered from now on, as an order that was complete at once.
                if hold.state == .committed { hold.endTime = now }
                complete.append(hold)
            }
            holds[Name(hold.key)] = hold
        }
        return complete
    }

    /// Units that are there and were promised to no buyer.
    private func unpromised(at place: StockPlace) -> Int {
        guard let level = levels[place] else { return 0 }
        let stillToCome = units(.active, at: place, \.backordered)
        return max(0, level.onHand - level.safetyStock - (level.held - stillToCome))
    }
}
