// SPDX-License-Identifier: Apache-2.0

// The API of 0.1.0 that later releases renamed or replaced.

public import Redlock

/// Declared in `Redlock`.
public typealias FencedGrant = Redlock.FencedGrant
/// Declared in `Redlock`.
public typealias ReceivedGrant = Redlock.ReceivedGrant
/// Declared in `Redlock`.
public typealias StaleGrantError = Redlock.StaleGrantError

/// The former name of `StorageError`.
@available(*, deprecated, renamed: "StorageError")
public typealias PostgreSQLGuardError = StorageError
/// The former name of `StorageError`.
@available(*, deprecated, renamed: "StorageError")
public typealias RedisGuardError = StorageError
/// The former name of `StorageError`.
@available(*, deprecated, renamed: "StorageError")
public typealias FileGuardError = StorageError
/// The error for a malformed grant.
@available(
    *,
    deprecated,
    message: "catch RedlockError with the code invalidArgument; this name matches every RedlockError"
)
public typealias InvalidGrantError = RedlockError

extension StorageError {
    /// The codes that the guards had.
    @available(*, deprecated, message: "use Code")
    public enum Kind: Hashable, Sendable {
        case invalidConnectionString, unreachable, refused, timedOut, outcomeUnknown
    }

    /// The code; those added since are `refused`.
    @available(*, deprecated, message: "use code")
    public var kind: Kind {
        switch code {
        case .invalidConnectionString: .invalidConnectionString
        case .unreachable: .unreachable
        case .timedOut: .timedOut
        case .outcomeUnknown: .outcomeUnknown
        default: .refused
        }
    }

    /// The file that an error of a ``FileGuard`` is about; empty for other errors.
    @available(*, deprecated, message: "the message names the file")
    public var path: String { file ?? "" }
}

extension FencedStore {
    /// Returns the highest token of the resource with this name or storage key.
    @_disfavoredOverload
    public func highestToken(of resource: String) async throws -> FencingToken? {
        try await highestToken(of: FencedResource(storageKey: resource))
    }

    /// Forwards to a store that takes only storage keys.
    @available(*, deprecated, message: "implement highestToken(of:) for a FencedResource")
    public func highestToken(of resource: FencedResource) async throws -> FencingToken? {
        try await highestToken(of: resource.storageKey)
    }
}
