// SPDX-License-Identifier: Apache-2.0

import PlatformLibc

/// A pipe from this process to itself: a write wakes the waiting thread.
///
/// Unlike that of a semaphore, its timeout does not depend on the wall clock.
package final class WakeUpPipe: Sendable {
    /// Readable after a signal, for a thread that polls other descriptors too.
    package let readEnd: Int32
    private let writeEnd: Int32

    package init() throws(SystemCallError) {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { throw SystemCallError("a pipe cannot be created") }
        for end in ends {
            _ = fcntl(end, F_SETFD, FD_CLOEXEC)
            _ = fcntl(end, F_SETFL, O_NONBLOCK)
        }
        (readEnd, writeEnd) = (ends[0], ends[1])
    }

    deinit {
        close(readEnd)
        close(writeEnd)
    }

    /// A pipe that is full wakes as well.
    package func signal() {
        var byte: UInt8 = 0
        while write(writeEnd, &byte, 1) < 0, errno == EINTR {}
    }

    /// Returns when there was a signal since the last wait, when the time is over, or somewhat earlier.
    package func wait(atMost duration: Duration?) {
        var descriptor = pollfd(fd: readEnd, events: Int16(POLLIN), revents: 0)
        // Rounded up, so that the last millisecond is not spent in a loop.
        let milliseconds = duration.map { Int32(clamping: Int(($0 / .milliseconds(1)).rounded(.up))) } ?? -1
        guard poll(&descriptor, 1, milliseconds) > 0 else { return }
        var bytes = [UInt8](repeating: 0, count: 64)
        _ = read(readEnd, &bytes, bytes.count)
    }
}
