// SPDX-License-Identifier: Apache-2.0

extension Inventory {
    /// The largest number of rows in a delivery, which is one transaction.
    private static let maximumDeliverySize: Int = 20_000

    /// Adds the rows of a delivery file to the stock atomically, once per key, and fills backorders.
    ///
    /// - Returns: Whether the key was applied before, and the holds whose backorders are now completely filled.
    package func receive(_ deliveries: [StockQuantity], key: IdempotencyKey, note: String?) async throws
        -> (isRepeat: Bool, holds: [Hold])
    {
        guard deliveries.count <= Self.maximumDeliverySize else {
            throw StockError.invalid("a delivery has at most \(Self.maximumDeliverySize) rows: split the file")
        }
        guard deliveries.allSatisfy({ $0.exportedVersion == nil }) else {
            throw StockError.invalid("it is an export of the stock, not a delivery: use `redlock stock import`")
        }
        for delivery in deliveries { try delivery.validate() }
        let key: IdempotencyKey = try key.validated()
        let request: String = "deliveries \(deliveries.sorted { $0.place < $1.place }.digest)"
        let skus: Set<Name> = Set(deliveries.map(\.place.skuName))
        let needs: StockNeeds = StockNeeds(requests: [Name(key.name)], skus: skus, backordersOf: skus)
        return try await batcher.decide(needs) { state throws(StockError) in
            let isRepeat: Bool = state.appliedRequests[Name(key.name)] != nil
            try state.applyOnce(key, request) { state throws(StockError) in
                for delivery in deliveries { state.add(delivery, key, note: note) }
            }
            return (isRepeat, state.fillBackorders(of: skus))
        }
    }
}
