// SPDX-License-Identifier: Apache-2.0

import Foundation
import ProcessSupervision
import Redlock

/// Holds a lock while a command runs, and posts the resulting events to a mailbox.
struct LockSession: Sendable {
    let client: any LockClient
    let request: LockRequest
    let options: LockOptions
    /// The notice to show while waiting, or nil to wait silently.
    let notice: WaitingNotice?
    let mailbox: Mailbox<RunEvent>
    /// Replaces the plain ``Grant/hold(_:)``.
    var hold: (@Sendable (any HeldLock, Grant) async -> Void)?

    /// Waits for the lock and holds it until the command has ended.
    ///
    /// Cancelling the task ends the wait.
    func run() async {
        let error = await acquireAndHold(client)
        // The process exits on `finished`, so first let the release reach the slower nodes.
        await client.shutdown()
        mailbox.post(.finished(error))
    }

    /// Warns once if a node fails to record this run for `redlock history`.
    private func warnOfMissingRecord(_ events: AsyncStream<RedlockEvent>) async {
        for await event in events {
            guard case .grantNotRecorded(_, let node, let reason) = event else { continue }
            return mailbox.post(.warning("--record: \(node) did not record this run: \(reason)"))
        }
    }

    /// Acquires and holds the lock, and returns the error if it was not acquired or was lost.
    private func acquireAndHold(_ client: some LockClient) async -> (any Error)? {
        let start = ContinuousClock.now
        let noticeTask = notice.map { notice in
            // The task is unstructured because it is cancelled when the wait ends, before this function returns.
            Task {
                await notice.reportAfterDelay(request, client) { mailbox.post(.waiting($0)) }
            }
        }
        // This unstructured task runs until the process exits or the client's event stream ends.
        if options.recordedGrants > 0 {
            Task { [events = client.events.subscribe()] in await warnOfMissingRecord(events) }
        }
        do {
            try await request.runAcquisition(with: client) { acquired in
                try await request.hold(client, options) { lease in
                    acquired()
                    noticeTask?.cancel()
                    let grant: Grant = Grant(lease, waitDuration: ContinuousClock.now - start)
                    if let hold { await hold(lease, grant) } else { await grant.hold(mailbox) }
                }
            }
            return nil
        } catch {
            noticeTask?.cancel()
            return error
        }
    }
}
