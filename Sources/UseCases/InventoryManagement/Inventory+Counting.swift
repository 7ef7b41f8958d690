// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// A count of an article at a location, which one person or program does at a time.
public struct StockCount: Sendable {
    /// What there should be: as it was when the count began.
    public let level: StockLevel

    let stock: Inventory
    let lease: Lease<Fenced>

    /// Sets the number of units to what was counted.
    ///
    /// - Parameters:
    ///   - onHand: how many units are there, without those that are sold and not sent yet.
    ///   - whenHeld: what becomes of holds if too few units are left for them.
    /// - Returns: the holds that were ended, whose buyers are to be told.
    /// - Throws: ``StockError``, with `countOutdated` if units came or went since the count began, or a later count was set; with
    ///   `insufficient` if more units are held than were counted.
    @discardableResult
    public func set(onHand: Int, whenHeld: HeldUnitsRule = .refuse) async throws -> [Hold] {
        guard try onHand.validUnits() >= 0 else {
            throw StockError(.invalidArgument, "\(onHand) is not a valid count")
        }
        let (level, token) = (level, lease.fencingToken.rawValue)
        let holds: Set<Name> = whenHeld == .endNewestHolds ? [level.article] : []
        let needs = StockNeeds(skus: [level.article], activeHoldsOf: holds)
        return try await stock.desk.decide(needs) { book throws(StockError) in
            try book.setCount(onHand, since: level, under: token, whenHeld)
        }
    }
}

extension Inventory {
    /// Counts an article, while others go on selling it.
    ///
    /// ```swift
    /// try await stock.withCount(of: "mug", at: "berlin") { count in
    ///     try await count.set(onHand: try await scanShelf())
    /// }
    /// ```
    ///
    /// The body counts, and sets the number. It is cancelled when the lock of the count is lost.
    ///
    /// - Throws: ``StockError``, with `countUnderWay` if another one has begun; what the body throws; `RedlockError` with `lost` if the lock of
    ///   the count was lost.
    @discardableResult
    public func withCount<Value>(
        of sku: String,
        at location: String,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (StockCount) async throws -> Value
    ) async throws -> Value {
        guard let redlock else {
            throw StockError(.invalidArgument, "counts need an inventory with a lock client")
        }
        var (result, hasBegun) = (Value?.none, false)
        do {
            let options = LockOptions(ttl: configuration.lockTTL, wait: .never).forModule
            // Else the article c at a/b would have the lock of b/c at a.
            let place = location.replacing("%", with: "%25").replacing("/", with: "%2F")
            return try await redlock.withLock("\(name)/count/\(place)/\(sku)", options: options) { lease in
                hasBegun = true
                guard let level = try await levels(of: sku).first(where: { Name($0.location) == Name(location) }) else {
                    throw StockError.unknownArticle(at: StockPlace(sku: sku, location: location))
                }
                let value = try await body(StockCount(level: level, stock: self, lease: lease))
                result = value
                return value
            }
        } catch let error as RedlockError {
            // The body has finished, and the database had compared its token: a lock that is lost after that does no harm.
            if let result { return result }
            if hasBegun { throw error }
            if error.code == .invalidArgument {
                throw StockError(.invalidArgument, "the SKU or location is invalid for a count: \(error)")
            }
            guard error.code == .timedOut else {
                throw StockError(
                    .locksUnavailable,
                    "\(sku) cannot be counted: a count needs the lock servers. \(error)"
                )
            }
            throw StockError(.countUnderWay, "\(sku) is being counted at \(location) already: \(error)")
        }
    }
}
