// SPDX-License-Identifier: Apache-2.0

import Redlock
import TestSupport
import Testing

/// Repeats a refused call until its error names the holders, which a busy server may report too late.
func refusal(namingHolders count: Int = 1, of call: () async throws -> Void) async throws -> RedlockError? {
    var error: RedlockError?
    try await eventually("an error that names \(count) holders") {
        error = await #expect(throws: RedlockError.self) { try await call() }
        return error.map { $0.holder != nil && $0.otherHolders.count + 1 >= count } ?? true
    }
    return error
}
