// SPDX-License-Identifier: Apache-2.0

/// A session event on one server.
@nonexhaustive public enum SessionEvent: Hashable, Sendable {
    /// A user has signed in; the identifier is that of the new session.
    case signedIn(user: String, device: String?, SessionStatus.ID)
    /// A user has signed out.
    case signedOut(user: String, SessionStatus.ID)
    /// A user has signed out on all other devices.
    case signedOutEverywhere(user: String)
    /// A request failed with a session error.
    case requestFailed(route: String, SessionError)
}

extension SessionEvent: CustomStringConvertible {
    /// A one-line description of the event.
    public var description: String {
        switch self {
        case .signedIn(let user, let device, let id):
            "\(user) signed in" + (device.map { " on \($0)" } ?? "") + ", session \(id)"
        case .signedOut(let user, let id): "\(user) signed out, session \(id)"
        case .signedOutEverywhere(let user): "\(user) signed out on all other devices"
        case .requestFailed(let route, let error):
            "\(route.isEmpty ? "a request" : route) failed (\(error.code)): \(error)"
        }
    }
}
