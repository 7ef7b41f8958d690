// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// What one thread sets and all others see.
package final class AtomicFlag: Sendable {
    private let value = Atomic(false)

    package init() {}

    package var isSet: Bool { value.load(ordering: .acquiring) }

    package func set() { value.store(true, ordering: .releasing) }

    package func clear() { value.store(false, ordering: .releasing) }
}
