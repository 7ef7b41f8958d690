// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// A worker of a scheduler as the ledger knows it, for people.
public struct WorkerStatus: Hashable, Sendable {
    /// What tells it from the others.
    public let name: String
    /// When it told the ledger last that it is there, by the ledger's clock.
    public let seen: Date
    /// How long ago that was; a worker tells it every few seconds, see ``SchedulerConfiguration/reportInterval``.
    public let silence: Duration
    /// How far the clock of its host is ahead of the ledger's.
    public let clockOffset: Duration
    /// The names of the tasks that its code has.
    public let tasks: [String]
    package let isDraining: Bool
    let offer: Offer

    init?(_ report: WorkerReport, at now: UnixTime) {
        guard let seen = report.seen else { return nil }
        name = report.worker
        isDraining = report.isDraining == true
        self.seen = seen.date
        silence = now - seen
        clockOffset = .milliseconds(report.clockOffset)
        offer = report.offer ?? Offer()
        tasks = offer.tasks.keys.sorted()
    }
}
