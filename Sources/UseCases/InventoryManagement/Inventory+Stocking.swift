// SPDX-License-Identifier: Apache-2.0

import FencedStorage

// MARK: Stock changes

extension Inventory {
    /// Adds a delivery to the stock, once per key, and fills backorders in FIFO order.
    ///
    /// Imports, transfers, adjustments and expired holds also fill backorders, so poll ``hold(_:)`` as well.
    ///
    /// - Returns: The holds whose backorders are now completely filled.
    @discardableResult
    public func receive(
        _ lines: [StockLine],
        at location: String,
        key: IdempotencyKey,
        note: String? = nil
    ) async throws -> [Hold] {
        try await receiveOnce(lines, at: location, key: key, note: note).holds
    }

    package func receiveOnce(_ lines: [StockLine], at location: String, key: IdempotencyKey, note: String?) async throws
        -> (isRepeat: Bool, holds: [Hold])
    {
        let lines = try lines.validatedTotals()
        let key = try key.validated()
        try Name(location).validate("a location")
        let skus = Set(lines.map(\.skuName))
        let needs = StockNeeds(requests: [Name(key.name)], skus: skus, backordersOf: skus)
        return try await batcher.decide(needs) { state throws(StockError) in
            (state.appliedRequests[Name(key.name)] != nil, try state.receive(lines, at: location, key, note: note))
        }
    }

    /// Moves available units to another location, once per key, and fills backorders.
    ///
    /// - Throws: ``StockError`` with `insufficient` if too few units are available; held units never move.
    public func transfer(
        _ lines: [StockLine],
        from source: String,
        to target: String,
        key: IdempotencyKey
    ) async throws {
        let lines = try lines.validatedTotals()
        let key = try key.validated()
        try Name(target).validate("a location")
        guard Name(source) != Name(target) else {
            throw StockError(.invalidArgument, "the units are at \(source) already")
        }
        let skus: Set<Name> = Set(lines.map(\.skuName))
        let needs = StockNeeds(requests: [Name(key.name)], skus: skus, backordersOf: skus)
        try await batcher.decide(needs) { state throws(StockError) in
            try state.transfer(lines, from: source, to: target, key)
        }
    }

    /// Corrects the stock for units that were found, lost or damaged.
    ///
    /// - Parameters:
    ///   - sku: The SKU to correct.
    ///   - location: The location of the units.
    ///   - quantity: The change in units on hand; negative for a loss.
    ///   - key: The idempotency key of the correction.
    ///   - note: Text to store with the movement.
    ///   - whenHeld: The policy if too few units remain for the active holds.
    /// - Returns: The holds that were ended, whose buyers need notifying; empty on a repeat.
    /// - Throws: ``StockError`` with `insufficient` if the stock would be negative or the backorder limit exceeded.
    @discardableResult
    public func adjust(
        _ sku: String,
        at location: String,
        by quantity: Int,
        key: IdempotencyKey,
        note: String? = nil,
        whenHeld: HeldUnitsRule = .refuse
    ) async throws -> [Hold] {
        try await adjustOnce(sku, at: location, by: quantity, key: key, note: note, whenHeld: whenHeld).holds
    }

    package func adjustOnce(
        _ sku: String,
        at location: String,
        by quantity: Int,
        key: IdempotencyKey,
        note: String?,
        whenHeld: HeldUnitsRule
    ) async throws -> (isRepeat: Bool, holds: [Hold]) {
        let place = StockPlace(sku: sku, location: location)
        let key = try key.validated()
        _ = try quantity.validatedQuantity()
        let holds: Set<Name> = whenHeld == .endNewestHolds ? [place.skuName] : []
        let needs = StockNeeds(
            requests: [Name(key.name)],
            skus: [place.skuName],
            activeHoldsOf: holds,
            backordersOf: quantity > 0 ? [place.skuName] : []
        )
        return try await batcher.decide(needs) { state throws(StockError) in
            (
                state.appliedRequests[Name(key.name)] != nil,
                try state.adjust(place, by: quantity, key, note: note, whenHeld)
            )
        }
    }

    /// Sets the sales limits and incoming quantity of a level; `nil` leaves a value unchanged.
    ///
    /// - Parameters:
    ///   - sku: The SKU, which is created if necessary.
    ///   - location: The location of the level.
    ///   - backorderLimit: The units that may be reserved beyond the stock; 0 (initially) to 10^12.
    ///   - safetyStock: The units withheld from sale; 0 (initially) to 10^12.
    ///   - incoming: The units expected, for information only; 0 (initially) to 10^12. Each delivery lowers it.
    /// - Throws: ``StockError`` with `invalidArgument` if more units are already backordered than the new limit allows.
    public func define(
        _ sku: String,
        at location: String,
        backorderLimit: Int? = nil,
        safetyStock: Int? = nil,
        incoming: Int? = nil
    ) async throws {
        let place = StockPlace(sku: sku, location: location)
        try place.validate()
        try await batcher.decide(StockNeeds(skus: [place.skuName])) { state throws(StockError) in
            try state.define(place, backorderLimit: backorderLimit, safetyStock: safetyStock, incoming: incoming)
        }
    }

