// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

@testable import Redlock

/// What can be locked, and what nodes are asked for it.
@Suite
struct LockKindTests {
    @Test
    func severalNamesAreSortedAndEachCountsOnce() throws {
        let lock = try LockKind.exclusive(named: ["b", "a", "b"])
        #expect(lock == .several([ResourceName("a"), ResourceName("b")]))
        #expect(lock.resource == "a, b")
        #expect(try LockKind.exclusive(named: ["a", "a"]) == LockKind.exclusive(named: "a"))
        // By their bytes, as the nodes have it.
        #expect(try LockKind.exclusive(named: ["caf\u{E9}", "cafe\u{301}"]).names.count == 2)
    }

    @Test(arguments: [[], ["a", ""], ["a", "\n"], (0...64).map(String.init)])
    func refusesNames(_ names: [String]) {
        #expect(throws: RedlockError.self) { try LockKind.exclusive(named: names) }
    }

    @Test(arguments: [0, -1, 257, Int.max])
    func refusesCountsOfSlots(_ count: Int) {
        #expect(throws: RedlockError.self) { try LockKind.slot(named: "gpu", count: count) }
    }

    /// A lock, a shared lock and the slots of one name are different kinds; so are slots of different counts.
    @Test
    func kindsOfOneNameDiffer() throws {
        let locks: [LockKind] = [
            try .exclusive(named: "a"), try .shared(named: "a"), try .slot(named: "a", count: 2),
            try .slot(named: "a", count: 3),
            try .exclusive(named: ["a", "b"]),
        ]
        #expect(Set(locks).count == 5)
        #expect(Set(locks.map { QueueMember(client: ClientIdentifier(bits: 1), waitingFor: $0) }).count == 5)
    }

    /// No two of what can be locked have a key in common.
    @Test
    func keysOfDifferentThingsDiffer() {
        let profile = LockProfile.standard(prefix: "p:")
        let names = ["a", "0", "001:a", "slot:001:a", "lock:a", ":a"].flatMap { text -> [LockKind] in
            [.exclusive(ResourceName(text)), .slot(1, of: ResourceName(text)), .slot(255, of: ResourceName(text))]
        }
        let keys = names.flatMap { name in
            let keys = profile.keys(of: name)
            return [keys[.lock], keys[.readers]]
        }
        #expect(Set(keys).count == keys.count)
        for name in names { #expect(profile.lock(heldBy: Array(profile.keys(of: name)[.lock].utf8)) == name) }
        for key in ["p:slot:12:a", "p:slot:abc:a", "p:slot:+12:a", "p:slot:001:", "p:lock:", "p:token:a", "q:lock:a"] {
            #expect(profile.lock(heldBy: Array(key.utf8)) == nil, "\(key)")
        }
    }

    /// Clients of other versions use the same nodes.
    @Test
    func keysAreThoseThatAreDocumented() {
        let roles: [LockKeys.Role] = [.lock, .readers, .queue, .queueExpiry, .turn]
        let (profile, name) = (LockProfile.standard(prefix: "p:"), ResourceName("a"))
        let (lock, slot) = (profile.keys(of: .exclusive(name)), profile.keys(of: .slot(7, of: name)))
        #expect(
            (roles + [.grants, .holderToken]).map { lock[$0] }
                == ["p:lock:a", "p:readers:a", "p:queue:a", "p:queue-expiry:a", "p:turn:a", "p:records:a", "p:token:a"]
        )
        #expect(
            (roles + [.agreement]).map { slot[$0] } == [
                "p:slot:007:a", "p:slot-readers:007:a", "p:slot-queue:a", "p:slot-queue-expiry:a",
                "p:slot-turn:a", "p:slots:a",
            ]
        )
        #expect(LockProfile.compatible.keys(of: .exclusive(name))[.lock] == "a")
        #expect(profile.tokensKey == "p:tokens")
    }

    /// The buckets are a stored format: with other numbers, tokens could fall.
    @Test(arguments: [("a", 248), ("report", 2_676), ("invoices/2027", 1_239), ("größe", 4_072)])
    func aNameHasAFixedBucket(name: String, bucket: Int) {
        #expect(LockKind.exclusive(ResourceName(name)).bucket == bucket)
    }

    @Test(arguments: [("a", 0, 248), ("a", 7, 255), ("pool-1340", 0, 4_095), ("pool-1340", 255, 254)])
    func slotsHaveConsecutiveBuckets(name: String, slot: Int, bucket: Int) {
        #expect(LockKind.slot(slot, of: ResourceName(name)).bucket == bucket)
    }

    @Test
    func membersAndWakeUpsHaveOneForm() throws {
        let locks: [LockKind] = [
            try .exclusive(named: "a"), try .shared(named: "a"), try .exclusive(named: ["a", "b"]),
            try .slot(named: "a", count: 3),
        ]
        let members = locks.map { QueueMember(client: ClientIdentifier(bits: 0xAB), waitingFor: $0, number: 7) }
        #expect(members.map(\.text) == ["x", "s", "a7", "c3"].map { "00000000000000ab" + $0 })
        let wakeUp = try #require(QueueMember.WakeUp(message: Array("2 c3 p:slot-queue:a b".utf8)))
        #expect(wakeUp.rank == 2 && wakeUp.address == members[3].address(in: "p:slot-queue:a b"))
        for message in ["", "0", "not yet x p:queue:a", "-1 x p:queue:a", "100 x p:queue:a"] {
            #expect(QueueMember.WakeUp(message: Array(message.utf8)) == nil, "\(message)")
        }
    }

    @Test
    func identifiersOfClientsAreRead() throws {
        let identifier = ClientIdentifier(bits: 0xAB)
        #expect(identifier.rawValue == "00000000000000ab")
        #expect(ClientIdentifier("00000000000000ab") == identifier)
        for text in ["", "ab", "00000000000000AB", "00000000000000a\n", "00000000000000abc"] {
            #expect(ClientIdentifier(text) == nil)
        }
        let data = try JSONEncoder().encode([identifier])
        #expect(try JSONDecoder().decode([ClientIdentifier].self, from: data) == [identifier])
        #expect(throws: DecodingError.self) {
            try JSONDecoder().decode([ClientIdentifier].self, from: Data("[\"x\"]".utf8))
        }
    }
}
