// SPDX-License-Identifier: Apache-2.0

/// What a task of a world leads to, for the simulation that waits for it.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
final class Opening<Value>: @unchecked Sendable {
    var value: Value?
}
