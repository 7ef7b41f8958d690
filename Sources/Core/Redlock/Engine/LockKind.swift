// SPDX-License-Identifier: Apache-2.0

/// What a client wants to lock, or has locked, and how: the one form of it from a call to the script on a node.
///
/// What each kind must decide is a `switch` without a `default`, here and beside the scripts: the compiler finds each one
/// that lacks a new kind. What only several names have, or only slots, is nil for all other kinds.
package enum LockKind: Hashable, Sendable {
    /// One name, for one holder alone.
    case exclusive(ResourceName)
    /// One name, together with all other holders that share it.
    case shared(ResourceName)
    /// Several names at once, for one holder alone; sorted, each once, two at least.
    case several([ResourceName])
    /// One of so many slots of a name. Its number is known once nodes have granted one.
    case slot(ResourceName, count: Int, number: Int? = nil)

    /// How many slots there can be under one name: scripts look at one after the other.
    package static let maximumSlotCount = 256

    /// The exclusive lock of one name or several, in the given order.
    package init(unchecked names: [String]) {
        self = names.count == 1 ? .exclusive(ResourceName(names[0])) : .several(names.map { ResourceName($0) })
    }

    /// How many names can be locked at once.
    static let maximumNameCount = 64

    // MARK: What it is

    /// The names, sorted.
    package var names: [ResourceName] {
        switch self {
        case .exclusive(let name), .shared(let name), .slot(let name, _, _): [name]
        case .several(let names): names
        }
    }

    /// The only name, or the first of several.
    var firstName: ResourceName {
        switch self {
        case .exclusive(let name), .shared(let name), .slot(let name, _, _): name
        case .several(let names): names[0]
        }
    }

    var nameCount: Int {
        if case .several(let names) = self { names.count } else { 1 }
    }

    /// What is locked, for people to read.
    package var resource: String {
        if case .several(let names) = self { names.map(\.text).joined(separator: ", ") } else { firstName.text }
    }

    /// The same, with the number of the slot if it is one.
    var title: String { slotNumber.map { "\(resource) slot \($0)" } ?? resource }

    /// How many waiters may get it at once when its holders have died.
    ///
    /// It tunes waiting, and limits nothing.
    var seatCount: Int {
        switch self {
        case .exclusive, .several, .shared: 1
        case .slot(_, let count, _): count
        }
    }

    /// Whether only one task of all has it at a time, so that the tasks of one client can hand it over to each other.
    var isForOneHolder: Bool {
        switch self {
        case .exclusive, .several: true
        case .shared, .slot: false
        }
    }

    /// Whether nodes can grant it in the order in which clients asked for it.
    package var supportsFairness: Bool {
        switch self {
        case .exclusive, .slot: true
        case .shared, .several: false
        }
    }

    /// Whether nodes can keep a record of its grants.
    package var supportsGrantRecords: Bool {
        switch self {
        case .exclusive: true
        case .shared, .several, .slot: false
        }
    }

    /// Whether it is a share: it has no fencing token, and its waiters are woken together.
    package var isShared: Bool {
        switch self {
        case .shared: true
        case .exclusive, .several, .slot: false
        }
    }

    // MARK: Slots

    /// How many slots there are; nil for the other kinds.
    package var slotCount: Int? {
        switch self {
        case .slot(_, let count, _): count
        case .exclusive, .shared, .several: nil
        }
    }

    /// The number of the slot; nil until it is known, and for the other kinds.
    var slotNumber: Int? {
        if case .slot(_, _, let number) = self { number } else { nil }
    }

    /// The same with another number of the slot, or with none, as a waiter asks for it.
    package func withSlotNumber(_ number: Int?) -> LockKind {
        if case .slot(let name, let count, _) = self { .slot(name, count: count, number: number) } else { self }
    }

    /// One slot, to look at it or to release it, where it is not known how many there are.
    static func slot(_ number: Int, of name: ResourceName) -> LockKind {
        .slot(name, count: number + 1, number: number)
    }

    static func slots(_ numbers: Range<Int>, of name: ResourceName) -> [LockKind] {
        numbers.map { slot($0, of: name) }
    }

    // MARK: One beside another

    /// Of several names, the one at an index, to be had alone; any other kind as it is.
    func part(_ index: Int) -> LockKind {
        if case .several(let names) = self { .exclusive(names[index]) } else { self }
    }

    /// A name for which the two compete; nil if there is none.
    ///
    /// Slots have names of their own.
    func commonName(with other: LockKind) -> ResourceName? {
        (slotCount == nil) == (other.slotCount == nil) ? names.first(where: other.names.contains) : nil
    }

    /// Whether a holder of this has all that the other asks for.
    func covers(_ other: LockKind) -> Bool {
        isShared == other.isShared && commonName(with: other) != nil && other.names.allSatisfy(names.contains)
    }
}

// MARK: From what callers give

extension LockKind {
    /// One name, for one holder alone.
    static func exclusive(named name: String) throws(RedlockError) -> LockKind {
        .exclusive(try ResourceName(validating: name))
    }

    /// One name, together with other readers.
    static func shared(named name: String) throws(RedlockError) -> LockKind {
        .shared(try ResourceName(validating: name))
    }

    /// One of so many slots.
    static func slot(named name: String, count: Int) throws(RedlockError) -> LockKind {
        let name = try ResourceName(validating: name)
        guard (1...maximumSlotCount).contains(count) else {
            let message = "a limit of \(count) slots is out of range; it must be 1 to \(maximumSlotCount)"
            throw RedlockError(.invalidArgument, message)
        }
        return .slot(name, count: count)
    }

    /// All of the names at once, for one holder alone.
    static func exclusive(named names: [String]) throws(RedlockError) -> LockKind {
        guard !names.isEmpty else { throw RedlockError(.invalidArgument, "there is no name to lock") }
        let sorted = Set(try names.map(ResourceName.init(validating:))).sorted()
        guard sorted.count <= maximumNameCount else {
            let message = "\(sorted.count) names are to be locked at once, and at most \(maximumNameCount) are allowed"
            throw RedlockError(.invalidArgument, message)
        }
        return sorted.count == 1 ? .exclusive(sorted[0]) : .several(sorted)
    }

    /// Throws for options that do not go with this kind, or with the profile.
    func validate(_ options: LockOptions, in profile: LockProfile) throws(RedlockError) {
        if options.isFair, !profile.isStandard {
            throw RedlockError(.invalidArgument, "the compatible profile has no fair locks")
        }
        if options.isFair, !supportsFairness {
            let message = "a shared or multi-name lock cannot be fair"
            throw RedlockError(.invalidArgument, message)
        }
        if options.recordedGrants > 0, !supportsGrantRecords || !profile.isStandard {
            throw RedlockError(
                .invalidArgument,
                "grants are recorded only for a single exclusive lock, and not in the compatible profile"
            )
        }
    }
}
