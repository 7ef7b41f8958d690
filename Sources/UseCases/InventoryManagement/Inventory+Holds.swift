// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import FoundationSubset
import Redlock

// MARK: For buyers

extension Inventory {
    /// Keeps units for a buyer who is going to pay.
    ///
    /// - Parameters:
    ///   - lines: what the buyer wants; several lines of one article count together.
    ///   - time: for how long they are kept; after that, others can have them.
    ///   - key: that of the order, the same at each attempt.
    ///   - former: the key of the order before the buyer has changed it: if it has a hold, its units are given back in the same step.
    ///   - whenShort: what becomes of it if there is too little.
    ///   - locations: from where the units are taken.
    /// - Returns: the hold; for a key that was used before with the same lines, the same hold.
    /// - Throws: ``StockError``, with `insufficient` and all shortfalls if there is too little.
    public func reserve(
        _ lines: [StockLine],
        for time: Duration,
        key: IdempotencyKey,
        replacing former: String? = nil,
        whenShort: ShortageRule = .refuse,
        from locations: LocationChoice = .fewestParcels
    ) async throws -> Hold {
        guard time > .zero, time <= configuration.longestHold else {
            throw StockError(
                .invalidArgument,
                "a hold must last more than 0 s and at most \(configuration.longestHold.briefText), not \(time.briefText)"
            )
        }
        let reservation = Reservation(
            key: try key.validated(),
            lines: try lines.validatedTotals(),
            time: time,
            longest: configuration.longestHold,
            replacedKey: former,
            whenShort: whenShort,
            locations: locations
        )
        let needs = StockNeeds(
            holds: Set([key.name, former].compactMap { $0.map { Name($0) } }),
            skus: Set(reservation.lines.map(\.article))
        )
        return try await desk.decide(needs) { book throws(StockError) in try book.reserve(reservation) }
    }

    /// Keeps the units of a hold until a time from now, if that is later than before.
    ///
    /// In all, a hold is kept for ``Configuration/longestHold`` at most: ``Hold/expiry`` tells until when.
    ///
    /// - Parameter key: the key of the hold.
    /// - Throws: ``StockError``, with `holdEnded` if others may have the units already.
    @discardableResult
    public func extend(_ key: String, for time: Duration) async throws -> Hold {
        let longest = configuration.longestHold
        return try await desk.decide(StockNeeds(holds: [Name(key)])) { book throws(StockError) in
            try book.extend(key, for: time, longest: longest)
        }
    }

    /// Sells the units of a hold, once the buyer has paid.
    ///
    /// A payment that comes late still gets units as long as there are enough: those of the hold, or others of the same articles.
    ///
    /// - Parameters:
    ///   - key: the key of the hold.
    ///   - lines: what is sold; others can have the rest. Nil for all.
    ///   - takesAgain: whether units are taken again, from any location, if others could have them already.
    /// - Returns: the hold, with the units that were sold.
    /// - Throws: ``StockError``, with `holdEnded`; with `insufficient` if the hold has expired and there are too few units. Pay the money back
    ///   then: the hold is released, so that a repeated request does not sell units that have come since.
    @discardableResult
    public func commit(_ key: String, lines: [StockLine]? = nil, takesAgain: Bool = true) async throws -> Hold {
        let lines = try lines.map { try $0.validatedTotals() }
        let sale = try await desk.decide(StockNeeds(holds: [Name(key)])) { book throws(StockError) in
            try book.commit(key, lines, takesAgain: takesAgain)
        }
        return try sale.get()
    }

    /// Sells the units that were reserved with a key, as the form that takes its name does.
    @discardableResult
    public func commit(_ key: IdempotencyKey, lines: [StockLine]? = nil, takesAgain: Bool = true) async throws -> Hold {
        try await commit(key.name, lines: lines, takesAgain: takesAgain)
    }

    /// Makes a hold of its own of some units, for a buyer who pays for them first.
    ///
    /// - Parameters:
    ///   - lines: what the new hold has.
    ///   - key: the key of the hold that has them now.
    ///   - part: the key of the new one.
    /// - Throws: ``StockError``.
    public func split(_ lines: [StockLine], of key: String, as part: IdempotencyKey) async throws -> Hold {
        let (lines, part) = (try lines.validatedTotals(), try part.validated())
        return try await desk.decide(StockNeeds(holds: [Name(key), Name(part.name)])) { book throws(StockError) in
            try book.split(lines, of: key, as: part)
        }
    }

    /// Gives the units of a hold back.
    ///
    /// If the key has no hold, this returns an empty one, and a later reservation under the key fails with `holdEnded`. So it is a
    /// safe compensation for a reservation that was refused, or is still in flight.
    ///
    /// - Throws: ``StockError``, with `holdEnded` if the units were sold.
    @discardableResult
    public func release(_ key: String) async throws -> Hold {
        try await desk.decide(StockNeeds(holds: [Name(key)])) { book throws(StockError) in
            try book.releaseOrBlock(IdempotencyKey(key, created: book.now.date))
        }
    }

    /// Gives back the units that were reserved with a key.
    ///
    /// - Throws: ``StockError``, with `holdEnded` if the units were sold, and `keyTooOld` if the hold may have been purged.
    @discardableResult
    public func release(_ key: IdempotencyKey) async throws -> Hold {
        let key: IdempotencyKey = try key.validated()
        return try await desk.decide(StockNeeds(holds: [Name(key.name)])) { book throws(StockError) in
            try book.releaseOrBlock(key)
        }
    }

    /// Takes back units that were sold.
    ///
    /// - Parameters:
    ///   - lines: what comes back.
    ///   - hold: the key of the hold that was sold.
    ///   - key: that of the return.
    ///   - reason: why they come back.
    /// - Throws: ``StockError``.
    public func takeBack(_ lines: [StockLine], of hold: String, key: IdempotencyKey, _ reason: ReturnReason)
        async throws
    {
        let (lines, key) = (try lines.validatedTotals(), try key.validated())
        try await desk.decide(StockNeeds(holds: [Name(hold)], requests: [Name(key.name)])) { book throws(StockError) in
            try book.takeBack(lines, of: hold, key, reason)
        }
    }

    /// A hold, and what became of it.
    ///
    /// - Throws: ``StockError``, with `unknownHold` if there is none with that key, or no more.
    public func hold(_ key: String) async throws -> Hold {
        let row = try await StockError.translating { [database] in
            try await database.read { try $0.row("SELECT * FROM stock_holds WHERE name = \(key)").map(Hold.init) }
        }
        guard let row else { throw StockError.unknownHold(key) }
        return row
    }
}
