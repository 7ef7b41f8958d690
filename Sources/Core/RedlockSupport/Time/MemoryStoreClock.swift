// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// The clock of an in-memory store, which follows the first lock client that uses the store, as that may run in virtual time.
package final class MemoryStoreClock: Sendable {
    private struct Source { let wallTime: @Sendable () -> Duration }

    private let source: Mutex<Source?>

    /// - Parameter wallTime: a clock that no client replaces.
    package init(_ wallTime: (@Sendable () -> Duration)?) { source = Mutex(wallTime.map(Source.init)) }

    package var now: UnixTime {
        UnixTime(milliseconds: (source.withLock { $0 }?.wallTime() ?? Runtime.system.wallTime()).milliseconds)
    }

    package func follow(_ runtime: Runtime) { source.withLock { $0 = $0 ?? Source(wallTime: runtime.wallTime) } }
}
