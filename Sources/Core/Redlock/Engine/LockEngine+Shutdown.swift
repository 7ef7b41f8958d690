// SPDX-License-Identifier: Apache-2.0

import LockCore
import Synchronization

extension LockEngine {
    /// Refuses new work, and calls back when the holders have finished or the grace has passed.
    func awaitHolders(graceNanoseconds: Int64, completion: @escaping () -> Void) {
        refuseWork()
        unfinished.whenIdle(until: context.now.advanced(byNanoseconds: graceNanoseconds), completion)
    }

    /// Ends all leases, and disconnects when their holders have released them; see `RedlockClient.shutdown`.
    func shutDown(completion: @escaping () -> Void) {
        refuseWork()
        let latestExpiry: Instant = keeper.all.map(\.validUntil).max() ?? context.now
        for lease in keeper.all { endForShutdown(lease) }
        let responseDeadline: Instant = context.now.advanced(byNanoseconds: context.nodeTimeoutNanoseconds * 2)
        unfinished.whenIdle(until: max(latestExpiry, responseDeadline)) { [self] in
            releases.whenRetriesHaveEnded { [self] in disconnectWhenDrained(completion) }
        }
    }

    /// Tells the holder of a lease to stop once the grace has passed; may be called from any thread.
    ///
    /// A body keeps its lease until it returns. The holder of another lease can only be told through its loss.
    func stopWork(under lease: HeldLease, after grace: Duration) {
        submit { engine in
            _ = engine.context.schedule(inNanoseconds: grace.nanoseconds) {
                guard let canceller = lease.canceller else { return engine.endForShutdown(lease) }
                canceller.cancel()
            }
        }
    }

    /// Ends a lease, but leaves its release to the holder, because only that knows when the work has stopped.
    private func endForShutdown(_ lease: HeldLease) {
        if lease.beginAwaitingRelease() { unfinished.bodyBegan() }
        keeper.markLost(lease, .shutDown)
        unfinished.notifyIfIdle()
    }

    /// Disconnects once the nodes have replied to all pending commands.
    ///
    /// A release completes at a quorum, before the other nodes have read it, and closing a connection discards unread
    /// commands.
    private func disconnectWhenDrained(_ completion: @escaping () -> Void) {
        context.throttle.run(.acquire) { [self] in
            wakeUps.lane.whenDrained { [self] in
                sender.whenDrained { [self] in
                    disconnect()
                    completion()
                }
            }
        }
    }

    /// Stops the engine immediately, for use when no caller remains to await a graceful shutdown.
    func stopImmediately() {
        refuseWork()
        keeper.markAllLost(.shutDown)
        disconnect()
    }

    func refuseWork() {
        context.isShuttingDown = true
        resumeWaitersForNodes()
        locks.failAll()
    }

    private func disconnect() {
        wakeUps.lane.close()
        // This sends the commands that remove the failed waiters from the nodes' queues.
        sender.flush()
        admission.stop()
        context.environment.disconnect()
        if admission.root == nil { context.reporter.events.close() }
        releases.stop()
        keeper.onLeaseLost = nil
        sender.stop()
        admission.observer = nil
        isDisconnected.store(true, ordering: .releasing)
    }
}
