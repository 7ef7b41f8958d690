// SPDX-License-Identifier: Apache-2.0

import Dispatch
package import NIOCore
import NIOPosix
import Synchronization

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// A private event loop that can park its thread briefly, and let another thread use the state that is confined to it.
///
/// Exactly one thread owns that state at a time. A borrower holds it for one call only, and the loop takes it back after
/// ``loanTime`` or as soon as work arrives, so no code of the application can keep it from running.
package final class LendableLoop: Sendable {
    private enum Phase { case running, parked, borrowed }

    /// `@unchecked Sendable`: its sender is blocked while it runs.
    private struct Errand: @unchecked Sendable {
        let run: () -> Void
        let done: DispatchSemaphore = DispatchSemaphore(value: 0)
    }

    private struct State {
        var phase: Phase = .running
        var isRecalled: Bool = false
        var wasBorrowed: Bool = false
        var queuedCount: Int = 0
        var errand: Errand?
    }

    package static let loanTime: Duration = idleTime * sliceCount
    /// A loan that is not used for this long ends early.
    private static let idleTime: Duration = .milliseconds(2)
    private static let sliceCount: Int = 4
    /// Threads are reused and never stopped, because a lease can submit work after its client has shut down.
    private static let pool: Mutex<(idle: [LendableLoop], remaining: Int)> = Mutex(([], 4))

    package let eventLoop: any EventLoop

    private let state: Mutex<State> = Mutex(State())
    private let wakeUp: WakeUpPipe = WakeUpPipe()

    init() { eventLoop = MultiThreadedEventLoopGroup(numberOfThreads: 1).next() }

    /// Reserves a loop until ``relinquish()``; nil if all are in use.
    package static func reserve() -> LendableLoop? {
        pool.withLock { pool in
            guard pool.idle.isEmpty, pool.remaining > 0 else { return pool.idle.popLast() }
            pool.remaining -= 1
            return LendableLoop()
        }
    }

    package func relinquish() { Self.pool.withLock { $0.idle.append(self) } }

    // MARK: From any thread

    /// Queues work on the loop, and ends a loan.
    package func execute(_ work: @escaping @Sendable () -> Void) {
        state.withLock { $0.queuedCount += 1 }
        eventLoop.execute { [self] in
            state.withLock { $0.queuedCount -= 1 }
            work()
        }
        recall()
    }

    package func recall() {
        if state.withLock({ !exchange(&$0.isRecalled, with: true) && $0.phase == .parked }) { wakeUp.signal() }
    }

    /// Runs the body as the owner of the loop's state, if the loop is parked.
    ///
    /// - Parameter body: returns whether the loop may stay parked.
    /// - Returns: whether the body ran.
    package func borrow(_ body: () -> Bool) -> Bool {
        let isGranted: Bool = state.withLock { state in
            guard state.phase == .parked, !state.isRecalled else { return false }
            (state.phase, state.wasBorrowed) = (.borrowed, true)
            return true
        }
        guard isGranted else { return false }
        let mayStay: Bool = body()
        let isRecalled: Bool = state.withLock { state in
            (state.phase, state.isRecalled) = (.parked, state.isRecalled || !mayStay)
            return state.isRecalled
        }
        if isRecalled { wakeUp.signal() }
        return true
    }

    // MARK: From the owner

    /// Runs work that SwiftNIO allows only on the loop's own thread, and waits for it.
    package func onOwnThread(_ work: @escaping () -> Void) {
        guard !eventLoop.inEventLoop else { return work() }
        let errand: Errand = Errand(run: work)
        state.withLock { state in
            precondition(state.phase == .borrowed, "the state of the loop is used without a loan")
            (state.errand, state.isRecalled) = (errand, true)
        }
        wakeUp.signal()
        errand.done.wait()
    }

    /// Parks the loop's thread for one loan, unless work is queued.
    ///
    /// - Parameter announce: wakes the likely borrower; it must not touch the state of the loop.
    package func lend(announcing announce: () -> Void) {
        let isParked: Bool = state.withLock { state in
            if state.queuedCount == 0 { (state.phase, state.isRecalled) = (.parked, false) }
            return state.phase == .parked
        }
        announce()
        guard isParked else { return }
        for _ in 0..<Self.sliceCount {
            wakeUp.wait(atMost: Self.idleTime)
            guard state.withLock({ exchange(&$0.wasBorrowed, with: false) && !$0.isRecalled }) else { break }
        }
        while true {
            let (phase, errand): (Phase, Errand?) = state.withLock { state in
                state.isRecalled = true
                if state.phase == .parked { state.phase = .running }
                return (state.phase, state.errand.take())
            }
            guard phase == .borrowed else { return }
            errand?.run()
            errand?.done.signal()
            wakeUp.wait(atMost: nil)
        }
    }
}

extension LendableLoop? {
    /// Runs work on the thread of the loop, where the owner of a loop that cannot be lent always is.
    package func onLoopThread(_ work: @escaping () -> Void) { self?.onOwnThread(work) ?? work() }
}
