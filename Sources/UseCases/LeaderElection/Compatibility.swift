// SPDX-License-Identifier: Apache-2.0

// The API of 0.1.0 that later releases renamed or replaced.

import Redlock

/// Gives ``LeaderElector`` a second property named `events`, which a type can only inherit.
public protocol ElectionEventStreaming {}

extension LeaderElector: ElectionEventStreaming {}

extension ElectionEventStreaming where Self == LeaderElector {
    /// The events from now on, as a stream.
    @available(*, deprecated, message: "use events.subscribe()")
    @_disfavoredOverload public var events: AsyncStream<ElectionEvent> {
        (self.events as EventSequence<ElectionEvent>).subscribe()
    }
}
