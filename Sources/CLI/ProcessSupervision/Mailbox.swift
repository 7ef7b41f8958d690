// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import DequeModule
import Foundation
import Redlock
import Synchronization

/// Hands values from any thread to one thread that may wait for them (which a task of the concurrency pool must not).
///
/// It waits by a clock that cannot be set. Semaphores of the system use the wall clock: if that were set back
/// meanwhile, the supervisor of a command would sleep beyond the end of its lock.
package final class Mailbox<Message: Sendable>: Sendable {
    private let messages = Mutex<Deque<Message>>([])
    private let wakeUp: WakeUpPipe

    package init() throws { wakeUp = try WakeUpPipe() }

    package func post(_ message: Message) {
        messages.withLock { $0.append(message) }
        wakeUp.signal()
    }

    /// The oldest message, or nil when none came within the time; without a time it waits for ever.
    package func next(within timeout: Duration? = nil) -> Message? {
        let end = timeout.map { ContinuousClock.now + max(.zero, min($0, .seconds(3_600))) }
        while true {
            if let message = messages.withLock({ $0.popFirst() }) { return message }
            let remaining = end.map { ContinuousClock.now.duration(to: $0) }
            if let remaining, remaining <= .zero { return nil }
            wakeUp.wait(atMost: remaining)
        }
    }
}

/// Lets tasks wait until something has happened, once.
///
/// A cancelled task goes on waiting: what it waits for (the end of a child process) comes in any case, and must be
/// waited for.
package final class Gate: Sendable {
    private enum State {
        case closed([CheckedContinuation<Void, Never>])
        case open
    }

    private let state = Mutex(State.closed([]))

    package init() {}

    package func open() {
        let waiting = state.withLock { state -> [CheckedContinuation<Void, Never>] in
            guard case .closed(let waiting) = state else { return [] }
            state = .open
            return waiting
        }
        for continuation in waiting { continuation.resume() }
    }

    package var isOpen: Bool {
        if case .open = state.withLock({ $0 }) { true } else { false }
    }

    package func wait() async {
        await withCheckedContinuation { continuation in
            let isOpen = state.withLock { state -> Bool in
                guard case .closed(let waiting) = state else { return true }
                state = .closed(waiting + [continuation])
                return false
            }
            if isOpen { continuation.resume() }
        }
    }
}
