// SPDX-License-Identifier: Apache-2.0

/// Values by their names, which know which of them have changed since they were read.
struct TrackedRecords<Value: Hashable & Sendable & Codable>: Sendable {
    private(set) var byName: [String: Value] = [:]
    private(set) var changedNames: Set<String> = []

    /// In no order.
    var all: some Collection<Value> { byName.values }

    subscript(name: String) -> Value? {
        get { byName[name] }
        set {
            guard byName[name] != newValue else { return }
            byName[name] = newValue
            changedNames.insert(name)
        }
    }

    /// Takes what was read.
    mutating func load(_ value: Value?, as name: String) { byName[name] = value }

    /// Notes that all of it was written.
    mutating func forgetChanges() { changedNames = [] }
}
