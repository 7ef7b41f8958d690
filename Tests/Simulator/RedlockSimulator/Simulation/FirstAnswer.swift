// SPDX-License-Identifier: Apache-2.0

/// Has a task go on with the first answer of several.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
final class FirstAnswer<Answer: Sendable>: @unchecked Sendable {
    private var continuation: UnsafeContinuation<Answer, Never>?

    init(_ continuation: UnsafeContinuation<Answer, Never>) {
        self.continuation = continuation
    }

    func resume(_ answer: Answer) {
        continuation?.resume(returning: answer)
        continuation = nil
    }
}
