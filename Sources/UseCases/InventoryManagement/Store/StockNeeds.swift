// SPDX-License-Identifier: Apache-2.0

/// The rows that a transaction must lock and load for a request.
struct StockNeeds: Sendable {
    /// The keys of holds.
    var holds: Set<Name> = []
    /// The keys of deliveries, corrections and returns.
    var requests: Set<Name> = []
    /// The names of batches of imports.
    var imports: Set<Name> = []
    /// The SKUs whose levels are needed, at all locations.
    var skus: Set<Name> = []
    /// The SKUs whose active holds are all needed.
    var activeHoldsOf: Set<Name> = []
    /// The SKUs whose backordered holds are all needed.
    var backordersOf: Set<Name> = []

    /// The keys by which group commit detects conflicting requests, which are the SKUs.
    ///
    /// The SKUs of a request that names only a hold are not known yet, so all such requests share the empty key.
    var conflictKeys: Set<Name> { skus.isEmpty ? [""] : skus }

    /// Whether holds are needed by SKU, in addition to those that the request names.
    var needsHoldsBySKU: Bool { !activeHoldsOf.isEmpty || !backordersOf.isEmpty }

    /// Throws `invalidArgument` if a key or SKU is not a valid name.
    func validate() throws(StockError) {
        for key in holds.union(requests) { try key.validate("a key") }
        for sku in skus { try sku.validate("a SKU") }
    }

    /// Returns the combined needs of two requests.
    func union(_ other: StockNeeds) -> StockNeeds {
        StockNeeds(
            holds: holds.union(other.holds),
            requests: requests.union(other.requests),
            imports: imports.union(other.imports),
            skus: skus.union(other.skus),
            activeHoldsOf: activeHoldsOf.union(other.activeHoldsOf),
            backordersOf: backordersOf.union(other.backordersOf)
        )
    }
}
