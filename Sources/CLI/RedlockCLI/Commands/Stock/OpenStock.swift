// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import InventoryManagement
import Redlock

/// The stock that a command has opened.
struct OpenStock: Sendable {
    private let url: StoreURL
    private let stock: Inventory

    /// The name that an inventory has if its service gives it none.
    static let defaultName = "inventory"

    /// - Parameters:
    ///   - isNew: whether the tables are made if they are not there.
    ///   - redlock: for counts.
    ///   - name: what the names of its locks begin with.
    /// - Throws: `UsageError` if no database was named; `CommandFailure`, also if it has no stock and none is to be made.
    init(
        _ settings: Settings,
        isNew: Bool = false,
        redlock: RedlockClient? = nil,
        name: String = Self.defaultName
    ) async throws {
        var configuration = Inventory.Configuration()
        configuration.lockTTL = settings.values.ttl(usually: configuration.lockTTL)
        let url = try StoreURL(required: settings.values.stock, of: .stock)
        stock = try await url.open(
            isNew: isNew,
            sql: { try await Inventory($0, redlock: redlock, name: name, configuration: configuration) }
        )
        self.url = url
    }

    /// Asks or changes the stock.
    func use<Value>(_ body: (Inventory) async throws -> Value) async throws -> Value {
        try await url.telling { try await body(stock) }
    }

    /// How much there is of an article, at each location.
    ///
    /// - Throws: `CommandFailure` if there is no such article.
    func levels(of sku: String) async throws -> [StockLevel] {
        let levels = try await use { try await $0.levels(of: sku) }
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

    /// Takes units away that may be promised to buyers, and says what can be done if they are.
    func advisingAboutHolds<Value>(
        _ whenHeld: HeldUnitsRule,
        _ body: (Inventory) async throws -> Value
    ) async throws -> Value {
        do {
            return try await use(body)
        } catch let error as StockError where error.code == .insufficient && whenHeld == .refuse {
            throw CommandFailure(
                exitCode: ExitStatus.code(for: error.code),
                code: error.code.description,
                "\(error.message); buyers may hold the others, see `redlock stock holds`: --end-newest-holds takes units "
                    + "from them"
            )
        }
    }

    /// Has units come or go, and tells what came of it.
    ///
    /// - Parameter body: makes the change, and returns the holds that it has completed, and those that it has ended.
    func change(
        _ sku: String,
        at location: String,
        by quantity: Int,
        key: String,
        _ body: () async throws -> (isRepeat: Bool, complete: [Hold], ended: [Hold])
    ) async throws -> any View {
        let isNew = try await use { try await $0.levels(of: sku) }.allSatisfy {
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
            complete: result.complete.map(\.key),
            ended: result.ended.map(\.key)
        )
        return text
    }
}
