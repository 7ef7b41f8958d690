// SPDX-License-Identifier: Apache-2.0

import Hiredis

/// The keys that a lock has on a node: the prefix, an infix that says what the key is for, and the name.
///
/// The name comes last, so that no two locks have a key in common. In the compatible profile a lock has one key, which
/// is its name.
package struct LockKeys: Sendable {
    /// What a key is for; scripts know it by the same word.
    package enum Role: String, Sendable {
        /// Holds the owner token of the holder that has the lock alone.
        case lock
        /// Holds the owner tokens of the readers, each with the time at which its share ends.
        case readers
        /// Holds the fencing token of a holder that does not hand the lock over.
        case holderToken
        /// Holds the waiting clients, by their tickets.
        case queue
        /// Holds the same clients, by when they are taken for gone.
        case queueExpiry
        /// Holds the client that was woken last, as long as it is its turn.
        case turn
        /// Holds how many slots there are, as their holders have agreed.
        case agreement
        /// Lists the last grants.
        case grants
    }

    /// What follows the prefix in the key of a node's own record.
    static let recordInfix = "node"

    package let profile: LockProfile
    package let lock: LockKind

    /// One key; of several names, that of the first.
    package subscript(role: Role) -> String { start(of: role) + lock.firstName.text }

    /// What precedes the name in a key.
    func start(of role: Role) -> String { profile.keyPrefix + infix(of: role) }

    /// Adds a key to a command, without putting its parts together first.
    func append(_ role: Role, to encoder: inout CommandEncoder) {
        encoder.append(profile.keyPrefix, infix(of: role), lock.firstName.text)
    }

    /// How many locks it is on a node: one for each name, and none for a slot until its number is known.
    package var lockCount: Int { lock.slotCount != nil && lock.slotNumber == nil ? 0 : lock.nameCount }

    /// The keys of one of these locks.
    package func part(_ index: Int) -> LockKeys { LockKeys(profile: profile, lock: lock.part(index)) }

    private func infix(of role: Role) -> String {
        guard profile.isStandard else { return "" }
        switch lock {
        case .exclusive, .shared, .several: return role.infix
        case .slot(_, _, let number):
            guard role.isOfOneSlot else { return role.slotInfix }
            guard let number else { preconditionFailure("a slot has keys of its own only when its number is known") }
            let digits = String(number)
            return role.slotInfix + String(repeating: "0", count: Self.slotDigitCount - digits.count) + digits + ":"
        }
    }

    // MARK: Slots

    /// The number of a slot is as long in every key, so that a pattern can tell where the name begins.
    static let slotDigitCount = 3

    /// What stands before the number of a slot in its key.
    func slotStart(of role: Role) -> String { profile.keyPrefix + role.slotInfix }

    /// What stands behind it.
    var slotEnd: String { ":" + lock.firstName.text }
}

extension LockKeys.Role {
    fileprivate var infix: String {
        switch self {
        case .lock: "lock:"
        case .readers: "readers:"
        case .holderToken: "token:"
        case .queue: "queue:"
        case .queueExpiry: "queue-expiry:"
        case .turn: "turn:"
        case .agreement: "slots:"
        case .grants: "records:"
        }
    }

    fileprivate var slotInfix: String {
        switch self {
        case .lock: "slot:"
        case .agreement: infix
        default: "slot-" + infix
        }
    }

    /// Whether each slot has such a key, and not all slots of a name one together.
    fileprivate var isOfOneSlot: Bool { self == .lock || self == .readers }
}

// MARK: Finding locks by their keys

extension LockProfile {
    /// What the keys begin with that are there while a lock is held; its name follows, behind the number if it is a slot.
    private var holdingPrefixes: [(start: String, isSlot: Bool)] {
        guard case .standard(let prefix) = self else { return [("", false)] }
        let (lock, readers) = (LockKeys.Role.lock, LockKeys.Role.readers)
        return [(prefix + lock.infix, false), (prefix + readers.infix, false), (prefix + lock.slotInfix, true)]
    }

    /// One pattern for all of these keys, for the locks whose names match a pattern; it matches other keys too.
    func holdingPattern(matching pattern: String) -> String {
        isStandard ? keyPrefix.escapedForPatterns + "*:" + pattern : pattern
    }

    /// The lock that is held while a key is there; nil for a key of something else.
    func lock(heldBy key: [UInt8]) -> LockKind? {
        guard let (start, isSlot) = holdingPrefixes.first(where: { key.starts(with: $0.start.utf8) }) else {
            return nil
        }
        let rest = key.dropFirst(start.utf8.count)
        let text = String(decoding: rest.dropFirst(isSlot ? LockKeys.slotDigitCount + 1 : 0), as: UTF8.self)
        // What other programs have put there may be no name.
        guard let name = try? ResourceName(validating: text) else { return nil }
        guard isSlot else { return .exclusive(name) }
        let digits = rest.prefix(LockKeys.slotDigitCount)
        guard digits.allSatisfy((UInt8(ascii: "0")...UInt8(ascii: "9")).contains) else { return nil }
        return Int(String(decoding: digits, as: UTF8.self)).map { .slot($0, of: name) }
    }
}
