// SPDX-License-Identifier: Apache-2.0

public import RedlockSupport

/// A store that records the highest fencing token of each resource and atomically rejects writes with a lower one.
///
/// A holder can be paused before a write and resume after its successor has written. That late write changes nothing
/// and throws `StaleGrantError`. Send every write through the store, and read the data that it depends on inside it.
///
/// An implementation must meet these requirements, which `FencedStoreConformance` in `RedlockTesting` tests:
/// - Accept a token equal to or higher than the highest, and record it. One holder can write many times.
/// - Reject a lower token without changing anything.
/// - Compare, write and record atomically. A store that cannot roll back records the token first, so that a crash
///   leaves at most the token of a failed write, which rejects only stale holders.
/// - Compare the `storageKey` of resources byte by byte.
///
/// Tokens are lost or restored together with the data.
public protocol FencedStore: Sendable {
    /// The operation that the store runs atomically with the token check, such as statements or a command.
    associatedtype Write: Sendable

    /// Applies a write unless a holder with a higher token has already written.
    ///
    /// - Throws: `StaleGrantError` if the token is stale, or an error of the store.
    func apply(_ write: Write, under grant: some FencedGrant) async throws

    /// Returns the highest token recorded for a resource, or `nil` if there is none.
    ///
    /// - Parameter resource: An element of `FencedGrant.fencedResources`.
    func highestToken(of resource: FencedResource) async throws -> FencingToken?

}
