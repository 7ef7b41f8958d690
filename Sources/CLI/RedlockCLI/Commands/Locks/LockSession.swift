// SPDX-License-Identifier: Apache-2.0

import Foundation
import ProcessSupervision
import Redlock

/// Holds one lock while a command runs, and tells a mailbox what becomes of it.
struct LockSession: Sendable {
    let client: any LockClient
    let wish: LockWish
    let options: LockOptions
    /// Nil to wait in silence.
    let notice: WaitingNotice?
    let mailbox: Mailbox<RunEvent>

    /// Waits for the lock and holds it until the command has ended.
    ///
    /// Cancelling it ends the waiting.
    func run() async {
        let error = await hold(client)
        // Once the lock is gone from slower nodes as well: the process ends with this.
        await client.shutdown()
        mailbox.post(.finished(error))
    }

    /// Tells once that `redlock history` will not show this run, or not on every node.
    private func tellOfMissingRecords(_ events: AsyncStream<RedlockEvent>) async {
        for await event in events {
            guard case .grantNotRecorded(_, let node, let reason) = event else { continue }
            return mailbox.post(.warning("--record: \(node) did not record this run: \(reason)"))
        }
    }

    /// - Returns: why it could not be had or kept.
    private func hold(_ client: some LockClient) async -> (any Error)? {
        let start = ContinuousClock.now
        let noticeTask = notice.map { notice in
            // Unstructured: it ends with the waiting, which is not the end of this function.
            Task {
                await notice.tell(wish, client) { mailbox.post(.waiting($0)) }
            }
        }
        // Unstructured: it ends with the process, or with the events of the client.
        if options.recordedGrants > 0 {
            Task { [events = client.events.subscribe()] in await tellOfMissingRecords(events) }
        }
        do {
            try await wish.acquiring(with: client) { acquired in
                try await wish.hold(client, options) { lease in
                    acquired()
                    noticeTask?.cancel()
                    var grant = Grant(
                        ownerLabel: lease.ownerLabel,
                        fencingToken: lease.token,
                        slot: lease.slot,
                        waited: ContinuousClock.now - start,
                        validUntil: { lease.validUntil },
                        isHeld: { lease.isValid },
                        releaseOutcome: { lease.releaseOutcome },
                        waiveMinimumHold: { lease.waiveMinimumHold() },
                        planRelease: { lease.planRelease(to: nil, because: $0) }
                    )
                    grant.wasIntactAfterLoss = { lease.wasIntactAfterLoss }
                    grant.isAskedToStop = { lease.isAskedToStop }
                    await grant.hold(mailbox)
                }
            }
            return nil
        } catch {
            noticeTask?.cancel()
            return error
        }
    }
}