    /// Deletes a SKU that has no units; its history stays, and a return creates it again.
    ///
    /// - Parameters:
    ///   - sku: The SKU.
    ///   - location: The location of the level to delete, or `nil` for all.
    /// - Returns: The number of deleted levels.
    /// - Throws: ``StockError`` with `stillStocked` if units are on hand, held, backordered or incoming.
    @discardableResult
    public func remove(_ sku: String, at location: String? = nil) async throws -> Int {
        try await batcher.decide(StockNeeds(skus: [Name(sku)])) { state throws(StockError) in
            try state.remove(Name(sku), at: location.map { Name($0) })
        }
    }
}

// MARK: - Queries

extension Inventory {
    /// Returns the levels of a SKU at every location, or of all SKUs if `sku` is `nil`.
    ///
    /// Units of expired holds count as available.
    public func levels(of sku: String? = nil) async throws -> [StockLevel] {
        try await levels(where: sku.map { "WHERE sku = \($0)" } ?? "")
    }

    /// Passes all levels to the body, in order and a page at a time; pages are read at different moments.
    ///
    /// - Throws: ``StockError``, or any error from the body.
    public func forEachPageOfLevels(
        isolation: isolated (any Actor)? = #isolation,
        _ body: ([StockLevel]) throws -> Void
    ) async throws {
        var page: [StockLevel] = try await levels(where: "", limit: 5_000)
        while let last = page.last {
            try body(page)
            page = try await levels(where: "WHERE (sku, location) > (\(last.sku), \(last.location))", limit: 5_000)
        }
    }

    private func levels(where condition: SQL, limit: Int = .max) async throws -> [StockLevel] {
        try await StockError.translating { [database] in
            try await database.read { transaction in
                let clock = transaction.dialect.clock
                let expired = try transaction.rows(
                    "SELECT * FROM stock_holds WHERE state = 'active' AND expires_ms < (SELECT \(sql: clock))"
                ).map(Hold.init)
                var free: [StockPlace: Int] = [:]
                for line in expired.flatMap(\.lines) { free[line.place, default: 0] += line.quantity }
                return try transaction.rows(
                    "SELECT * FROM stock_levels \(sql: condition) ORDER BY sku, location LIMIT \(limit)"
                ).map {
                    var level = try StockLevel($0)
                    level.held = max(0, level.held - free[level.place, default: 0])
                    return level
                }
            }
        }
    }

    /// Returns up to `limit` active holds, newest first.
    public func activeHolds(limit: Int = 1_000) async throws -> [Hold] {
        try await activeHolds(after: nil, limit: limit)
    }

    /// Returns the page of active holds that follows `last`, or the first page if it is `nil`.
    public func activeHolds(after last: Hold?, limit: Int = 1_000) async throws -> [Hold] {
        let condition: SQL =
            last.map { "AND (created_ms < \($0.createdTime) OR created_ms = \($0.createdTime) AND name > \($0.key))" }
            ?? ""
        return try await StockError.translating { [database] in
            try StorageError.requireValid(limit: limit)
            return try await database.read { transaction in
                try transaction.rows(
                    "SELECT * FROM stock_holds WHERE state = 'active' \(sql: condition) ORDER BY created_ms DESC, name LIMIT \(limit)"
                ).map(Hold.init)
            }
        }
    }

    /// Returns up to `limit` movements of a SKU, newest first.
    public func history(of sku: String, limit: Int = 100) async throws -> [StockMovement] {
        try await StockError.translating { [database] in
            try StorageError.requireValid(limit: limit)
            return try await database.read { transaction in
                // The primary key yields the newest movements of one location without a sort.
                var movements: [StockMovement] = []
                var previous: String? = ""
                while let location = previous {
                    let newest: [StockMovement] = try transaction.rows(
                        """
                        SELECT * FROM stock_movements WHERE sku = \(sku)
                        AND location = (SELECT min(location) FROM stock_movements WHERE sku = \(sku) AND location > \(location))
                        ORDER BY version DESC LIMIT \(limit)
                        """
                    ).map(StockMovement.init)
                    movements += newest
                    previous = newest.first?.location
                }
                return Array(movements.sorted { $0.time > $1.time }.prefix(limit))
            }
        }
    }
}

extension StockMovement {
    fileprivate init(_ row: SQLRow) throws {
        self.init(
            sku: try row.get("sku"),
            location: try row.get("location"),
            kind: try row.getCase("kind"),
            quantity: try row.get("quantity"),
            key: try row.get("cause"),
            note: try row.get("note"),
            time: try row.get("moved_ms"),
            version: try row.get("version")
        )
    }
}
