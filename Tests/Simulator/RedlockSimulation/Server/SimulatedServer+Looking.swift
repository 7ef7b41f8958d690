// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Access to the keys of a server from outside of the simulated world.
extension SimulatedServer {
    /// What a key holds; nil if it is not there or holds no text.
    package func value(at key: String) -> String? {
        keys.now = clock()
        return keys.entry(key)?.value.string
    }

    package var record: String? { value(at: "redlock:node") }

    /// Every lock, slot and set of readers.
    package var locks: [(name: String, isShared: Bool, ttlMilliseconds: Int64)] {
        keys.now = clock()
        return [("redlock:lock:", 0), ("redlock:readers:", 0), ("redlock:slot:", 4)].flatMap { prefix, slotLength in
            keys.names(beginningWith: prefix).map { key in
                (
                    String(key.dropFirst(prefix.count + slotLength)), prefix == "redlock:readers:",
                    lifeMilliseconds(at: key) ?? 0
                )
            }
        }
    }

    /// The owner tokens under which something is locked, alone or together; or one slot of it.
    package func owners(of resource: String, slot: Int? = nil) -> [String] {
        keys.now = clock()
        if let slot { return keys.entry("redlock:slot:00\(slot):" + resource)?.value.string.map { [$0] } ?? [] }
        let owner = keys.entry("redlock:lock:" + resource)?.value.string
        guard case .scores(let shares)? = keys.entry("redlock:readers:" + resource)?.value else {
            return owner.map { [$0] } ?? []
        }
        let now = Double(keys.nowMilliseconds)
        return shares.names(above: now) + (owner.map { [$0] } ?? [])
    }

    /// How long a key still lives, in milliseconds; the longest that there is if it does not end, nil if it is not there.
    package func lifeMilliseconds(at key: String) -> Int64? {
        keys.now = clock()
        return keys.entry(key).map(lifeMilliseconds)
    }

    /// Both.
    func valueAndLife(at key: String) -> (value: String?, lifeMilliseconds: Int64?) {
        keys.now = clock()
        guard let entry = keys.entry(key) else { return (nil, nil) }
        return (entry.value.string, lifeMilliseconds(of: entry))
    }

    private func lifeMilliseconds(of entry: SimulatedKeys.Entry) -> Int64 {
        entry.endMilliseconds == .max ? .max : entry.endMilliseconds - keys.nowMilliseconds
    }

    /// The lowest number that the next token of a lock exceeds, whatever the clock says.
    package func tokenBound(of resource: String) -> Int64 {
        let counter: Int64 = value(at: "redlock:fence:\(resource)").flatMap { Int64($0) } ?? 0
        guard case .fields(let fields)? = keys.entry("redlock:tokens")?.value else { return counter }
        let names: [String] = [TokenBuckets.floorField, "\(LockKind(unchecked: [resource]).bucket)"]
        return names.compactMap { fields[$0].flatMap { Int64($0) } }.reduce(counter, max)
    }

    /// Deletes a key, as an operator may.
    package func delete(_ key: String) {
        keys.now = clock()
        _ = keys.remove(key)
    }
}

// MARK: Databases

extension SimulatedServer {
    /// Makes it another database of a server: keys of its own, and one process.
    package func becomeDatabase(ofServerOf other: SimulatedServer) {
        runID = other.runID
    }
}
