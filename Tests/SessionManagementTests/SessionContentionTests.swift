// SPDX-License-Identifier: Apache-2.0

import Synchronization
import TestSupport
import Testing

@testable import SessionManagement

struct SessionContentionTests {
    /// Counts the requests to a store.
    private final class CountingStorage: SessionStorageWrapper {
        let sessions: any SessionStorage
        let count = Atomic(0)

        init(_ sessions: any SessionStorage) { self.sessions = sessions }

        func read(_ digest: SessionDigest) async throws -> SessionSnapshot {
            count.add(1, ordering: .relaxed)
            return try await sessions.read(digest)
        }

        func writeIfUnchanged(_ writes: [SessionWrite]) async throws -> Bool {
            count.add(1, ordering: .relaxed)
            return try await sessions.writeIfUnchanged(writes)
        }
    }

    @Test(arguments: StoreKind.allCases)
    func sixtyConcurrentUpdatesTakeFewRequestsEach(_ kind: StoreKind) async throws {
        try await kind.withStorage { open in
            let storage = CountingStorage(try await open())
            let (sessions, browser) = (try SessionManager(store: SessionStore(storage)), Browser())
            try await browser.request(sessions) { try $0.update(.views) { $0 += 1 } }
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<60 {
                    group.addTask { try await browser.copy.request(sessions) { try $0.update(.views) { $0 += 1 } } }
                }
            }
            let count = storage.count.load(ordering: .relaxed)
            #expect(count < 8 * 60)
            try await browser.request(sessions) { try $0.update(.views) { #expect($0 == 61) } }
        }
    }

    @Test(arguments: StoreKind.allCases)
    func sessionsOnSeveralPagesAreEachVisitedOnce(_ kind: StoreKind) async throws {
        try await kind.withStorage { open in
            let store = SessionStore(try await open())
            let sessions = try SessionManager(store: store)
            for _ in 0..<1_050 { try await Browser().request(sessions) { try $0.update(.views) { $0 += 1 } } }
            var identifiers: [String] = []
            try await store.forEachLiveSession { identifiers.append($0.id) }
            #expect(identifiers.count == 1_050 && Set(identifiers).count == 1_050)
        }
    }
}
