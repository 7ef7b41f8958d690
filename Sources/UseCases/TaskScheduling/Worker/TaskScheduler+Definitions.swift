// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
import Synchronization

/// Which definition of a task counts, where workers have different ones.
extension TaskScheduler {
    /// Compares the definitions of this worker's code with those of the ledger.
    func compareDefinitions(_ heartbeat: Heartbeat) async throws {
        let workers: LedgerWorkers = heartbeat.workers
        let active: [WorkerReport] = heartbeat.present.filter { $0.isDraining != true }
        let rollout: CrontabRollout = CrontabRollout(heartbeat, others: active.filter { $0.worker != worker })
        let starts = ScheduleStarts(heartbeat, rollout)
        let waiting: Set<String> = try await apply(rollout, starts, heartbeat)
        // A reload since the heartbeat holds its tasks until the next one.
        for task in heartbeat.tasks where taskSet[task.name]?.scheduledSince == task.scheduledSince {
            if let obstacle = rollout.obstacles[task.name] {
                note((.awaitingOthers, "it waits, because \(obstacle)"), of: task, isHeld: true)
            }
            guard !waiting.contains(task.name), task.source == nil || !isDraining else { continue }
            let seen = heartbeat.records[task.name]
            // A draining worker would delay an edit for its whole grace period.
            let support = DefinitionSupport(
                of: task,
                workers,
                live: task.source == nil ? heartbeat.live : active,
                ledger: seen
            )
            let start: ScheduleStart? = starts.start(of: task)
            // Most of the time there is nothing to write, which shows here.
            if let kept = seen {
                var known = kept
                let registration = try register(task, in: &known, support, from: start, at: workers.now)
                guard known != kept else {
                    let conflict: (DefinitionDifference, String)? = rollout.conflicts[task.name].map {
                        (.awaitingOthers, "it can run twice, because \($0)")
                    }
                    note(difference(registration, of: task) ?? conflict, of: task)
                    continue
                }
            }
            do {
                note(try await register(task, support, seen, from: start, lastForget: workers.lastForget), of: task)
            } catch let error as ScheduleError where error.code == .newerSchema {
                // The other tasks go on.
                note((.unusable, "others run it: \(error)"), of: task)
            }
        }
    }

    private func register(
        _ task: ScheduledTask,
        _ support: DefinitionSupport,
        _ seen: TaskRecord?,
        from start: ScheduleStart?,
        lastForget: UnixTime?
    ) async throws -> Registration {
        let asked = runtime.now()
        let (registration, record, reading) = try await storage.decide(about: key(of: task.name), lookingUp: nil) {
            [self] record, reading in
            guard var known = record else {
                var new = TaskRecord(
                    task.definition,
                    revision: task.revision,
                    at: min(start?.loaded ?? reading.now, reading.now),
                    by: task.timetable
                )
                new.source = task.source?.replacing(nil)
                new.lastStarted = new.source == nil ? nil : new.cursor.time
                // Since the heartbeat, the task may have run on another worker and been forgotten.
                let limit: UnixTime? = reading.lastForget == lastForget ? nil : reading.now
                if let start = start?.skipping(through: limit, at: reading.now) {
                    new.supersede(through: start.effective, by: task.timetable)
                }
                record = new
                return (Registration.adopted, new, reading)
            }
            // How many workers have a definition was found out for the definition that the ledger had then.
            let isSame = known.definition == seen?.definition && known.revision == seen?.revision
            let registration = try register(task, in: &known, isSame ? support : .some, from: start, at: reading.now)
            Self.noteMisses(in: &known, of: task.name, at: reading.now, timetables)
            record = known
            return (registration, known, reading)
        }
        take(record, of: task.name, reading, asked: asked)
        return registration
    }

