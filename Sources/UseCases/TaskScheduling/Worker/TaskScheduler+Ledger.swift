// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
import Synchronization

/// What a worker hears from its ledger, and tells it.
extension TaskScheduler {
    func key(of task: String) -> TaskKey { TaskKey(scheduler: name, task: task) }

    // MARK: Decisions

    /// Decides about the task with an ID, and tells what came of it.
    ///
    /// - Parameter decision: is given the record, the ledger's time, and what makes the timetable, which this host may be unable to.
    /// - Returns: what the decision returned; nil if the ledger does not know the task.
    /// - Throws: `StorageError`; what the decision throws.
    func decide<Answer: Sendable>(
        about task: String,
        _ decision: @escaping @Sendable (inout TaskRecord, UnixTime, () throws -> Timetable) throws -> Answer
    ) async throws -> Answer? {
        let timetables = self.timetables
        let asked = runtime.now()
        let decided = try await storage.decide(about: key(of: task), lookingUp: nil) { [reporter] record, reading in
            guard var kept = record else { return nil as (Answer, TaskRecord, LedgerReading)? }
            let definition = kept.definition
            let answer = try decision(&kept, reading.now) { try timetables.timetable(of: task, by: definition) }
            kept.conclude(at: reading.now, by: try? timetables.timetable(of: task, by: definition))
            kept.claimIncidents(for: reporter)
            record = kept
            return (answer, kept, reading)
        }
        guard let (answer, record, reading) = decided else { return nil }
        if reading.isMeasured { view.observe(reading.now, asked: asked, answered: runtime.now()) }
        view.take(record.stored, of: task, at: reading.now, runtime.now())
        tellNews(of: record)
        return answer
    }

    /// Tells what a decision has added to the account and the incidents.
    func tellNews(of record: TaskRecord) {
        for entry in record.news {
            switch entry {
            case .run(let run): tell(endOf: run, of: record.name)
            case .omission(let omission):
                metrics.omitted(omission, of: record.name)
                eventHub.tell(.omitted(task: record.name, omission))
                logger.notice(
                    "a task was due and did not run",
                    metadata: ["task": "\(record.name)", "omitted": "\(omission)"]
                )
            }
        }
        report(record.incidents)
    }

    /// Tells that an attempt is over.
    func tell(endOf run: RunRecord, of task: String) {
        metrics.ended(run, of: task)
        eventHub.tell(.ended(task: task, run))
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

    /// Whether an error of the ledger may be over when the same is tried again.
    ///
    /// Where the ledger has answered before, it may be whatever it is: a disk that is full, a database that is a replica for a
    /// while, a record of a newer version that is being deployed.
    func isPassing(_ error: any Error) -> Bool {
        let hasAnswered = view.time(at: runtime.now()) != nil
        if let error = error as? StorageError { return error.isPassing || hasAnswered }
        return error is ScheduleError && hasAnswered
    }

    // MARK: Standing aside

    /// How far the clock of this host is ahead of the ledger's.
    func clockOffset(to time: UnixTime) -> Duration { runtime.wallTime() - .milliseconds(time.milliseconds) }

    /// Whether the clock of this host alone allows it to start a task at a time of the ledger.
    func clockVerdict(at time: UnixTime) -> ClockVerdict {
        let offset: Duration = clockOffset(to: time)
        return ClockVerdict(own: offset, all: [offset], tolerance: configuration.clockTolerance)
    }

    /// Starts tasks from now on, or no more, as clocks allow it.
    func follow(_ verdict: ClockVerdict) {
        switch verdict {
        case .fit: stand(aside: nil, for: .ledger)
        case .workerIsApart(let distance):
            stand(
                aside: "the clock of this host is \(distance.distanceText) the ledger's: synchronise it with NTP",
                for: .clock
            )
        case .ledgerIsApart(let distance):
            stand(
                aside:
                    "the clocks of most workers are \(distance.distanceText) the ledger's: synchronise its server with NTP",
                for: .clock
            )
        }
    }

    /// Notes why nothing may start on this worker, or that it may again.
    func stand(aside reason: String?, for obstacle: ScheduleObstacle) {
        guard view.note(obstacle, isThere: reason != nil) else { return }
        metrics.isReady(reason == nil)
        if let reason {
            logger.error("nothing starts on this worker", metadata: ["reason": "\(reason)"])
            eventHub.tell(.standingAside(obstacle, reason: reason))
        } else {
            logger.info("tasks start on this worker")
            eventHub.tell(.ready)
            dispatchRequests.tell(())
        }
    }

    // MARK: Reading

    /// Passes on the hints that an operator or a deploy has changed something; each heartbeat stands in for a lost one.
    func relayChanges() async throws {
        for await _ in storage.changes(of: name) {
            dispatchRequests.tell(())
            view.readRequests.tell(())
        }
        while true { try await runtime.sleep(for: .seconds(3_600)) }
    }

    /// Reads the records of the tasks that run here, and notices deploys.
    func followRunningTasks() async throws {
        for await _ in view.readRequests.listen(keepingNewest: 1) {
            let asked: ContinuousClock.Instant = runtime.now()
            do {
                let version: Int = try await read(.only(view.runningTasks)).state.version
                if view.standing.version ?? version != version { heartbeatRequests.tell(()) }
            } catch let error where isPassing(error) {
                // The heartbeat reports the outage, and reads them afterwards.
            }
            // SQLite reports every commit, and reading is to take a small part of the time.
            try await runtime.sleep(for: min((runtime.now() - asked) * 10, .seconds(1)) + .milliseconds(100))
        }
        throw CancellationError()
    }

    func read(_ selection: TaskSelection) async throws -> LedgerTasks {
        let asked: ContinuousClock.Instant = runtime.now()
        let tasks: LedgerTasks = try await ledger.tasks(of: name, selection)
        view.observe(tasks.now, asked: asked, answered: runtime.now())
        for id in view.runningTasks.sorted() {
            if let record = tasks.records[id] { view.take(record, of: id, at: tasks.now, asked) }
        }
        return tasks
    }
}

extension Duration {
    /// How far a clock is from another, in words: `7s ahead of`.
    fileprivate var distanceText: String {
        self < .zero ? "\((.zero - self).briefText) behind" : "\(briefText) ahead of"
    }
}
