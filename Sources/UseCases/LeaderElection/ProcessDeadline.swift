// SPDX-License-Identifier: Apache-2.0

import PlatformLibc

/// A time at which the kernel ends this process, unless it is put off or taken back.
///
/// It needs no thread of the process, so that it also ends a process that is busy or stopped (`SIGSTOP`). Linux only:
/// elsewhere it does nothing.
final class ProcessDeadline: Sendable {
    #if os(Linux)
        /// The first timer of a process is number 0, which is nil here.
        private nonisolated(unsafe) let timer: timer_t?
        /// Whether the kernel gave a timer.
        private let isTimed: Bool

        init(in duration: Duration) {
            var event = sigevent()
            event.sigev_notify = Int32(SIGEV_SIGNAL)
            // A stopped process puts off every other signal.
            event.sigev_signo = SIGKILL
            var timer: timer_t?
            // Of the clock that runs on while the machine sleeps, as leases do.
            isTimed = timer_create(CLOCK_BOOTTIME, &event, &timer) == 0
            self.timer = timer
            set(in: duration)
        }

        deinit {
            if isTimed { timer_delete(timer) }
        }

        /// Ends the process after so long, and not at the time given before.
        func set(in duration: Duration) {
            let (seconds, attoseconds) = max(duration, .nanoseconds(1)).components
            arm(timespec(tv_sec: Int(seconds), tv_nsec: Int(attoseconds / 1_000_000_000)))
        }

        /// Lets the process go on.
        func clear() {
            // What stands for no time.
            arm(timespec())
        }

        private func arm(_ time: timespec) {
            guard isTimed else { return }
            var setting = itimerspec()
            setting.it_value = time
            timer_settime(timer, 0, &setting, nil)
        }
    #else
        init(in duration: Duration) {}
        func set(in duration: Duration) {}
        func clear() {}
    #endif
}
