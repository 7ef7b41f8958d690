// SPDX-License-Identifier: Apache-2.0

// The API and behaviour that later releases renamed or replaced.

public import Redlock
import Synchronization

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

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

extension StorageError {
    private static let legacyCodes: Atomic<Bool> = Atomic(
        getenv("REDLOCK_LEGACY_STORE_ERRORS").map { String(cString: $0) } == "1"
    )

    /// Whether every module of this process reports permanent store errors as `storeUnavailable`, as 0.2.0 did.
    ///
    /// The default is false, unless the environment has `REDLOCK_LEGACY_STORE_ERRORS=1`.
    public static var reportsRejectionsAsUnavailable: Bool {
        get { legacyCodes.load(ordering: .relaxed) }
        set { legacyCodes.store(newValue, ordering: .relaxed) }
    }
}

/// The store whose default `highestToken` is forwarding to the other overload.
private let forwardingStore: TaskLocal<ObjectIdentifier?> = TaskLocal(wrappedValue: nil)

extension FencedStore {
    /// Returns the highest token of the resource with this name or storage key.
    @_disfavoredOverload
    public func highestToken(of resource: String) async throws -> FencingToken? {
        guard forwardingStore.get() != ObjectIdentifier(Self.self) else {
            throw StorageError(.invalidArgument, "\(Self.self) must implement highestToken(of:) for a FencedResource")
        }
        return try await highestToken(of: FencedResource(storageKey: resource))
    }

    /// Forwards to a store that takes only storage keys.
    @available(*, deprecated, message: "implement highestToken(of:) for a FencedResource")
    public func highestToken(of resource: FencedResource) async throws -> FencingToken? {
        try await forwardingStore.withValue(ObjectIdentifier(Self.self)) {
            try await highestToken(of: resource.storageKey)
        }
    }
}
