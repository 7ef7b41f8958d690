// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import InventoryManagement
import MicroservicesCoordination
import ResourceAllocation
import SessionManagement
import TaskScheduling

/// The kind of data that a use case keeps in a store; one store can hold several kinds.
package enum StoreContents: String, CaseIterable, Sendable {
    case ledger
    case pools
    case sagas
    case barrier
    case stock
    case sessions

    package var schema: Schema {
        switch self {
        case .ledger: ScheduleLedger.schema
        case .pools: ResourcePool.schema
        case .sagas: SagaLog.schema
        case .barrier: SagaBarrier.schema
        case .stock: Inventory.schema
        case .sessions: SessionStore.schema
        }
    }

    /// A representative key for each kind that Redis can hold, used to test the user's ACL.
    static let redisKeys: [StoreContents: String] = [
        .ledger: ScheduleLedger.redisKey, .sessions: SessionStore.redisKey,
    ]

    /// The word for the store in messages.
    var storeNoun: String { self == .ledger ? "ledger" : "store" }

    /// The option, environment variable and configuration setting that specify the store's URL.
    package var settingNames: (option: String, variable: String, setting: String) {
        switch self {
        case .ledger: ("--ledger", "REDLOCK_LEDGER", "ledger")
        case .pools: ("--store", "REDLOCK_POOL_STORE", "pool-store")
        case .sagas, .barrier: ("--store", "REDLOCK_SAGAS", "sagas")
        case .stock: ("--store", "REDLOCK_STOCK", "stock")
        case .sessions: ("--store", "REDLOCK_SESSIONS", "sessions")
        }
    }

    /// A hint for error messages that explains how to create this data.
    var creationHint: String {
        switch self {
        case .ledger: "`redlock schedule run` creates it"
        case .sessions, .sagas, .barrier: "the service or `redlock store migrate` creates it"
        case .stock: "the service or `redlock stock init` creates it"
        case .pools: "`redlock pool define` creates it"
        }
    }

    /// The supported URL formats, for error messages.
    package var supportedURLFormats: String {
        switch self {
        case .ledger, .sessions, .barrier: "sqlite:PATH, postgresql://HOST/DATABASE or redis://HOST"
        case .stock, .pools, .sagas: "sqlite:PATH or postgresql://HOST/DATABASE"
        }
    }

    var notFoundCode: String { self == .ledger ? "noLedger" : "noStore" }

    /// Returns the error for a store that lacks this data.
    package func notFoundError(from url: StoreURL) -> CommandFailure {
        let missing =
            switch self {
            case .ledger: "there is no ledger"
            case .pools: "there are no pools"
            case .sagas: "there is no saga log"
            case .barrier: "there is no barrier"
            case .stock: "there is no stock"
            case .sessions: "there are no sessions"
            }
        return CommandFailure(
            exitCode: ExitStatus.conflict,
            code: notFoundCode,
            "\(missing) in \(url), or this user cannot read it; \(creationHint)"
        )
    }
}

extension StoreConnection {
    /// Opens the ledger, which must exist.
    func ledger() async throws -> ScheduleLedger {
        switch self {
        case .sql(let database): try await .sql(database)
        case .redis(_, let url): try await .redis(url)
        }
    }

    /// Returns whether the user may read the main table of the contents.
    func mayRead(_ contents: StoreContents) async throws -> Bool {
        guard case .sql(let database) = self, database.dialect == .postgreSQL else { return true }
        let query: SQL =
            "SELECT 1 WHERE coalesce(has_table_privilege(to_regclass(\(contents.schema.tables[0].name)), 'SELECT'), true)"
        return try await database.read { try $0.row(query) } != nil
    }

    /// Opens existing contents as their clients do, which fails if they cannot.
    func open(_ contents: StoreContents) async throws {
        switch (self, contents) {
        case (_, .ledger): _ = try await ledger()
        case (.sql(let database), .pools): _ = try await ResourcePool.names(in: database)
        case (.sql(let database), .sagas): _ = try await SagaLog(database)
        case (.sql(let database), .barrier): _ = try await SagaBarrier(database)
        case (.sql(let database), .stock): _ = try await Inventory(database).activeHolds(limit: 1)
        case (.sql(let database), .sessions): _ = try await SessionStore.sql(database)
        case (.redis(_, let url), _): _ = try await SessionStore.redis(url)
        }
    }

    /// Returns whether the store has the contents, in any schema version, without writing to it.
    package func has(_ contents: StoreContents) async throws -> Bool {
        switch (self, contents) {
        case (.sql(let database), _): try await database.hasTables(of: contents.schema)
        case (.redis(let server, _), .ledger): try await ScheduleLedger.exists(in: server)
        case (.redis(let server, _), .sessions): try await SessionStore.exists(in: server)
        case (.redis, _): false
        }
    }

    /// Behaves like `has`, but returns false if a Redis ACL denies access to these contents while allowing others.
    package func hasAccessible(_ contents: StoreContents) async throws -> Bool {
        var keys: [StoreContents: String] = StoreContents.redisKeys
        if case .redis(let server, _) = self, let key = keys.removeValue(forKey: contents),
            try await !server.mayRead(key)
        {
            for other in keys.values where try await server.mayRead(other) { return false }
        }
        return try await has(contents)
    }

    /// Returns whether opening the contents would write to the store in order to create them.
    func wouldCreate(_ contents: StoreContents) async throws -> Bool {
        if case .redis = self, contents != .ledger { return false }
        return try await !has(contents)
    }
}
