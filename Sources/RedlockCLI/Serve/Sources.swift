// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import InventoryManagement
import MicroservicesCoordination
import Redlock
import ResourceAllocation
import SessionManagement
import Synchronization
import TaskScheduling

/// The nodes and the stores that the page is about.
final class Sources: Sendable {
    let client: RedlockClient
    let stores: [WatchedStore]
    private let keyPrefix: String
    private let readingCount = Atomic(0)

    init(client: RedlockClient, stores: [WatchedStore], keyPrefix: String) {
        self.client = client
        self.stores = stores
        self.keyPrefix = keyPrefix
    }

    /// Reads a part, and writes nothing; one store that fails does not hide the others.
    func read(_ part: Part, after former: Reading?) async -> Reading {
        var reading = Reading(part: part, number: readingCount.add(1, ordering: .relaxed).newValue, time: Date())
        func add(from store: String? = nil, _ read: () async throws -> [any Panel]) async {
            do {
                reading.items += try await read().map { Reading.Item(store: store, panel: $0) }
            } catch {
                reading.failures.append((store, CommandFailure.text(of: error)))
            }
        }
        func addFromEachStore(_ read: (WatchedStore) async throws -> [any Panel]) async {
            for store in stores { await add(from: store.name) { try await read(store) } }
        }
        switch part {
        case .servers: await add { [ServersPanel(diagnosis: try await client.diagnose())] }
        case .locks: await add { [LocksPanel(try await client.locks())] }
        case .elections: await add { try await ElectionPanel.all(on: client, after: former) }
        case .schedules: await addFromEachStore { try await SchedulePanel.all(in: $0, after: former) }
        case .pools: await addFromEachStore { try await PoolPanel.all(in: $0, client) }
        case .sagas:
            await addFromEachStore { store in
                try await store.sagaLog().panels { try await SagasPanel($0, in: store.name) }
            }
        case .stock: await addFromEachStore { try await $0.stock().panels(StockPanel.init) }
        case .sessions: await addFromEachStore { try await $0.sessions().panels(SessionsPanel.init) }
        case .stores:
            await addFromEachStore { store in
                [
                    StorePanel(
                        diagnosis: await StoreDiagnosis(of: store.url, keyPrefix: keyPrefix, connect: store.connection)
                    )
                ]
            }
        }
        return reading
    }
}

extension Optional {
    /// The panel of what is there; none if nothing is.
    fileprivate func panels(_ read: (Wrapped) async throws -> some Panel) async rethrows -> [any Panel] {
        guard let self else { return [] }
        return [try await read(self)]
    }
}

/// A store that may be down when the page starts, and get its tables later.
actor WatchedStore {
    nonisolated let url: StoreURL
    private let poolConfiguration: ResourcePool.Configuration
    private var connecting: Task<StoreConnection, any Error>?
    private var opened: [StoreContents: any Sendable] = [:]
    private var pools: [String: ResourcePool] = [:]

    /// Where it is, without a password; no other store has this name.
    nonisolated let name: String

    static func watching(_ urls: [StoreURL], poolConfiguration: ResourcePool.Configuration) -> [WatchedStore] {
        urls.enumerated().map { index, url in
            // Two URLs may differ only in what is not shown.
            let namesakes = urls[..<index].count { $0.description == url.description }
            let name = url.description + (namesakes == 0 ? "" : " (\(namesakes + 1))")
            return WatchedStore(url, name: name, poolConfiguration: poolConfiguration)
        }
    }

    private init(_ url: StoreURL, name: String, poolConfiguration: ResourcePool.Configuration) {
        self.name = name
        self.poolConfiguration = poolConfiguration
        self.url = url
    }

    func connection() async throws -> StoreConnection {
        let task = connecting ?? Task { [url] in try await url.connect() }
        connecting = task
        do {
            return try await task.value
        } catch {
            if connecting == task { connecting = nil }
            throw error
        }
    }

    func ledger() async throws -> ScheduleLedger? {
        try await open(.ledger, sql: { try await .sql($0) }, redis: { try await .redis($0) })
    }

    func sessions() async throws -> SessionStore? {
        try await open(.sessions, sql: { try await .sql($0) }, redis: { try await .redis($0) })
    }

    func sagaLog() async throws -> SagaLog? { try await open(.sagas, sql: { try await SagaLog($0) }) }

    func stock() async throws -> Inventory? { try await open(.stock, sql: { try await Inventory($0) }) }

    func pools(_ client: RedlockClient) async throws -> [ResourcePool] {
        guard let database: any SQLDatabase = try await open(.pools, sql: { $0 }) else { return [] }
        let names = try await ResourcePool.names(in: database)
        for name in names where pools[name] == nil {
            pools[name] = try await ResourcePool(name, in: database, redlock: client, configuration: poolConfiguration)
        }
        return names.compactMap { pools[$0] }
    }

    /// Nil as long as the store is not known to have the contents; the part about stores tells if it does not answer.
    private func open<Value: Sendable>(
        _ contents: StoreContents,
        sql: (any SQLDatabase) async throws -> Value,
        redis: (String) async throws -> Value? = { _ in nil }
    ) async throws -> Value? {
        if let known = opened[contents] { return known as? Value }
        guard let connection = try? await connection(), (try? await connection.has(contents)) == true else {
            return nil
        }
        let value: Value? =
            switch connection {
            case .sql(let database): try await sql(database)
            case .redis(_, let url): try await redis(url)
            }
        if let value { opened[contents] = value }
        return value
    }
}