    private func register(
        _ task: ScheduledTask,
        in record: inout TaskRecord,
        _ support: DefinitionSupport,
        from start: ScheduleStart?,
        at now: UnixTime
    ) throws -> Registration {
        // Where this host cannot tell the old times, there are none to account for.
        let timetable: Timetable? = try? timetables.timetable(of: task.name, by: record.definition)
        if let start = task.removal, let end = task.scheduledSince, let timetable {
            record.skipAbsence(from: start, until: end, by: timetable)
        }
        let registration: Registration = record.register(
            task.definition,
            revision: task.revision,
            support: support,
            from: start,
            at: now,
            by: timetable,
            replacedBy: task.timetable
        )
        if let source = task.source, [.current, .adopted].contains(registration) {
            record.source = source.replacing(record.source)
            record.lastStarted = record.lastStarted ?? record.cursor.time
        }
        return registration
    }

    func note(_ registration: Registration, of task: ScheduledTask) {
        note(difference(registration, of: task), of: task)
    }

    /// Why the definition that counts is not that of this worker; nil if it is.
    private func difference(
        _ registration: Registration,
        of task: ScheduledTask
    ) -> (kind: DefinitionDifference, reason: String)? {
        let definition = view.record(of: task.name)?.definition ?? task.definition
        do throws(ScheduleError) {
            _ = try timetables.timetable(of: task.name, by: definition)
        } catch {
            return (
                .unusable, "this host cannot evaluate its schedule, so other workers run it: \(error)"
            )
        }
        guard let (kind, reason) = registration.difference(from: task.revision) else { return nil }
        guard definition != task.definition else { return (kind, reason) }
        return (kind, "\(reason); they differ in \(task.definition.difference(from: definition))")
    }

    /// Tells why the definition that counts is not that of this worker, if that is news.
    private func note(
        _ difference: (kind: DefinitionDifference, reason: String)?,
        of task: ScheduledTask,
        isHeld: Bool = false
    ) {
        let isLeftToOthers = difference.map { [.newerRevision, .unusable].contains($0.kind) } ?? false
        guard view.note(difference?.reason, of: task.name, isOutdated: isHeld || isLeftToOthers),
            let (kind, reason) = difference
        else { return }
        // The others end with the deploy.
        let level: Logger.Level = kind == .sameRevision ? .error : .notice
        logger.log(level: level, "definitions differ", metadata: ["task": "\(task.name)", "reason": "\(reason)"])
        eventHub.tell(.definitionDiffers(task: task.name, kind, reason: reason))
    }
}

extension Registration {
    /// Which definition counts in place of that in a worker's code, which has a revision; nil if that one does.
    fileprivate func difference(from codeRevision: Int?) -> (DefinitionDifference, String)? {
        switch self {
        case .current, .adopted: nil
        case .outdated(let revision):
            (
                .newerRevision,
                "the ledger has revision \(revision), this worker's code \(codeRevision ?? 0): others run it"
            )
        case .conflicting:
            (
                .sameRevision,
                "the ledger has another definition under the same revision, which counts: raise the revision with each change"
            )
        case .awaitingOthers:
            (.awaitingOthers, "other workers have another definition, which counts until all have this one")
        }
    }
}

extension DefinitionSupport {
    /// How many workers have the definition of a task in their code.
    init(of task: ScheduledTask, _ workers: LedgerWorkers, live: [WorkerReport], ledger record: TaskRecord?) {
        let own = task.announcement
        guard live.allSatisfy({ $0.definitions[task.name]?.matches(own) ?? true }) else {
            self = .some
            return
        }
        let kept = record.map { record in
            // As a rule they are the same, and a digest takes a while.
            let digest = record.definition == task.definition ? own.digest : record.definition.digest
            return WorkerReport.Definition(digest: digest, revision: record.revision)
        }
        let isRecent: Bool = workers.reports.contains { report in
            report.seen.map { workers.now - $0 < .seconds(120) } == true
                && report.definitions[task.name]?.matches(kept) ?? (kept == nil)
        }
        self = isRecent ? .all : .allForLong
    }
}
