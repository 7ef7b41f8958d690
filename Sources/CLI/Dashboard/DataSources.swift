// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import FencedStorage
import Foundation
import InventoryManagement
import MicroservicesCoordination
import Redlock
import SessionManagement
import Synchronization

/// The lock nodes and stores from which the dashboard reads.
package final class DataSources: Sendable {
    let client: RedlockClient
    package let stores: [WatchedStore]
    private let lockNodes: StoreDiagnosis.LockNodes
    private let elections: KnownElections = KnownElections()
    private let readingCount = Atomic(0)

    package init(client: RedlockClient, stores: [WatchedStore], lockNodes: StoreDiagnosis.LockNodes) {
        self.client = client
        self.stores = stores
        self.lockNodes = lockNodes
    }

    /// Reads a part without writing anything; a failure of one store does not hide the others.
    func read(_ part: Part, after previous: Reading?) async -> Reading {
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
        case .locks: await add { [try await LocksPanel(of: client)] }
        case .elections: await add { try await ElectionPanel.all(on: client, known: elections) }
        case .schedules: await addFromEachStore { try await SchedulePanel.all(in: $0, after: previous) }
        case .pools:
            for store in stores {
                var names: [String] = []
                await add(from: store.name) {
                    names = try await store.poolNames()
                    return []
                }
                // One pool that cannot be read does not hide the others.
                for name in names {
                    await add(from: store.name) { try await PoolPanel(name, in: store, client).map { [$0] } ?? [] }
                }
            }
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
                        store: store.name,
                        diagnosis: await StoreDiagnosis(of: store.url, beside: lockNodes, connect: store.connection)
                    )
                ]
            }
        }
        reading.wasInUse = previous?.isInUse ?? false
        return reading
    }
}

extension Optional {
    /// Returns the panel for the wrapped value, or an empty array if it is nil.
    fileprivate func panels(_ read: (Wrapped) async throws -> some Panel) async rethrows -> [any Panel] {
        guard let self else { return [] }
        return [try await read(self)]
    }
}
