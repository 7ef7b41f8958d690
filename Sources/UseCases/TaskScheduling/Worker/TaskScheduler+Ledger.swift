// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
import Synchronization

/// A worker's reads and updates of its ledger.
extension TaskScheduler {
    func key(of task: String) -> TaskKey { TaskKey(scheduler: name, task: task) }

    // MARK: Updates

    /// Updates the record of the task with the given ID, and reports the resulting history entries and incidents.
    ///
    /// - Parameter decision: The update, which receives the record, the ledger's time, and a closure that returns the
    ///   timetable or throws if this host cannot evaluate the schedule.
    /// - Returns: The result of the decision, or nil if the ledger has no such task.
    /// - Throws: `StorageError`, or the decision's error.
    func decide<Answer: Sendable>(
        about task: String,
        _ decision: @escaping @Sendable (inout TaskRecord, UnixTime, () throws -> Timetable) throws -> Answer
    ) async throws -> Answer? {
        let timetables = self.timetables
        let asked = runtime.now()
        let decided = try await storage.decide(about: key(of: task), lookingUp: nil) { [reporter] record, reading in
            guard var updated = record else { return nil as (Answer, TaskRecord, DecisionContext)? }
            let timetable: Result<Timetable, any Error> = Result { try timetables.timetable(of: task, updated) }
            let answer = try decision(&updated, reading.now, timetable.get)
            updated.completeUpdate(at: reading.now, by: try? timetable.get())
            updated.claimIncidents(for: reporter)
            record = updated
            return (answer, updated, reading)
        }
        guard let (answer, record, reading) = decided else { return nil }
        if reading.isClockMeasured { view.observe(reading.now, asked: asked, answered: runtime.now()) }
        view.updateRecord(record.stored, of: task, at: reading.now, runtime.now())
        reportChanges(of: record)
        return answer
    }

    /// Emits logs, metrics and events for the history entries and incidents that an update has added.
    func reportChanges(of record: TaskRecord) {
        for entry in record.news {
            switch entry {
            case .run(let run): announce(endOf: run, of: record.name)
            case .omission(let omission):
                metrics.omitted(omission, of: record.name)
                eventHub.emit(.omitted(task: record.name, omission))
                logger.notice(
                    "a task was due and did not run",
                    metadata: ["task": "\(record.name)", "omitted": "\(omission)"]
                )
            }
        }
        report(record.incidents)
    }

    /// Emits the log entry, metric and event for a finished attempt.
    func announce(endOf run: RunRecord, of task: String) {
        metrics.ended(run, of: task)
        eventHub.emit(.ended(task: task, run))
        let level: Logger.Level = run.state == .succeeded ? .info : .warning
        logger.log(
            level: level,
            "a run has ended",
            metadata: [
                "task": "\(task)", "occurrence": "\(run.occurrence)", "outcome": "\(run.state)",
                "reason": "\(run.detail ?? "")",
            ]
        )
    }

    /// Returns whether a retry may resolve a ledger error.
    ///
    /// Once the ledger has responded, every storage or schedule error counts as transient: it may be a full disk, a
    /// database that is temporarily a replica, or a record from a newer version that is being deployed.
    func isTransient(_ error: any Error) -> Bool {
        let hasAnswered = view.time(at: runtime.now()) != nil
        if let error = error as? StorageError { return error.hasTransientCode || hasAnswered }
        return error is ScheduleError && hasAnswered
    }

    // MARK: Readiness

    /// Returns the amount by which this host's clock is ahead of the given ledger time.
    func clockOffset(to time: UnixTime) -> Duration { runtime.wallTime() - .milliseconds(time.milliseconds) }

    /// Checks the skew between this host's clock and a ledger time, ignoring other workers.
    func clockSkewStatus(at time: UnixTime) -> ClockSkewStatus {
        let offset: Duration = clockOffset(to: time)
        return ClockSkewStatus(own: offset, all: [offset], tolerance: configuration.clockTolerance)
    }

    /// Suspends or resumes the starting of tasks according to the clock check.
    func applyClockStatus(_ verdict: ClockSkewStatus) {
        switch verdict {
        case .withinTolerance: updateReadiness(aside: nil, for: .ledger)
        case .workerIsSkewed(let distance):
            updateReadiness(
                aside: "the clock of this host is \(distance.offsetDescription) the ledger's: synchronise it with NTP",
                for: .clock
            )
        case .ledgerIsSkewed(let distance):
            updateReadiness(
                aside:
                    "the clocks of most workers are \(distance.offsetDescription) the ledger's: synchronise its server with NTP",
                for: .clock
            )
        }
    }

    /// Records an obstacle with its reason, or clears it if the reason is nil, and reports a change of readiness.
    func updateReadiness(aside reason: String?, for obstacle: ScheduleObstacle) {
        guard view.setObstacle(obstacle, isThere: reason != nil) else { return }
        metrics.recordReadiness(reason == nil)
        if let reason {
            logger.error("nothing starts on this worker", metadata: ["reason": "\(reason)"])
            eventHub.emit(.standingAside(obstacle, reason: reason))
        } else {
            logger.info("tasks start on this worker")
            eventHub.emit(.ready)
            dispatchRequests.emit(())
        }
    }

    // MARK: Reading

    /// Forwards the ledger's change notifications; the next heartbeat compensates for a lost one.
    func relayChanges() async throws {
        for await _ in storage.changes(of: name) {
            dispatchRequests.emit(())
            view.readRequests.emit(())
        }
        while true { try await runtime.sleep(for: .seconds(3_600)) }
    }

    /// Rereads the records of this worker's running tasks on request, and detects deploys.
    func followRunningTasks() async throws {
        for await _ in view.readRequests.listen(keepingNewest: 1) {
            let asked: ContinuousClock.Instant = runtime.now()
            do {
                let version: Int = try await read(.only(view.runningTasks)).state.version
                if view.dispatchState.version ?? version != version { heartbeatRequests.emit(()) }
            } catch let error where isTransient(error) {
                // The heartbeat loop reports the outage, and rereads the records afterwards.
            }
            // SQLite notifies on every commit, so this delay limits the share of time that is spent reading.
            try await runtime.sleep(for: min((runtime.now() - asked) * 10, .seconds(1)) + .milliseconds(100))
        }
        throw CancellationError()
    }

    func read(_ selection: TaskSelection) async throws -> LedgerTasks {
        let asked: ContinuousClock.Instant = runtime.now()
        let tasks: LedgerTasks = try await ledger.tasks(of: name, selection)
        view.observe(tasks.now, asked: asked, answered: runtime.now())
        for id in view.runningTasks.sorted() {
            if let record = tasks.records[id] { view.updateRecord(record, of: id, at: tasks.now, asked) }
        }
        return tasks
    }
}

extension Duration {
    /// This clock offset in words, such as `7s ahead of`.
    fileprivate var offsetDescription: String {
        self < .zero ? "\((.zero - self).briefText) behind" : "\(briefText) ahead of"
    }
}
