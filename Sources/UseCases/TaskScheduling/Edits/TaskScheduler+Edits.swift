// SPDX-License-Identifier: Apache-2.0

import Logging
import Redlock
import Synchronization

/// Applies the edits of crontabs to the ledger.
extension TaskScheduler {
    struct Wait {
        let since: UnixTime
        /// Since when only a run has been in the way; until then, the old line did the work.
        var behindRunSince: UnixTime?
        /// Set once the wait has lasted too long.
        var problem: WorkerProblem?
    }

    struct CrontabState {
        var scope: CrontabScope?
        /// As of the last heartbeat that was completed.
        var pending: PendingSchedules?
        /// The context of the loads until a heartbeat is completed.
        var initialContext: WorkerReport.LoadContext?
        var steps: ClockSteps = ClockSteps()
        var gaps: HeartbeatGaps = HeartbeatGaps()
        /// The tasks that the ledger lacked, or had retired, at the previous heartbeat, and its time.
        var arriving: (names: Set<String>, time: UnixTime)?
        /// The tasks that wait for their predecessors.
        var blocked: [String: Wait] = [:]

        var problems: [WorkerProblem] {
            let rejected: [WorkerProblem] = (scope?.rejections ?? [:]).map {
                WorkerProblem(kind: .rejected, subject: $0, reason: "on \(scope?.host ?? ""), \($1)", cause: $1)
            }
            return (rejected + blocked.values.compactMap(\.problem)).sorted { $0.subject < $1.subject }
        }
    }

    /// Reads the time of the last `forget` once, so that every later one is recognized as a change, whatever the clock showed.
    func readInitialContext() async throws {
        guard crontabs.withLock({ $0.scope != nil && $0.initialContext == nil }) else { return }
        let context = WorkerReport.LoadContext(lastForget: try await storage.lastForget(of: name))
        crontabs.withLock { $0.initialContext = $0.initialContext ?? context }
    }

    /// Replaces all tasks with those of the worker's files.
    package func replaceTasks(with tasks: [ScheduledTask], from scope: CrontabScope) throws(ScheduleError) {
        try crontabs.withLock { state throws(ScheduleError) in
            // Under the lock, so that a heartbeat with a later time has these tasks.
            let now: UnixTime = alignLoadTimes(in: &state)
            var scope: CrontabScope = scope
            try replaceTasks(with: scope.load(tasks, replacing: self.tasks, of: state.scope, at: now))
            state.scope = scope
        }
    }

    /// Returns the ledger's time, and moves the times of earlier loads if that time has stepped.
    ///
    /// Until the ledger has been read, the host's time stands in for it.
    func alignLoadTimes(in state: inout CrontabState) -> UnixTime {
        let instant: ContinuousClock.Instant = runtime.now()
        let ledgerTime: UnixTime? = view.time(at: instant)
        let now: UnixTime = ledgerTime ?? UnixTime(milliseconds: runtime.wallTime().milliseconds)
        let step: Duration = state.steps.observe(now, at: instant, isFromLedger: ledgerTime != nil)
        guard step != .zero, state.scope != nil else { return now }
        state.scope?.shift(by: step)
        state.pending = state.pending?.shifted(by: step)
        taskSet.update { tasks in
            for (name, task) in tasks {
                tasks[name]?.scheduledSince = task.scheduledSince.map { $0 + step }
                tasks[name]?.removal = task.removal.map { $0 + step }
                if let source = task.source { tasks[name]?.source?.loaded = source.loaded + step }
            }
        }
        return now
    }

