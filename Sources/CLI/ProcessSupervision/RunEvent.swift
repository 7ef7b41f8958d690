// SPDX-License-Identifier: Apache-2.0

import CommandSupport

/// An input event for `Supervisor`.
package enum RunEvent: Sendable {
    case signal(Int32)
    case waiting(WaitReason)
    case acquired(Grant)
    /// The lock is about to expire, or has been lost.
    case leaseAtRisk
    /// The supervised process has finished its work under the lock, and is about to release it.
    case releaseRequested(ReleaseChannel.Request)
    /// A problem that does not end the wait for the lock.
    case warning(String)
    /// The lock is not held and will not be acquired; carries the library's error, if any.
    case finished((any Error)?)
}
