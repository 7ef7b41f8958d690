// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import InventoryManagement
import MicroservicesCoordination
import ResourceAllocation
import SessionManagement
import TaskScheduling

/// What a use case keeps in a store; one store can have several.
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

    /// For what Redis can hold, a key that its ACL covers.
    static let redisKeys: [StoreContents: String] = [
        .ledger: ScheduleLedger.redisKey, .sessions: SessionStore.redisKey,
    ]

    /// What messages call its store.
    var noun: String { self == .ledger ? "ledger" : "store" }

    /// Where a command is told its URL: the option, the variable of the environment, and the name in the configuration file.
    package var naming: (option: String, variable: String, setting: String) {
        switch self {
        case .ledger: ("--ledger", "REDLOCK_LEDGER", "ledger")
        case .pools: ("--store", "REDLOCK_POOL_STORE", "pool-store")
        case .sagas, .barrier: ("--store", "REDLOCK_SAGAS", "sagas")
        case .stock: ("--store", "REDLOCK_STOCK", "stock")
        case .sessions: ("--store", "REDLOCK_SESSIONS", "sessions")
        }
    }

    /// What makes it.
    var maker: String {
        switch self {
        case .ledger: "`redlock schedule run` creates it"
        case .sessions, .sagas, .barrier: "the service or `redlock store migrate` creates it"
        case .stock: "the service or `redlock stock init` creates it"
        case .pools: "`redlock pool define` creates it"
        }
    }

    /// The URLs that its store can have.
    package var urls: String {
        switch self {
        case .ledger, .sessions, .barrier: "sqlite:PATH, postgresql://HOST/DATABASE or redis://HOST"
        case .stock, .pools, .sagas: "sqlite:PATH or postgresql://HOST/DATABASE"
        }
    }

    var codeOfAbsence: String { self == .ledger ? "noLedger" : "noStore" }

    /// The failure of a command that needs it in a store which does not have it.
    package func absence(from url: StoreURL) -> CommandFailure {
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
            code: codeOfAbsence,
            "\(missing) in \(url), or this user cannot read it; \(maker)"
        )
    }
}

extension StoreConnection {
    /// Whether it has the contents, in any version; nothing is written.
    package func has(_ contents: StoreContents) async throws -> Bool {
        switch (self, contents) {
        case (.sql(let database), _): try await database.hasTables(of: contents.schema)
        case (.redis(let server, _), .ledger): try await ScheduleLedger.exists(in: server)
        case (.redis(let server, _), .sessions): try await SessionStore.exists(in: server)
        case (.redis, _): false
        }
    }

    /// As `has`, but false for contents that a Redis user's ACL excludes, if it includes others.
    package func shows(_ contents: StoreContents) async throws -> Bool {
        var keys: [StoreContents: String] = StoreContents.redisKeys
        if case .redis(let server, _) = self, let key = keys.removeValue(forKey: contents),
            try await !server.mayRead(key)
        {
            for other in keys.values where try await server.mayRead(other) { return false }
        }
        return try await has(contents)
    }

    /// Whether opening the contents would write, to make them.
    func wouldMake(_ contents: StoreContents) async throws -> Bool {
        if case .redis = self, contents != .ledger { return false }
        return try await !has(contents)
    }
}
