// SPDX-License-Identifier: Apache-2.0

/// The way in which a route accesses its session.
public struct SessionAccess: Hashable, Sendable {
    enum Kind: Hashable {
        case readOnly
        case merge(attempts: Int)
        case exclusive(wait: Duration, waiters: Int)
    }

    let kind: Kind

    /// Read-only access, which never locks or waits; a change throws `notAllowed`.
    public static let readOnly = SessionAccess(kind: .readOnly)

    /// Read-write access that merges concurrent changes by the rules of their keys.
    ///
    /// Nothing is locked or waited for. If a rule allows no merging, the request fails with `conflict`.
    public static let merge = SessionAccess(kind: .merge(attempts: 1))

    /// Returns merging access that reruns the handler after a conflict, so the handler must be safe to repeat.
    ///
    /// - Parameter attempts: The maximum number of runs; values below 1 count as 1.
    public static func merge(attempts: Int) -> SessionAccess {
        SessionAccess(kind: .merge(attempts: max(1, attempts)))
    }

    /// Returns access that runs one exclusive request per session at a time, in arrival order across all servers.
    ///
    /// It needs a lock client, and excludes neither other access modes nor visitors without a session. Avoid
    /// ``MergeRule/conflict`` keys, which can fail the request after its side effects.
    ///
    /// - Parameters:
    ///   - wait: The maximum wait for the lock before failing with `busy`; 5 s by default.
    ///   - waiters: The maximum number of waiting requests per session and server; 8 by default. More fail with `busy`.
    public static func exclusive(wait: Duration = .seconds(5), waiters: Int = 8) -> SessionAccess {
        SessionAccess(kind: .exclusive(wait: max(.zero, wait), waiters: max(0, waiters)))
    }

    var allowsChanges: Bool { kind != .readOnly }

    /// Whether the handler may run more than once for a request, so that it must be able to read the body again.
    public var mayRunAgain: Bool { attempts > 1 }

    var attempts: Int { if case .merge(let attempts) = kind { attempts } else { 1 } }
}
