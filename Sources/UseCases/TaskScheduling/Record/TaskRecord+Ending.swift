// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The way in which an attempt ended.
enum RunEnding: Hashable, Sendable {
    case succeeded
    /// The body threw an error or exceeded its time limit.
    case failed(reason: String)
    /// The attempt was stopped by a shutdown, a lock loss, an operator or a ledger restore.
    case interrupted(reason: String)
    /// The attempt was cancelled in favour of a newer occurrence.
    case superseded
    /// The worker left while the attempt waited for the task's ordinary lock, so the body did not run.
    case postponed
    /// The worker disappeared before it recorded a result.
    case lost

    static let shutdown: RunEnding = .interrupted(reason: RunRecord.shutdownReason)
    static let cancelledByOperator: RunEnding = .interrupted(reason: "an operator cancelled it")

    var state: RunRecord.State {
        switch self {
        case .succeeded: .succeeded
        case .failed: .failed
        case .interrupted, .superseded, .postponed: .cancelled
        case .lost: .lost
        }
    }

    fileprivate var detail: String? {
        switch self {
        case .succeeded: nil
        case .failed(let reason), .interrupted(let reason): reason
        case .superseded: "a newer occurrence was due"
        case .postponed: "its worker left while it waited for its lock"
        case .lost: "its worker was gone"
        }
    }

}

extension TaskRecord {
    /// Records the result that a worker reports for its attempt.
    ///
    /// The worker need not still hold the lock, provided that no other worker has taken over the slot.
    ///
    /// - Parameter timetable: Nil if this host cannot evaluate the schedule; another worker then handles the
    ///   occurrences that became due during the run.
    /// - Returns: False if the result was already recorded, or another worker has taken over.
    mutating func finish(
        _ attemptIdentifier: String,
        as ending: RunEnding,
        at now: UnixTime,
        by timetable: Timetable?
    ) -> Bool {
        let own = open.first { $0.holder?.attemptIdentifier == attemptIdentifier }
        guard let run = own else { return false }
        let wasFull = isAtConcurrencyLimit
        end(run, as: ending, at: now)
        if let timetable, wasFull, !isAtConcurrencyLimit, !isSuspended {
            applyOverlapPolicy(by: run, at: now, by: timetable)
        }
        return true
    }

    /// Ends an attempt, and queues a retry if the delivery policy allows one.
    mutating func end(_ run: RunRecord, as ending: RunEnding, at now: UnixTime) {
        guard let index = open.firstIndex(of: run) else { return }
        // The worker may shut down before it sees the operator's cancellation request.
        let ending: RunEnding = ending == .shutdown && run.isCancelRequested == true ? .cancelledByOperator : ending
        var ended = open.remove(at: index)
        ended.state = ending.state
        // The operator's trigger note is kept after the reason for the outcome.
        if let reason = ending.detail { ended.detail = ended.detail.map { "\(reason); note: \($0)" } ?? reason }
        ended.endTime = now
        // A cancelled attempt does not count towards the attempt limit.
        if [.failed, .lost].contains(ending.state) { ended.failureCount += 1 }
        news.append(.run(ended))
        last = ended
        let isRetried: Bool =
            ending == .postponed
            ? run.isCancelRequested != true : ending != .succeeded && ending != .superseded && hasAttemptsLeft(ended)
        // A shutdown that passes the run to another worker is routine, and does not count as a failure.
        let isHandedOver: Bool = isRetried && ending == .shutdown
        if ending == .succeeded {
            failuresInARow = 0
            if isFollowed == true { undeliveredSuccesses = (undeliveredSuccesses ?? []) + [ended.occurrence] }
            if ended.occurrence.origin != .backfill {
                previousSuccess = max(previousSuccess ?? ended.occurrence.time, ended.occurrence.time)
            }
        } else if ended.needsAttention, !isHandedOver {
            failuresInARow += 1
        }
        if isRetried {
            open.insert(makeRetry(after: ended, of: run, as: ending, at: now), at: index)
        } else if case .after = definition.schedule.kind {
            restartFixedDelay(now)
        }
    }

    /// Returns whether the delivery policy allows another attempt, given the run's failure count.
    func hasAttemptsLeft(_ run: RunRecord) -> Bool {
        !run.isOnlyAttempt && run.failureCount < definition.delivery.attempts ?? 0
    }

    private func makeRetry(after ended: RunRecord, of run: RunRecord, as ending: RunEnding, at now: UnixTime)
        -> RunRecord
    {
        var pause = Duration.zero
        if case .failed = ending { pause = definition.delivery.backoffDelay(afterFailures: ended.failureCount) }
        var next = RunRecord(ended.occurrence, due: now + pause)
        next.attempt = ended.attempt + 1
        next.formerSlot = ended.slot
        next.failureCount = ended.failureCount
        next.isRecovery = ending == .lost
        if ending == .postponed { next.isUnconditional = true }
        next.detail = run.detail
        return next
    }

    /// Applies the overlap policy to the occurrences that became due while the task was at its concurrency limit.
    ///
    /// - Parameter run: The run that blocked those occurrences, if it has ended.
    mutating func applyOverlapPolicy(by run: RunRecord?, at now: UnixTime, by timetable: Timetable) {
        guard let last = timetable.last(1, after: cursor, dueBy: now).last else { return }
        let kept: [SchedulePosition]
        switch definition.whileRunning.rule {
        case .buffer:
            let room = max(0, definition.whileRunning.limit - open.count { $0.state == .waiting })
            kept = timetable.first(room, after: cursor, through: last)
        // A backfill run must not displace an occurrence that is due now.
        case _ where run?.occurrence.origin == .backfill: kept = [last]
        case .skip, .allow: kept = []
        case .cancelOther: kept = [last]
        }
        advanceCursor(through: last, keeping: kept, leavingOutBecause: .overlap, by: timetable)
    }
}
