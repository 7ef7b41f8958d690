// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
public import RedlockSupport

/// An error thrown when an awaited condition is not met in time.
public struct WaitTimedOut: DescribedError {
    /// The timeout that elapsed.
    public let timeout: Duration

    /// A description of the last observed state.
    public let lastState: String

    /// A one-line description with the timeout and the last observed state.
    public var description: String {
        "the awaited state was not reached within \(timeout); last seen: \(lastState)"
    }
}
