// SPDX-License-Identifier: Apache-2.0

/// A non-escaping body that a child task can call.
///
/// It is `@unchecked Sendable`, because only one child task calls the body while the lender waits.
package final class BorrowedBody<Argument>: @unchecked Sendable {
    private var body: ((Argument) async throws -> Void)?

    /// Lends the body to an operation, whose child tasks must have ended when it returns.
    package static func lend(
        _ body: (Argument) async throws -> Void,
        isolation: isolated (any Actor)? = #isolation,
        to operation: (BorrowedBody) async throws -> Void
    ) async throws {
        try await withoutActuallyEscaping(body) { body in
            _ = isolation
            let borrowed: BorrowedBody = BorrowedBody()
            borrowed.body = body
            // A finished child task may release its captures late, which would let the body escape.
            defer { borrowed.body = nil }
            try await operation(borrowed)
        }
    }

    package func callAsFunction(_ argument: Argument) async throws { try await body?(argument) }
}
