// SPDX-License-Identifier: Apache-2.0

import DequeModule
import LockCore
import Synchronization

extension LockEngine {
    /// Ends the engine in good order; see `RedlockClient.shutdown`.
    func shutDown(graceNanoseconds: Int64, completion: @escaping () -> Void) {
        refuseWork()
        keeper.whenIdle(until: context.now.advanced(byNanoseconds: graceNanoseconds)) { [self] in
            let longestLife = keeper.all.map(\.validUntil).max() ?? context.now
            for lease in keeper.all { keeper.endForShutdown(lease) }
            let answersEnd = context.now.advanced(byNanoseconds: context.nodeTimeoutNanoseconds * 2)
            keeper.whenIdle(until: max(longestLife, answersEnd)) { [self] in
                keeper.whenRetriesHaveEnded { [self] in disconnectWhenDrained(completion) }
            }
        }
    }

    /// A release has its quorum before the other nodes have read it, and closing a connection discards unread commands.
    private func disconnectWhenDrained(_ completion: @escaping () -> Void) {
        context.throttle.run(.acquire) { [self] in
            waitingRoom.wakeUps.lane.whenAnswered { [self] in
                sender.whenAnswered { [self] in
                    disconnect()
                    completion()
                }
            }
        }
    }

    /// Ends the engine at once: no caller is left that could wait for the end.
    func end() {
        refuseWork()
        keeper.loseAll(.shutDown)
        disconnect()
    }

    func refuseWork() {
        context.isShuttingDown = true
        resumeWaitersForNodes()
        waitingRoom.refuseAll()
    }

    private func disconnect() {
        waitingRoom.wakeUps.lane.close()
        // Sends the commands by which waiters give up their places.
        sender.flush()
        admission.stop()
        context.surroundings.disconnect()
        if admission.root == nil { context.reporter.events.close() }
        keeper.unfinished.unconfirmed = []
        keeper.openRelease = nil
        sender.auditor = nil
        admission.observer = nil
        isDisconnected.store(true, ordering: .releasing)
    }
}
