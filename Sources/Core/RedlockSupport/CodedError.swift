// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset

/// An error with a code, which a `catch` clause can match, as in `catch RedlockError.timedOut`.
@dynamicMemberLookup
public protocol CodedError: LocalizedError, CustomStringConvertible {
    /// The kinds of errors.
    associatedtype Code: ErrorCode

    /// The kind of error.
    var code: Code { get }
}

extension CodedError {
    /// The code with a name.
    public static subscript(dynamicMember name: KeyPath<Code.Type, Code>) -> Code { Code.self[keyPath: name] }

    /// The same text as the description.
    public var errorDescription: String? { description }
}

/// The kind of a ``CodedError``.
public protocol ErrorCode: Hashable, Sendable {}

extension ErrorCode {
    /// Returns whether the error has this code.
    @_disfavoredOverload
    public static func ~= (code: Self, error: any Error) -> Bool { (error as? any CodedError)?.code as? Self == code }
}
