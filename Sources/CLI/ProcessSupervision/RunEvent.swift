// SPDX-License-Identifier: Apache-2.0

import CommandSupport

/// What `Supervisor` hears about.
package enum RunEvent: Sendable {
    case signal(Int32)
    case waiting(Obstacle)
    case acquired(Grant)
    /// The lock will not be valid for much longer, or is lost.
    case endangered
    /// What goes wrong, and does not end the waiting.
    case warning(String)
    /// Nothing is held any more; with the error of the library, if there was one.
    case finished((any Error)?)
}
