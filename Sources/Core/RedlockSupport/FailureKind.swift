// SPDX-License-Identifier: Apache-2.0

/// What a failure means to the caller of a service.
package enum FailureKind: Sendable {
    /// Another caller uses the resource, and a retry can succeed.
    case busy
    /// The request contradicts the current data, and a retry would too.
    case conflict
    /// There are more callers than capacity.
    case overloaded
    /// A server is down, and the request had no effect.
    case unavailable
    /// A server has failed, and the request may have had an effect.
    case interrupted
}

/// An error of this package that a service can pass on to its callers.
package protocol ClassifiedError: Error {
    /// The meaning to the caller; nil if the service itself is at fault.
    var failureKind: FailureKind? { get }
}

extension StaleGrantError: ClassifiedError {
    package var failureKind: FailureKind? { .conflict }
}
