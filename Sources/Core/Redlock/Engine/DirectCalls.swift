// SPDX-License-Identifier: Apache-2.0

internal import LockCore
internal import NIOCore
internal import RedisTransport
internal import Synchronization

/// Lets a lone caller run the engine on its own thread, which saves both thread switches of a call.
///
/// After a fast call with nothing else in flight, the loop is lent. A call that arrives during the loan writes its command and
/// polls for the reply itself. Anything slower or concurrent ends the loan, and completes on the loop as usual.
///
/// `@unchecked Sendable`: its variables belong to the owner of the loop's state.
final class DirectCalls: @unchecked Sendable {
    /// A slower call would block a thread of the cooperative pool for little gain.
    private static let longestCallNanoseconds: Int64 = 700_000

    let loop: LendableLoop
    /// Both are set until the engine disconnects.
    @exclusivity(unchecked) var engine: LockEngine?
    var links: [NodeLink] = []
    @exclusivity(unchecked) private var sockets: LentSockets?
    @exclusivity(unchecked) private var resumptions: [() -> Void] = []
    @exclusivity(unchecked) private var lastShortTimer: Instant = Instant(nanoseconds: 0)
    /// How many of the next completions offer no loan, because tasks run on the loop itself.
    private let bypassCount: Atomic<Int> = Atomic(0)

    init(_ loop: LendableLoop) { self.loop = loop }

    deinit { loop.relinquish() }

    func taskWasEnqueued() { bypassCount.store(256, ordering: .relaxed) }

    /// Keeps loans from delaying a timer that is due soon.
    func timerWasSet(at due: Instant, inNanoseconds delay: Int64) {
        guard delay < 2 * LendableLoop.loanTime.nanoseconds else { return }
        lastShortTimer = max(lastShortTimer, due)
        loop.recall()
    }

    /// Resumes a caller; after a fast call, at the end of this tick, when the loop can be lent to it.
    func complete(callBegunAt start: Instant, _ resume: @escaping () -> Void) {
        guard sockets == nil, let now = engine?.context.now, start.nanoseconds(until: now) < Self.longestCallNanoseconds
        else { return resume() }
        guard bypassCount.load(ordering: .relaxed) <= 0 else {
            bypassCount.subtract(1, ordering: .relaxed)
            return resume()
        }
        resumptions.append(resume)
        if resumptions.count == 1 { loop.eventLoop.execute { self.resumeCallers() } }
    }

    private func resumeCallers() {
        let callers: [() -> Void] = exchange(&resumptions, with: [])
        if callers.count == 1, mayLend { sockets = LentSockets(links) }
        guard sockets != nil else {
            for resume in callers { resume() }
            return
        }
        loop.lend(announcing: callers[0])
        sockets.take()?.withdraw()
    }

    private var mayLend: Bool {
        guard let engine, !engine.context.isShuttingDown else { return false }
        let now: Instant = engine.context.now
        return now > lastShortTimer
            && engine.context.quorum.isReached(by: engine.sender.idleNodes) && !engine.waitingRoom.wakeUps.hasLines
            && engine.keeper.nextDue > now.advanced(byNanoseconds: 2 * LendableLoop.loanTime.nanoseconds)
    }

    /// Starts a call on this thread, and polls until it is done or has taken too long.
    ///
    /// - Returns: false, without starting it, if the loop is not on loan.
    func run(_ start: () -> Void, until isDone: () -> Bool) -> Bool {
        loop.borrow {
            start()
            guard let engine, let sockets else { return false }
            let end: Instant = engine.context.now.advanced(byNanoseconds: Self.longestCallNanoseconds)
            while !isDone() {
                guard engine.sender.idleNodes != engine.sender.connectedNodes, engine.context.now < end,
                    sockets.receive()
                else { return false }
            }
            return true
        }
    }
}
