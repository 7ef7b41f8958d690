// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset

/// What tells a request from all others, so that it has one effect and one answer, however often it is made.
///
/// Keep it with the order, or the delivery, before the first attempt.
public struct IdempotencyKey: Hashable, Sendable {
    /// The name: 1 to 200 bytes, without control characters.
    public let name: String
    /// When the request was made first.
    ///
    /// Keys are forgotten some day. A key from before that time is refused, as its request may have had its effect.
    public let created: Date

    /// The key of a request.
    ///
    /// - Parameters:
    ///   - name: such as `order-42`: never used for anything else.
    ///   - created: when the order was made, or the delivery came: the same at each attempt.
    public init(_ name: String, created: Date) {
        (self.name, self.created) = (name, created)
    }
}

extension IdempotencyKey {
    func validated() throws(StockError) -> IdempotencyKey {
        try Name(name).validate("a key")
        guard created.timeIntervalSince1970 > 0, created < .distantFuture else {
            throw StockError(.invalidArgument, "the key \(name) is dated \(created): use the date of the order")
        }
        return self
    }
}
