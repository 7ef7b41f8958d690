// SPDX-License-Identifier: Apache-2.0

/// What a route does with the session of its requests.
public struct SessionAccess: Hashable, Sendable {
    enum Kind: Hashable {
        case readOnly
        case merge(attempts: Int)
        case exclusive(wait: Duration, waiters: Int)
    }

    let kind: Kind

    /// It reads: nothing is locked or waited for.
    public static let readOnly = SessionAccess(kind: .readOnly)

    /// It changes values, which are merged with the changes of other requests by the rules of their keys.
    ///
    /// Nothing is locked or waited for. If a rule allows no merging, the request fails with `conflict`.
    public static let merge = SessionAccess(kind: .merge(attempts: 1))

    /// The same for work that can be done again: after a conflict, the handler runs once more, with what the other request left.
    ///
    /// - Parameter attempts: how often it runs at most.
    public static func merge(attempts: Int) -> SessionAccess {
        SessionAccess(kind: .merge(attempts: max(1, attempts)))
    }

    /// It has the session alone among all routes with this access, on all servers, in the order in which requests came.
    ///
    /// - Parameters:
    ///   - wait: how long a request waits for its turn; then it fails with `busy`.
    ///   - waiters: how many requests of one session may wait on one server; more fail at once.
    public static func exclusive(wait: Duration = .seconds(5), waiters: Int = 8) -> SessionAccess {
        SessionAccess(kind: .exclusive(wait: max(.zero, wait), waiters: max(0, waiters)))
    }

    var allowsChanges: Bool { kind != .readOnly }

    /// Whether the handler may run more than once for a request, so that it must be able to read the body again.
    public var mayRunAgain: Bool { attempts > 1 }

    var attempts: Int { if case .merge(let attempts) = kind { attempts } else { 1 } }
}
