// SPDX-License-Identifier: Apache-2.0
// swift-format-ignore-file: AllPublicDeclarationsHaveDocumentation

import Synchronization

/// A value that tasks of a test change together.
public final class Shared<Value: Sendable>: Sendable {
    private let content: Mutex<Value>

    public init(_ value: Value) { content = Mutex(value) }

    public var value: Value { content.withLock { $0 } }

    public func change(_ body: (inout Value) -> Void) { content.withLock { body(&$0) } }
}
