// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import InventoryManagement
import Redlock

/// An inventory that a command has opened.
struct OpenStock: Sendable {
    private let url: StoreURL
    private let stock: Inventory

    /// The inventory name that services use by default.
    static let defaultName = "inventory"

    /// Opens the configured inventory.
    ///
    /// - Parameters:
    ///   - isNew: whether to create missing tables.
    ///   - redlock: the lock client, which only stock counts need.
    ///   - name: the inventory name, which prefixes its lock names.
    /// - Throws: `UsageError` if no database is configured; `CommandFailure` if it cannot be opened, or has no stock
    ///   tables and `isNew` is false.
    init(
        _ settings: Settings,
        isNew: Bool = false,
        redlock: RedlockClient? = nil,
        name: String = Self.defaultName
    ) async throws {
        var configuration = Inventory.Configuration()
        configuration.lockTTL = settings.values.ttl(usually: configuration.lockTTL)
        let url = try StoreURL(required: settings.values.store(of: .stock), of: .stock)
        stock = try await url.open(
            isNew: isNew,
            sql: { try await Inventory($0, redlock: redlock, name: name, configuration: configuration) }
        )
        self.url = url
    }

    /// Runs the body with the inventory, and adds the store's address to storage errors.
    func withInventory<Value>(_ body: (Inventory) async throws -> Value) async throws -> Value {
        try await url.withErrorContext { try await body(stock) }
    }

    /// Returns the stock level of a SKU at each location.
    ///
    /// - Throws: `CommandFailure` if the SKU is unknown.
    func levels(of sku: String) async throws -> [StockLevel] {
        let levels = try await withInventory { try await $0.levels(of: sku) }
        guard !levels.isEmpty else {
            throw CommandFailure(
                exitCode: ExitStatus.conflict,
                code: "unknownArticle",
                "there is no SKU \"\(sku)\"; `redlock stock levels` shows all"
            )
        }
        return levels
    }

    // MARK: Changes

    /// Runs a body that removes units, and suggests `--end-newest-holds` if too few units are free.
    func withHeldUnitsHint<Value>(
        _ whenHeld: HeldUnitsRule,
        _ body: (Inventory) async throws -> Value
    ) async throws -> Value {
        do {
            return try await withInventory(body)
        } catch let error as StockError where error.code == .insufficient && whenHeld == .refuse {
            throw CommandFailure(
                exitCode: ExitStatus.code(for: error.code),
                code: error.code.description,
                "\(error.message); buyers may hold the others, see `redlock stock holds`: --end-newest-holds takes units "
                    + "from them"
            )
        }
    }

    /// Runs a body that adds or removes units, and returns a summary of the change.
    ///
    /// - Parameter body: applies the change, and returns the holds that it filled and the holds that it ended.
    func change(
        _ sku: String,
        at location: String,
        by quantity: Int,
        key: String,
        _ body: () async throws -> (isRepeat: Bool, complete: [Hold], ended: [Hold])
    ) async throws -> any View {
        let isNew = try await withInventory { try await $0.levels(of: sku) }.allSatisfy {
            !$0.location.hasSameBytes(as: location)
        }
        let result = try await body()
        let level = try await levels(of: sku).first { $0.location.hasSameBytes(as: location) }
        let text = StockChangeText(
            sku: sku,
            location: location,
            quantity: result.isRepeat ? 0 : quantity,
            key: key,
            onHand: level?.onHand ?? 0,
            isNew: isNew && !result.isRepeat,
            filledKeys: result.complete.map(\.key),
            cancelledKeys: result.ended.map(\.key)
        )
        return text
    }
}
