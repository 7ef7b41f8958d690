// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// The part of the stock that a transaction has locked.
///
/// It makes all decisions, without a clock, randomness or a database. The changes of a decision are written unless it
/// throws.
struct StockState: Sendable {
    /// The database's time, read after all rows were locked.
    let now: UnixTime
    /// The retention cutoff: keys created before this time may have been purged.
    let keyRetentionCutoff: UnixTime
    var levels: [StockPlace: StockLevel] = [:]
    /// The loaded holds, by key name.
    var holds: [Name: Hold] = [:]
    /// The deliveries, corrections and returns that were already applied, by key name.
    var appliedRequests: [Name: AppliedRequest] = [:]
    /// The loaded batches of imports, by name.
    var imports: [Name: ImportBatch] = [:]
    /// Whether more expired holds may exist than this transaction has loaded.
    var hasMoreExpiredHolds = false
    private(set) var movements: [StockMovement] = []

    /// A delivery, a correction or a return that was applied.
    struct AppliedRequest: Hashable, Sendable {
        let text: String
        /// The creation time of the idempotency key.
        let keyTime: UnixTime
    }

    init(now: UnixTime, keyRetentionCutoff: UnixTime) {
        self.now = now
        self.keyRetentionCutoff = keyRetentionCutoff
    }

    // MARK: Keys

    /// Checks that an unknown key is recent enough that it cannot have been purged.
    ///
    /// - Throws: ``StockError`` with `keyTooOld`, or `invalidArgument` if the key is dated a day or more ahead.
    func requireWithinRetention(_ key: IdempotencyKey) throws(StockError) {
        // A key dated far in the future would never become too old. One day is allowed for clock skew.
        guard UnixTime(key.created) - now < .seconds(86_400) else {
            throw StockError(.invalidArgument, "the key \(key.name) is dated \(key.created): use the date of the order")
        }
        guard UnixTime(key.created) >= keyRetentionCutoff else {
            throw StockError(
                .keyTooOld,
                "the key \(key.name) is from \(UnixTime(key.created)), and keys before \(keyRetentionCutoff) are purged: "
                    + "the request may already have been applied"
            )
        }
    }

    /// Applies a change at most once per idempotency key.
    ///
    /// - Parameter request: The canonical text of the request, which must be the same on every attempt.
    mutating func applyOnce(
        _ key: IdempotencyKey,
        _ request: String,
        _ change: (inout StockState) throws(StockError) -> Void
    ) throws(StockError) {
        if let former = appliedRequests[Name(key.name)] {
            guard former.text == request else { throw .keyReused(key.name) }
            return
        }
        try requireWithinRetention(key)
        try change(&self)
        appliedRequests[Name(key.name)] = AppliedRequest(text: request, keyTime: UnixTime(key.created))
    }

    // MARK: Levels

    func levels(of articles: Set<Name>) -> [StockLevel] {
        levels.values.filter { articles.contains($0.skuName) }.sorted { $0.place < $1.place }
    }

    /// Returns the sum of `count` over the lines at `place` of all holds in the given state.
    func units(_ state: Hold.State, at place: StockPlace, _ count: (Hold.Line) -> Int) -> Int {
        holds.values.filter { $0.state == state }.flatMap(\.lines).filter { $0.place == place }.reduce(0) {
            $0 + count($1)
        }
    }

    /// Returns the level of a SKU at a location, or throws `unknownArticle`.
    func level(at place: StockPlace) throws(StockError) -> StockLevel {
        guard let level = levels[place] else { throw .unknownArticle(at: place) }
        return level
    }

    /// Makes held units available again.
    ///
    /// The held count is clamped at zero, because another program's SQL may have lowered it. An audit reports that.
    mutating func free(_ lines: [Hold.Line]) {
        for line in lines {
            guard let held = levels[line.place]?.held else { continue }
            levels[line.place]?.held = max(0, held - line.quantity)
        }
    }

    /// Changes the units on hand, and records the movement.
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

    /// Appends a movement to the history, and increments the level's version.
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
    /// The canonical text of the lines, which is stored to detect reuse of a key for a different request.
    var text: String { map { "\($0.quantity) \($0.sku)" }.joined(separator: "\n") }

    /// Validates the lines and adds them up by SKU, because the stock may cover each line but not their sum.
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
            _ = try line.quantity.validatedQuantity()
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
    /// Returns this quantity, or throws if it is so large that sums could overflow.
    func validatedQuantity() throws(StockError) -> Int {
        let maximum = 1_000_000_000_000
        guard (-maximum...maximum).contains(self) else {
            throw StockError(.invalidArgument, "\(self) units exceed the maximum of \(maximum)")
        }
        return self
    }
}
