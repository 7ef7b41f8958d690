// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The policy for a correction that leaves fewer units than were promised to buyers.
@nonexhaustive public enum HeldUnitsRule: String, Hashable, Sendable {
    /// Throws `insufficient` and changes nothing.
    case refuse
    /// Ends the newest holds as ``Hold/State/broken`` until the stock covers the rest.
    case endNewestHolds
}

extension StockState {
    /// Adds a delivery to the stock and fills backorders.
    ///
    /// - Returns: The holds whose backorders were completely filled.
    mutating func receive(
        _ lines: [StockLine],
        at location: String,
        _ key: IdempotencyKey,
        note: String?
    ) throws(StockError) -> [Hold] {
        let request = "receive \(location)\n\(lines.text)"
        try applyOnce(key, request) { state throws(StockError) in
            for line in lines { state.add(StockQuantity(line.sku, at: location, line.quantity), key, note: note) }
        }
        return fillBackorders(of: Set(lines.map(\.skuName)))
    }

    /// Adds delivered units to a level, which is created if necessary.
    mutating func add(_ delivery: StockQuantity, _ key: IdempotencyKey, note: String?) {
        var level: StockLevel = levels[delivery.place] ?? newLevel(at: delivery.place)
        level.incoming = max(0, level.incoming - delivery.quantity)
        levels[delivery.place] = level
        move(delivery.quantity, at: delivery.place, .received, key: key.name, note: note)
    }

    /// Deletes the levels of a SKU, at one location or all, and returns their number.
    mutating func remove(_ sku: Name, at location: Name?) throws(StockError) -> Int {
        let chosen: [StockLevel] = levels(of: [sku]).filter {
            $0.place.locationName == location ?? $0.place.locationName
        }
        if let level = chosen.first(where: { $0.onHand != 0 || $0.held != 0 || $0.backordered != 0 || $0.incoming != 0 }
        ) {
            throw StockError(
                .stillStocked,
                "\(sku) cannot be removed: \(level.location) has \(level.onHand) on hand, \(level.held) held, \(level.backordered) backordered and \(level.incoming) incoming"
            )
        }
        for level in chosen { levels[level.place] = nil }
        return chosen.count
    }

    /// Moves available units to another location.
    mutating func transfer(
        _ lines: [StockLine],
        from source: String,
        to target: String,
        _ key: IdempotencyKey
    ) throws(StockError) {
        let request = "transfer \(source)\n\(target)\n\(lines.text)"
        try applyOnce(key, request) { state throws(StockError) in
            var shortfalls: [Shortfall] = []
            for line in lines {
                let from = StockPlace(sku: line.sku, location: source)
                let to = StockPlace(sku: line.sku, location: target)
                let available = try state.level(at: from).available
                guard available >= line.quantity else {
                    shortfalls.append(Shortfall(sku: line.sku, requested: line.quantity, available: available))
                    continue
                }
                if state.levels[to] == nil { state.levels[to] = state.newLevel(at: to) }
                state.move(-line.quantity, at: from, .transferred, key: key.name)
                state.move(line.quantity, at: to, .transferred, key: key.name)
            }
            guard shortfalls.isEmpty else { throw .insufficient(shortfalls) }
            _ = state.fillBackorders(of: Set(lines.map(\.skuName)))
        }
    }

    /// Returns an empty level for a SKU that has none at the location.
    func newLevel(at place: StockPlace) -> StockLevel {
        var level = StockLevel(sku: place.sku, location: place.location)
        // The version must exceed those of a deleted level, whose movements remain in the history.
        level.version = now.milliseconds
        return level
    }

    /// Sets the sales limits and incoming quantity of a level; `nil` leaves a value unchanged.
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
            guard try units.validatedQuantity() >= 0 else {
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
            if let level = levels[place], let conflict = entry.exportedVersion?.conflict(with: level) {
                throw StockError(.countOutdated, conflict)
            }
            let level: StockLevel = levels[place] ?? newLevel(at: place)
            levels[place] = level
            _ = try correct(place, by: entry.quantity - level.onHand, .counted, cause, nil, .refuse)
        }
        _ = fillBackorders(of: Set(quantities.map(\.place.skuName)))
    }

    /// Corrects a level by units that were found, lost or damaged.
    ///
    /// - Returns: The holds that the correction ended.
    mutating func adjust(
        _ place: StockPlace,
        by quantity: Int,
        _ key: IdempotencyKey,
        note: String?,
        _ rule: HeldUnitsRule
    ) throws(StockError) -> [Hold] {
        var ended: [Hold] = []
        try applyOnce(key, "adjust \(place.location) \(quantity) \(place.sku)") { state throws(StockError) in
            ended = try state.correct(place, by: quantity, .adjusted, key.name, note, rule)
            if quantity > 0 { _ = state.fillBackorders(of: [place.skuName]) }
        }
        return ended
    }

    /// Sets the units on hand to the result of a physical count.
    ///
    /// - Parameters:
    ///   - former: The level at the start of the count.
    ///   - token: The fencing token of the count.
    /// - Returns: The holds that the count ended.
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
        // This is a retry of a count that was applied, but whose response was lost.
        if token == level.countToken, level.onHand == quantity { return [] }
        // Another program's SQL may have changed the units without incrementing the version.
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

    /// Assigns unpromised units to backordered holds, oldest first.
    ///
    /// - Parameter skus: The SKUs to fill. All of their backordered holds must be loaded.
    /// - Returns: The holds whose backorders were completely filled.
    mutating func fillBackorders(of skus: Set<Name>) -> [Hold] {
        let waiting = holds.values.filter { $0.backordered > 0 && [.active, .committed].contains($0.state) }
        var free = [StockPlace: Int]()
        var complete = [Hold]()
        for var hold in waiting.sorted(by: { ($0.createdTime, $0.key) < ($1.createdTime, $1.key) }) {
            for index in hold.lines.indices
            where hold.lines[index].backordered > 0 && skus.contains(hold.lines[index].skuName) {
                let place = hold.lines[index].place
                let available = free[place] ?? unpromisedUnits(at: place)
                let quantity = min(hold.lines[index].backordered, available)
                free[place] = available - quantity
                hold.lines[index].backordered -= quantity
                // The units of an active hold stay on hand until it is committed.
                guard hold.state == .committed, let backordered = levels[place]?.backordered else { continue }
                levels[place]?.backordered = max(0, backordered - quantity)
                move(-quantity, at: place, .sold, key: hold.key)
            }
            if hold.backordered == 0 {
                // The retention period starts now, as if the order had just been sold without a backorder.
                if hold.state == .committed { hold.endTime = now }
                complete.append(hold)
            }
            holds[Name(hold.key)] = hold
        }
        return complete
    }

    /// Returns the number of units on hand that are neither promised to a buyer nor safety stock.
    private func unpromisedUnits(at place: StockPlace) -> Int {
        guard let level = levels[place] else { return 0 }
        let heldBackorders = units(.active, at: place, \.backordered)
        return max(0, level.onHand - level.safetyStock - (level.held - heldBackorders))
    }
}
