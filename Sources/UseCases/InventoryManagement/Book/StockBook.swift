// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// The part of the stock that a transaction has locked.
///
/// All decisions are made here, without a clock, chance or a database. What a decision changes is written when it does not throw.
struct StockBook: Sendable {
    /// The clock of the database, read when all was locked.
    let now: UnixTime
    /// From when the oldest key is that is remembered.
    let oldestKey: UnixTime
    var levels: [StockPlace: StockLevel] = [:]
    /// By the names of their keys.
    var holds: [Name: Hold] = [:]
    /// What was asked for with the keys of other requests, which were applied.
    var formerRequests: [Name: FormerRequest] = [:]
    /// Whether there may be more holds that have expired.
    var hasMoreExpiredHolds = false
    private(set) var movements: [StockMovement] = []

    /// A delivery, a correction or a return that was applied.
    struct FormerRequest: Hashable, Sendable {
        let text: String
        /// The date of its key.
        let keyTime: UnixTime
    }

    init(now: UnixTime, oldestKey: UnixTime) {
        (self.now, self.oldestKey) = (now, oldestKey)
    }

    // MARK: Keys

    /// - Throws: ``StockError`` with `keyTooOld`, for a request that is not known.
    func requireRemembered(_ key: IdempotencyKey) throws(StockError) {
        // A date that never comes would never be too old. Clocks may be apart by some time.
        guard UnixTime(key.created) - now < .seconds(86_400) else {
            throw StockError(.invalidArgument, "the key \(key.name) is dated \(key.created): use the date of the order")
        }
        guard UnixTime(key.created) >= oldestKey else {
            throw StockError(
                .keyTooOld,
                "the key \(key.name) is from \(UnixTime(key.created)), and keys before \(oldestKey) are purged: "
                    + "the request may already have been applied"
            )
        }
    }

    /// Runs a change once for each key.
    ///
    /// - Parameter request: what is asked for, the same at each attempt.
    mutating func once(
        _ key: IdempotencyKey,
        _ request: String,
        _ change: (inout StockBook) throws(StockError) -> Void
    ) throws(StockError) {
        if let former = formerRequests[Name(key.name)] {
            guard former.text == request else { throw .keyReused(key.name) }
            return
        }
        try requireRemembered(key)
        try change(&self)
        formerRequests[Name(key.name)] = FormerRequest(text: request, keyTime: UnixTime(key.created))
    }

    // MARK: Levels

    func levels(of articles: Set<Name>) -> [StockLevel] {
        levels.values.filter { articles.contains($0.article) }.sorted { $0.place < $1.place }
    }

    /// What holds in one state have together at a place.
    func units(_ state: Hold.State, at place: StockPlace, _ count: (Hold.Line) -> Int) -> Int {
        holds.values.filter { $0.state == state }.flatMap(\.lines).filter { $0.place == place }.reduce(0) {
            $0 + count($1)
        }
    }

    /// - Throws: ``StockError`` with `unknownArticle`.
    func level(at place: StockPlace) throws(StockError) -> StockLevel {
        guard let level = levels[place] else { throw .unknownArticle(at: place) }
        return level
    }

    /// Lets others have units that were held; the SQL of other programs may have changed the number, which an audit shows.
    mutating func free(_ lines: [Hold.Line]) {
        for line in lines {
            guard let held = levels[line.place]?.held else { continue }
            levels[line.place]?.held = max(0, held - line.quantity)
        }
    }

    /// Adds or removes units, and writes that into the history.
    mutating func move(
        _ quantity: Int,
        at place: StockPlace,
        _ kind: StockMovement.Kind,
        key: String,
        note: String? = nil
    ) {
        levels[place]?.onHand += quantity
        record(quantity, at: place, kind, key: key, note: note)
    }

    /// Writes into the history that units came or went.
    mutating func record(
        _ quantity: Int,
        at place: StockPlace,
        _ kind: StockMovement.Kind,
        key: String,
        note: String? = nil
    ) {
        guard quantity != 0, let version = levels[place]?.version else { return }
        levels[place]?.version = version + 1
        movements.append(
            StockMovement(
                sku: place.sku,
                location: place.location,
                kind: kind,
                quantity: quantity,
                key: key,
                note: note,
                time: now,
                version: version + 1
            )
        )
    }
}

extension [StockLine] {
    /// What tells a request from another one with the same key; databases keep it.
    var text: String { map { "\($0.quantity) \($0.sku)" }.joined(separator: "\n") }

    /// The units of each article, of all lines together: each line alone might be there when the sum is not.
    ///
    /// - Throws: ``StockError`` with `invalidArgument`.
    func validatedTotals() throws(StockError) -> [StockLine] {
        for line in self {
            try Name(line.sku).validate("a SKU")
            guard line.quantity > 0 else {
                throw StockError(
                    .invalidArgument,
                    "a line needs at least 1 unit, not \(line.quantity) of \(line.sku)"
                )
            }
            _ = try line.quantity.validUnits()
        }
        guard !isEmpty else { throw StockError(.invalidArgument, "at least one line is required") }
        return totals
    }
}

extension StockPlace {
    func validate() throws(StockError) {
        try Name(sku).validate("a SKU")
        try Name(location).validate("a location")
    }
}

extension Int {
    /// Throws if so many units could not be added up.
    func validUnits() throws(StockError) -> Int {
        let most = 1_000_000_000_000
        guard (-most...most).contains(self) else {
            throw StockError(.invalidArgument, "\(self) units exceed the maximum of \(most)")
        }
        return self
    }
}
