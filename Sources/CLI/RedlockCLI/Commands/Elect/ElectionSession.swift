// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import LeaderElection
import ProcessSupervision
import Redlock
import Synchronization

/// Campaigns repeatedly, holds each term while the command runs, and posts the resulting events to a mailbox.
final class ElectionSession: Sendable {
    let client: RedlockClient
    let elector: LeaderElector
    /// The notice to show while waiting, or nil to wait silently.
    let notice: WaitingNotice?
    let mailbox: Mailbox<RunEvent>
    private let probe: LeaderProbe
    private let finishedFlag = Mutex(false)

    init(
        client: RedlockClient,
        elector: LeaderElector,
        probe: LeaderProbe,
        notice: WaitingNotice?,
        mailbox: Mailbox<RunEvent>
    ) {
        self.probe = probe
        self.client = client
        self.elector = elector
        self.notice = notice
        self.mailbox = mailbox
    }

    /// Whether the session has finished and will not campaign again.
    var isFinished: Bool { finishedFlag.withLock { $0 } }

    /// Leads until the command exits on its own, an error rules out another campaign, or the task is cancelled.
    ///
    /// If a term ends for another reason, this posts `finished` with that reason and campaigns again. It also retries
    /// during an outage, which it reports once.
    func run() async {
        var ending: (any Error)?
        var isOutageKnown = false
        repeat {
            let (hasLed, reason) = await leadOnce()
            ending = reason
            guard let reason, elector.mayCampaignAgain(after: reason) else { break }
            if hasLed {
                mailbox.post(.finished(reason))
            } else if !isOutageKnown {
                mailbox.post(.warning("\(CommandFailure(reason).description); retrying"))
            }
            isOutageKnown = !hasLed
            // The delay lets other candidates win the next term.
            try? await Task.sleep(for: elector.configuration.retryPeriod * Double.random(in: 1...1.2))
        } while !Task.isCancelled
        await client.shutdown()
        finishedFlag.withLock { $0 = true }
        mailbox.post(.finished(ending))
    }

    /// Campaigns once and, if elected, holds the term while the command runs.
    ///
    /// - Returns: whether a term was won, and the error that ended the campaign or the term, if any.
    private func leadOnce() async -> (hasLed: Bool, ending: (any Error)?) {
        let hasLed = Mutex(false)
        let start = ContinuousClock.now
        let noticeTask = notice.map { notice in
            // The task is unstructured because it is cancelled when the wait ends, before this function returns.
            Task { [elector, client, mailbox] in
                await notice.reportAfterDelay(LockRequest(names: [elector.name]), client) { mailbox.post(.waiting($0)) }
            }
        }
        defer { noticeTask?.cancel() }
        do {
            try await OuterLocks().withDeadlockCheck(LockRequest(names: [elector.name]), client) {
                [elector, probe, mailbox] acquired in
                try await elector.withLeadership { term in
                    acquired()
                    noticeTask?.cancel()
                    var grant: Grant = Grant(term.lease, waitDuration: ContinuousClock.now - start)
                    grant.onTermination = probe.withdraw
                    hasLed.withLock { $0 = true }
                    await probe.lead(term) { await grant.hold(mailbox) }
                }
            }
            return (true, nil)
        } catch {
            return (hasLed.withLock { $0 }, error)
        }
    }
}

extension ElectionError: PlannedEnding {}
