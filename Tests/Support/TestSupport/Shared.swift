// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// A value that tasks of a test change together.
package final class Shared<Value: Sendable>: Sendable {
    private let content: Mutex<Value>

    package init(_ value: Value) { content = Mutex(value) }

    package var value: Value { content.withLock { $0 } }

    package func change(_ body: (inout Value) -> Void) { content.withLock { body(&$0) } }
}
