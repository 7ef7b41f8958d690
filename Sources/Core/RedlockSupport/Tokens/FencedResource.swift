// SPDX-License-Identifier: Apache-2.0

/// The lock or semaphore slot to which a fencing token applies.
///
/// ```swift
/// let stock = FencedResource("stock/berlin")
/// let third = FencedResource("cranes", slot: 2)
/// ```
///
/// Two are equal if the bytes of their names are, as for the locks themselves. The tokens of one slot mean nothing for
/// another.
public struct FencedResource: Hashable, Sendable {
    /// The name that is locked.
    public let name: String
    /// The number of the slot, from 0; nil for a lock.
    public let slot: Int?

    /// Creates a resource for a lock, or for one slot of a semaphore.
    public init(_ name: String, slot: Int? = nil) {
        self.name = name
        self.slot = slot
    }

    /// The unique key under which a store keeps the resource's token.
    ///
    /// For a lock it is the name; for a slot the number follows, behind a control character, which no name has.
    public var storageKey: String { slot.map { "\(name)\u{1F}\($0)" } ?? name }

    /// Compares the names by their bytes.
    public static func == (one: FencedResource, other: FencedResource) -> Bool {
        one.slot == other.slot && one.name.hasSameBytes(as: other.name)
    }

    /// Hashes the bytes of the name.
    public func hash(into hasher: inout Hasher) {
        name.hashBytes(into: &hasher)
        hasher.combine(slot)
    }
}

extension FencedResource: ExpressibleByStringLiteral {
    /// Creates a resource for the named lock.
    public init(stringLiteral name: String) {
        self.init(name)
    }
}

extension FencedResource: CustomStringConvertible {
    /// The name in quotation marks, and the number of the slot if it is one.
    public var description: String {
        slot.map { "\"\(name.printable())\" slot \($0)" } ?? "\"\(name.printable())\""
    }
}
