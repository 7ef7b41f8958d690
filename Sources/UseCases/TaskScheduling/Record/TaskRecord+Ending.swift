// SPDX-License-Identifier: Apache-2.0

import Redlock

/// How an attempt came to its end.
enum RunEnding: Hashable, Sendable {
    case succeeded
    /// It threw an error, or took too long.
    case failed(reason: String)
    /// Its worker could not go on.
    case interrupted(reason: String)
    /// It made room for a newer occurrence.
    case superseded
    /// Its worker was gone before it told the end.
    case lost

    static let shutdown: RunEnding = .interrupted(reason: RunRecord.shutdownReason)
    static let cancelledByOperator: RunEnding = .interrupted(reason: "an operator cancelled it")

    var state: RunRecord.State {
        switch self {
        case .succeeded: .succeeded
        case .failed: .failed
        case .interrupted, .superseded: .cancelled
        case .lost: .lost
        }
    }

    fileprivate var detail: String? {
        switch self {
        case .succeeded: nil
        case .failed(let reason), .interrupted(let reason): reason
        case .superseded: "a newer occurrence was due"
        case .lost: "its worker was gone"
        }
    }

}

extension TaskRecord {
    /// Ends an attempt that its worker has run.
    ///
    /// It does not matter whether the worker still has the lock, as long as no other has claimed with it.
    ///
    /// - Parameter timetable: nil if this host cannot tell the times of the schedule: then another worker decides on what was due
    ///   meanwhile.
    /// - Returns: whether this ended the attempt; if not, its end was told before, or another worker has taken over.
    mutating func finish(
        _ attemptIdentifier: String,
        as ending: RunEnding,
        at now: UnixTime,
        by timetable: Timetable?
    ) -> Bool {
        let own = open.first { $0.holder?.attemptIdentifier == attemptIdentifier }
        guard let run = own else { return false }
        let wasFull = isFull
        end(run, as: ending, at: now)
        if let timetable, wasFull, !isFull, !isSuspended { takeOverlapped(by: run, at: now, by: timetable) }
        return true
    }

    /// Ends an attempt; another one waits if the rule for the delivery has it.
    mutating func end(_ run: RunRecord, as ending: RunEnding, at now: UnixTime) {
        guard let index = open.firstIndex(of: run) else { return }
        // The worker may shut down before it reads the request.
        let ending: RunEnding = ending == .shutdown && run.isCancelRequested == true ? .cancelledByOperator : ending
        var ended = open.remove(at: index)
        ended.state = ending.state
        // Why an operator had it run is told beside the reason of its end.
        if let reason = ending.detail { ended.detail = ended.detail.map { "\(reason); note: \($0)" } ?? reason }
        ended.endTime = now
        // The end of a worker that says so uses up no attempt.
        if [.failed, .lost].contains(ending.state) { ended.failureCount += 1 }
        news.append(.run(ended))
        last = ended
        let isRetried: Bool = ending != .succeeded && ending != .superseded && hasAttemptsLeft(ended)
        // A deploy that passes a run to another worker is routine.
        let isHandedOver: Bool = isRetried && ending == .shutdown
        if ending == .succeeded {
            failuresInARow = 0
            if ended.occurrence.origin != .backfill {
                previousSuccess = max(previousSuccess ?? ended.occurrence.time, ended.occurrence.time)
            }
        } else if ended.needsAttention, !isHandedOver {
            failuresInARow += 1
        }
        if isRetried {
            open.insert(next(after: ended, of: run, as: ending, at: now), at: index)
        } else if case .after = definition.schedule.kind {
            countFrom(now)
        }
    }

    /// Whether the rule for the delivery has another attempt for an occurrence after so many failures.
    func hasAttemptsLeft(_ run: RunRecord) -> Bool {
        !run.isOnlyAttempt && run.failureCount < definition.delivery.attempts ?? 0
    }

    private func next(after ended: RunRecord, of run: RunRecord, as ending: RunEnding, at now: UnixTime) -> RunRecord {
        var pause = Duration.zero
        if case .failed = ending { pause = definition.delivery.pause(afterFailures: ended.failureCount) }
        var next = RunRecord(ended.occurrence, due: now + pause)
        next.attempt = ended.attempt + 1
        next.formerSlot = ended.slot
        next.failureCount = ended.failureCount
        next.isRecovery = ending == .lost
        next.detail = run.detail
        return next
    }

    /// Moves the cursor behind what was due while as many occurrences were under way as may be.
    ///
    /// - Parameter run: the last of them, if it has ended.
    mutating func takeOverlapped(by run: RunRecord?, at now: UnixTime, by timetable: Timetable) {
        guard let last = timetable.last(1, after: cursor, dueBy: now).last else { return }
        let kept: [SchedulePosition]
        switch definition.whileRunning.rule {
        case .buffer:
            let room = max(0, definition.whileRunning.limit - open.count { $0.state == .waiting })
            kept = timetable.first(room, after: cursor, through: last)
        // What an operator has run again takes the place of nothing that is due now.
        case _ where run?.occurrence.origin == .backfill: kept = [last]
        case .skip, .allow: kept = []
        case .cancelOther: kept = [last]
        }
        decide(through: last, keeping: kept, leavingOutBecause: .overlap, by: timetable)
    }
}