    /// Returns the tasks that must not be registered yet.
    func apply(_ rollout: CrontabRollout, _ starts: ScheduleStarts, _ heartbeat: Heartbeat) async throws -> Set<String>
    {
        guard !isDraining else { return rollout.arriving }
        crontabs.withLock { $0.scope?.noteRetirements(in: heartbeat.records) }
        noteBlockedTasks(of: rollout, heartbeat)
        reportPausedArrivals(of: rollout, heartbeat)
        // The rollout has not seen the successors of these.
        let unfinished: [String: TaskRecord] = heartbeat.records.filter { $1.retirement?.pendingRuns != nil }
        guard unfinished.isEmpty else {
            for (name, record) in unfinished.sorted(by: { $0.key < $1.key }) {
                try await completeRename(of: name, record)
            }
            taskSet.changes.tell(())
            return rollout.arriving
        }
        // After a stall of this process, the heartbeat no longer shows what the other workers have.
        let deadline: UnixTime = heartbeat.workers.now + configuration.reportInterval
        var hasRenamed: Bool = false
        let retirements: [(String, CrontabRollout.Rename?)] =
            rollout.renames.map { ($0.old, $0) } + rollout.removed.map { ($0, nil) }
        for (name, rename) in retirements {
            let loaded: UnixTime? = rename.flatMap {
                $0.successor?.isSameJob == true ? nil : taskSet[$0.new]?.scheduledSince
            }
            let restored: UnixTime? = rename.flatMap { $0.skipsUntilNow ? nil : taskSet[$0.new] }
                .flatMap(starts.start)?.effective
            let retired: TaskRecord? = try await decide(about: name) { record, now, timetable in
                guard now <= deadline else { return record }
                // A removed line that returns under a former name skips its absence, and is then renamed as usual.
                if let seen = heartbeat.records[name], seen.isRetired {
                    guard record.retirement == seen.retirement, !record.isRunning else { return record }
                    record.reinstate(loaded: restored, at: now, by: try timetable())
                }
                if let loaded, let timetable = try? timetable() {
                    record.discardDue(until: loaded, at: now, by: timetable)
                }
                record.retire(for: rename?.successor, at: now)
                return record
            }
            guard let retired, retired.isRetired else { break }
            try await completeRename(of: name, retired)
            hasRenamed = hasRenamed || rename != nil
        }
        if hasRenamed { taskSet.changes.tell(()) }
        let waiting: Set<String> = Set(rollout.obstacles.keys).union(rollout.renames.map(\.new))
        for task in heartbeat.tasks where !waiting.contains(task.name) {
            guard let seen = heartbeat.records[task.name], seen.isRetired else { continue }
            _ = try await decide(about: task.name) { record, now, timetable in
                guard record.retirement == seen.retirement else { return }
                record.reinstate(loaded: starts.start(of: task)?.effective, at: now, by: try timetable())
            }
        }
        return waiting
    }

    private func noteBlockedTasks(of rollout: CrontabRollout, _ heartbeat: Heartbeat) {
        crontabs.withLock { state in
            let known: [String: Wait] = exchange(&state.blocked, with: [:])
            for task in heartbeat.tasks {
                guard let obstacle = rollout.obstacles[task.name] else { continue }
                let now: UnixTime = heartbeat.workers.now
                var wait = Wait(since: known[task.name]?.since ?? now)
                if case .run = obstacle { wait.behindRunSince = known[task.name]?.behindRunSince ?? now }
                wait.problem = obstacle.problem(of: task, since: wait.behindRunSince ?? wait.since, heartbeat)
                state.blocked[task.name] = wait
            }
        }
    }

    /// The author of an edit may not know that an earlier version of the line was paused.
    private func reportPausedArrivals(of rollout: CrontabRollout, _ heartbeat: Heartbeat) {
        guard
            let previous = crontabs.withLock({ exchange(&$0.arriving, with: (rollout.arriving, heartbeat.workers.now)) }
            )
        else { return }
        for name in previous.names.sorted() {
            guard let record = heartbeat.records[name], !record.isRetired, let pause = record.pause,
                pause.since <= previous.time
            else { continue }
            pausedArrivals.tell(TaskStatus(name, record, at: heartbeat.workers.now, by: nil))
        }
    }

    private func completeRename(of name: String, _ old: TaskRecord) async throws {
        guard let successor = old.retirement?.successor, old.retirement?.pendingRuns != nil else { return }
        try await storage.createSuccessor(of: key(of: name), old)
        _ = try await decide(about: name) { record, _, _ in record.completeRename(old.retirement) }
        logger.notice("an edited task has a new name", metadata: ["task": "\(name)", "name": "\(successor.name)"])
    }
}
