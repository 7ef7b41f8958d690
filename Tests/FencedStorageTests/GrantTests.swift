// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import Redlock
import TestSupport
import Testing

/// What a store must not see: names that it could take for others, and numbers that it cannot compare.
struct GrantTests {
    @Test(
        arguments: [
            ("", 1), ("a\nb", 1), ("a\n9007199254740992 victim", 1), ("a\0x", 1), ("a\u{1F}1", 1), ("a\u{9B}", 1),
            (FencedResource("a", slot: -1), 1), ("a", 0), ("a", -1), ("a", (1 << 53) + 1),
        ] as [(FencedResource, Int64)]
    )
    func impossibleGrantsAreRefused(_ resource: FencedResource, _ token: Int64) async throws {
        try await withFolder { folder in
            let store = FileGuard(path: folder.path + "/data")
            let error = await #expect(throws: StorageError.self) {
                try await store.write(ReceivedGrant(resource, FencingToken(rawValue: token)), "x".utf8)
            }
            #expect(error?.code == .invalidArgument)
            try await store.write(ReceivedGrant("good", FencingToken(rawValue: 1)), "y".utf8)
        }
    }

    @Test
    func grantsOfNothingAreRefused() async throws {
        struct Nothing: FencedGrant {
            let fencedResources: [FencedResource] = []
            let fencingToken = FencingToken(rawValue: 1)
        }
        try await withFolder { folder in
            await #expect(throws: StorageError.self) {
                try await FileGuard(path: folder.path + "/data").write(Nothing(), "x".utf8)
            }
        }
    }

    @Test("What was kept for a slot before resources had a type is found")
    func slotsKeepTheirKeys() {
        #expect(FencedResource("cranes", slot: 3).storageKey == "cranes\u{1F}3")
        #expect(FencedResource("cranes").storageKey == "cranes")
    }

    @Test("Names that look alike are different resources")
    func resourcesAreComparedByTheirBytes() {
        let (one, other) = (FencedResource("caf\u{E9}"), FencedResource("cafe\u{301}"))
        #expect(one.name == other.name)
        #expect(one != other && Set([one, other, one]).count == 2)
    }
}
