// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
import Synchronization

/// What a worker hears from its ledger, and tells it.
extension TaskScheduler {
    func key(of task: String) -> TaskKey { TaskKey(scheduler: name, task: task) }

    // MARK: Decisions

    /// Decides about a task in the ledger, and tells what came of it.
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
        let decided = try await storage.decide(about: key(of: task), lookingUp: nil) { record, reading in
            guard var kept = record else { return nil as (Answer, TaskRecord, LedgerReading)? }
            let definition = kept.definition
            let answer = try decision(&kept, reading.now) { try timetables.timetable(of: task, by: definition) }
            Self.noteMisses(in: &kept, of: task, at: reading.now, timetables)
            record = kept
            return (answer, kept, reading)
        }
        guard let (answer, record, reading) = decided else {
            view.forget(task)
            return nil
        }
        take(record, of: task, reading, asked: asked)
        return answer
    }

    /// Records an incident in the same step as its omissions.
    static func noteMisses(in record: inout TaskRecord, of task: String, at now: UnixTime, _ timetables: Timetables) {
        guard record.news.contains(where: { $0.attempt == nil }),
            let timetable = try? timetables.timetable(of: task, by: record.definition)
        else { return }
        record.noteMisses(among: record.news, of: task, at: now, by: timetable)
    }

    /// Takes what a decision left, and tells what is new in the account.
    func take(_ record: TaskRecord, of task: String, _ reading: LedgerReading, asked: ContinuousClock.Instant) {
        var known = record
        known.news = []
        view.take(known, of: task, reading, asked: asked, answered: runtime.now())
        for entry in record.news {
            switch entry {
            case .run(let run): tell(endOf: run, of: task)
            case .omission(let omission):
                metrics.omitted(omission, of: task)
                eventHub.tell(.omitted(task: task, omission))
                logger.notice(
                    "a task was due and did not run",
                    metadata: ["task": "\(task)", "omitted": "\(omission)"]
                )
            }
        }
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

    // MARK: Staying in touch

    /// Tells the ledger every few seconds that this worker is alive, and reads what has changed.
    func keepInTouch() async throws {
        while true {
            var pause = configuration.reportInterval
            do {
                let start: ContinuousClock.Instant = runtime.now()
                try await report()
                // On a slow ledger, a whole interval more could make this worker seem gone.
                pause = max(pause - (runtime.now() - start), pause / 5)
            } catch let error where isPassing(error) {
                stand(aside: "the ledger cannot be used: \(error)", for: .ledger)
                pause = min(pause, .seconds(1))
            }
            try await runtime.sleep(for: pause * (0.9 + 0.2 * runtime.chance()))
        }
    }

    /// Keeps the other workers from waiting for a drained one until its heartbeat expires.
    ///
    /// The heartbeat that `drain()` starts can be overwritten by an earlier one, or be lost when the process exits.
    func sendFinalHeartbeat() async {
        await Task(executorPreference: runtime.executor) { [self] in
            _ = try? await runtime.withTimeLimit(.seconds(1), throwing: CancellationError()) { try await self.report() }
        }.value
    }

    /// - Parameter recent: all records, if they were read a moment ago.
    func report(after recent: [String: TaskRecord]? = nil) async throws {
        try await readInitialContext()
        // As they were before the workers are asked: a worker tells what its code has before it has that adopted. Of a definition
        // that came later, it would seem that no worker has it any more.
        let records: [String: TaskRecord] = if let recent { recent } else { try await read(nil) }
        let (loaded, state, time): ([ScheduledTask], CrontabState, UnixTime) = crontabs.withLock { state in
            let time: UnixTime = alignLoadTimes(in: &state)
            return (tasks, state, time)
        }
        let zone: SharedTimeZone = SharedTimeZone(loaded, records, worker: worker)
        let problems: [WorkerProblem] = state.problems + (zone.problem.map { [$0] } ?? [])
        let asked = runtime.now()
        let offset = view.time(at: asked).map(clockOffset) ?? .zero
        var report = WorkerReport(worker: worker, clockOffset: offset.milliseconds, definitions: [:], seen: time)
        for task in zone.tasks { report.definitions[task.name] = task.announcement }
        var pending = PendingSchedules(zone.tasks, records, after: state.pending, at: time)
        if pending.context == nil { pending.context = state.initialContext }
        for (task, since) in pending.since {
            report.definitions[task]?.pendingSince = since
            report.definitions[task]?.loadContext = pending.context
        }
        report.problemKeys = problems.map(\.key)
        if isDraining { report.isDraining = true }
        let workers = try await storage.report(report, of: name)
        // After a long stall, not even this worker would count as live; the next heartbeat follows shortly.
        guard isAlive(report, at: max(workers.now, time)) else { return }
        let gaps: HeartbeatGaps = crontabs.withLock { state in
            state.gaps.recordHeartbeat(at: workers.now, interval: configuration.reportInterval)
            return state.gaps
        }
        let live = workers.reports.filter { isAlive($0, at: workers.now) }
        let able = live.filter { report in
            report.isDraining != true
                && Duration.milliseconds(report.clockOffset.magnitude) <= configuration.clockTolerance
        }
        view.take(able, at: workers.now, asked: asked, answered: runtime.now())
        let verdict = judgeClocks(own: offset, live)
        let present: [WorkerReport] = workers.reports.filter {
            isAlive($0, at: workers.now - gaps.duration(since: $0.seen ?? workers.now))
        }
        pending.noteForget(workers.lastForget, latency: runtime.now() - asked)
        // If the clock was set back during this heartbeat, the other workers may have moved their times already.
        if workers.now - time >= ClockSteps.noise.lowerBound {
            pending.adoptLoads(of: zone.tasks, from: present, state.steps, tolerance: configuration.clockTolerance)
        }
        // A definition that came by a wrong clock would have no times until then.
        if verdict == .fit {
            let heartbeat: Heartbeat = Heartbeat(
                tasks: zone.tasks,
                scope: state.scope,
                pending: pending,
                problems: problems,
                records: records,
                workers: workers,
                live: live,
                present: present
            )
            try await compareDefinitions(heartbeat)
            heartbeats.tell(heartbeat)
        }
        // A reload or another heartbeat may have found a step of the clock meanwhile.
        crontabs.withLock { $0.pending = pending.shifted(by: $0.steps.total - state.steps.total) }
        follow(verdict)
    }

    /// How far the clock of this host is ahead of the ledger's.
    func clockOffset(to time: UnixTime) -> Duration { runtime.wallTime() - .milliseconds(time.milliseconds) }

    private func isAlive(_ report: WorkerReport, at now: UnixTime) -> Bool {
        guard let seen = report.seen else { return false }
        // What was seen long after now was seen by a clock that has been set back since.
        return now - seen < configuration.reportInterval * SchedulerConfiguration.missedReports
            && seen - now <= configuration.clockTolerance
    }

    private func judgeClocks(own offset: Duration, _ live: [WorkerReport]) -> ClockVerdict {
        metrics.clockIsAhead(by: offset)
        let others = live.filter { $0.worker != worker }.map { Duration.milliseconds($0.clockOffset) }
        return ClockVerdict(own: offset, all: others + [offset], tolerance: configuration.clockTolerance)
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
        }
    }

    // MARK: Reading

    /// Reads the records of tasks that were asked for.
    func readOnRequest() async throws {
        for await _ in view.requested() {
            do {
                let wanted = view.takeRequests()
                if !wanted.isEmpty { try await read(wanted) }
            } catch let error where isPassing(error) {
                logger.warning("the ledger cannot be read", metadata: ["reason": "\(error)"])
                try await runtime.sleep(for: .seconds(1))
                view.wakeAll()
            }
            // Those that ask meanwhile are served by one look.
            try await runtime.sleep(for: .milliseconds(20))
        }
        throw CancellationError()
    }

    /// Reads all records when an operator or a deploy has changed one.
    func followChanges() async throws {
        var known: [String: TaskRecord.DefinitionState] = [:]
        try await ChangeWatcher().run(on: storage.changes(of: name), runtime) {
            let asked = runtime.now()
            let records: [String: TaskRecord] = try await read(nil)
            let current = tasks.reduce(into: [:]) { $0[$1.name] = view.record(of: $1.name)?.definitionState }
            // Another definition counts, or an operator wants that of the workers to: this one has its say at once.
            if !known.isEmpty, current != known { try await report(after: records) }
            known = current
            // In a deploy, changes come one after the other: reading them all is to take a small part of the time.
            // SQLite reports every commit, hence the minimum.
            try await runtime.sleep(for: (runtime.now() - asked) * 10 + .milliseconds(200))
            // Each heartbeat reads the records too.
            return .seconds(60)
        } onFailure: { error, outage in
            guard isPassing(error) else { throw error }
            if outage < .seconds(1) { logger.warning("the ledger cannot be read", metadata: ["reason": "\(error)"]) }
        }
        throw CancellationError()
    }

    @discardableResult
    private func read(_ names: Set<String>?) async throws -> [String: TaskRecord] {
        let asked = runtime.now()
        let tasks = try await storage.tasks(of: name, named: names)
        view.take(tasks, named: names, asked: asked, answered: runtime.now())
        return tasks.records
    }
}

extension Duration {
    /// How far a clock is from another, in words: `7s ahead of`.
    fileprivate var distanceText: String {
        self < .zero ? "\((.zero - self).briefText) behind" : "\(briefText) ahead of"
    }
}
