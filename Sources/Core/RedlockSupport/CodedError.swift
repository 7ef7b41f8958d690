// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset

/// An error whose localized description is its description.
public protocol DescribedError: LocalizedError, CustomStringConvertible {}

extension DescribedError {
    /// The same text as the description.
    public var errorDescription: String? { description }
}

/// An error that tells whether a retry can help.
///
/// A leader campaigns again after a transient error, and a saga does not retry a step after a permanent one. An error
/// that is neither needs an operator, as a full disk does. Conform the errors of your own driver to get the same.
public protocol RetryableError: Error {
    /// Whether the cause can end by itself, as an outage, a timeout or a conflict does.
    var isTransient: Bool { get }
    /// Whether the request itself is at fault, so that repairing the system would not make it succeed.
    var isPermanent: Bool { get }
}

extension RetryableError {
    /// By default, every error that is not transient is permanent.
    public var isPermanent: Bool { !isTransient }
}

/// An error with a code, which a `catch` clause can match, as in `catch RedlockError.timedOut`.
@dynamicMemberLookup
public protocol CodedError: DescribedError, RetryableError {
    /// The kinds of errors.
    associatedtype Code: ErrorCode

    /// The kind of error.
    var code: Code { get }
}

extension CodedError {
    /// The code with a name.
    public static subscript(dynamicMember name: KeyPath<Code.Type, Code>) -> Code { Code.self[keyPath: name] }
}

/// The kind of a ``CodedError``.
public protocol ErrorCode: Hashable, Sendable {}

extension ErrorCode {
    /// Returns whether the error has this code.
    @_disfavoredOverload
    public static func ~= (code: Self, error: any Error) -> Bool { (error as? any CodedError)?.code as? Self == code }
}
