// SPDX-License-Identifier: Apache-2.0

import Redlock

/// An update that brings the ledger in line with one worker's tasks, as far as the other workers' offers allow.
///
/// It is prepared from a snapshot of all tasks. It is then applied to the affected tasks in one transaction, unless the
/// version of the scheduler's state has changed in between.
struct Reconciliation: Sendable {
    /// A task of this worker.
    struct Candidate: Sendable {
        let task: ScheduledTask
        /// The time since the worker loaded this definition.
        let age: Duration
        /// The time since the worker removed the line, if it has restored it before the ledger learned of that.
        var removalAge: Duration?
    }

    /// The reason why a worker's definition of a task is not in effect.
    struct Difference: Hashable, Sendable {
        let kind: DefinitionDifference
        let reason: String
        let since: UnixTime
    }

    struct Outcome: Sendable {
        /// The definitions that are not in effect, by task name, and the waiting crontabs, by path.
        var differences: [String: Difference] = [:]
        /// The IDs of paused tasks whose crontab lines this deploy has edited or restored.
        var pausedTaskIDs: [String] = []
        /// Whether a crontab lacks a home that this worker may not take yet.
        var isHomePending: Bool = false
    }

    /// The last change to the worker's set of tasks.
    struct Load: Sendable {
        let age: Duration
        let isNew: Bool
        let hasCrontabs: Bool
        /// The names of the crontab files that have tasks.
        let files: Set<Substring?>
    }

    let snapshot: LedgerTasks
    let load: Load
    let timetables: TimetableCache
    /// The time that has elapsed since the `age` values were measured.
    var elapsed: Duration = .zero
    /// The offers of the live workers that are not draining, this one included.
    let liveOffers: [(worker: String, offer: Offer)]
    /// The offers of all workers that the ledger lists, with the time since their last heartbeat.
    let knownOffers: [(offer: Offer, silence: Duration, isDraining: Bool)]
    let rollout: Rollout
    /// The worker's tasks that differ from their active record, each with that record's ID.
    private var changes: [(id: String, candidate: Candidate)] = []
    /// The worker's tasks that have no active record.
    private(set) var newTasks: [Candidate] = []
    /// The active crontab tasks that this worker lacks, each with a live worker that has it, if there is one.
    private(set) var tasksNotLoaded: [(id: String, holder: String?)] = []
    /// The most recent retirement for each name that has no active task.
    private var retirements: [String: TaskRecord.Retirement] = [:]
    /// The names of the tasks whose records cannot be read.
    private var unreadableNames: [String] = []
    /// The IDs of the records that the reconciliation may change or depends on.
    private(set) var identifiers: Set<String> = []

    init(
        _ candidates: [Candidate],
        load: Load,
        _ snapshot: LedgerTasks,
        workers: [(report: WorkerHeartbeat, isLive: Bool)],
        _ timetables: TimetableCache
    ) {
        self.snapshot = snapshot
        self.load = load
        self.timetables = timetables
        liveOffers = workers.filter(\.isLive).compactMap { worker in
            worker.report.offer.map { (worker.report.worker, $0) }
        }
        knownOffers = workers.compactMap { worker in
            worker.report.offer.map {
                ($0, snapshot.now - (worker.report.seen ?? snapshot.now), worker.report.isDraining == true)
            }
        }
        var active: [String: String] = [:]
        var names: [Int?: Set<String>] = [:]
        for (id, record) in snapshot.records where !record.isRetired {
            active[record.name] = id
            names[record.source?.commandHash, default: []].insert(record.name)
        }
        rollout = Rollout(
            candidates.map(\.task).filter { snapshot.problems[$0.name] == nil },
            active: load.hasCrontabs ? active.compactMapValues { snapshot.records[$0] } : [:],
            offers: liveOffers
        )
        for record in snapshot.records.values where active[record.name] == nil {
            guard let retirement = record.retirement, retirement.version >= retirements[record.name]?.version ?? 0
            else { continue }
            retirements[record.name] = retirement
        }
        for task in candidates.map(\.task) { names[task.source?.commandHash, default: []].insert(task.name) }
        var offers: [String: Offer.Entry] = [:]
        for candidate in candidates where snapshot.problems[candidate.task.name] == nil {
            let task: ScheduledTask = candidate.task
            offers[task.name] = task.offer
            // Lines with the same command can swap derived names, so a rescheduled one is paired like a new task.
            guard let id = active[task.name], let record = snapshot.records[id],
                !isRescheduled((id, candidate)) || LinePairing.Line(task).isNamed
                    || names[task.source?.commandHash]?.count == 1
            else {
                newTasks.append(candidate)
                continue
            }
            active[task.name] = nil
            if record.definition != task.definition || record.revision != task.revision
                || record.source != task.source || record.adoptionWish != nil || candidate.removalAge != nil
            {
                changes.append((id, candidate))
            }
        }
        unreadableNames = candidates.map(\.task.name).filter { snapshot.problems[$0] != nil }
        for (name, id) in active.sorted(by: <) where load.hasCrontabs && snapshot.records[id]?.source != nil {
            tasksNotLoaded.append((id, otherWorker(of: name, unlike: offers[name])))
        }
        identifiers = Set(changes.map(\.id) + leavingIDs)
        if !newTasks.isEmpty || changes.contains(where: isRescheduled) {
            identifiers.formUnion(snapshot.records.filter(\.value.isRetired).keys)
        }
    }

    /// The IDs of the crontab tasks that no live worker has, and whose file waits for none.
    var leavingIDs: [String] {
        tasksNotLoaded.filter {
            $0.holder == nil && !rollout.waitingNames.contains(snapshot.records[$0.id]?.name ?? "")
        }
        .map(\.id)
    }

    /// Returns the number of workers that may run a task, which includes those that have stopped sending heartbeats.
    func holderCount(of name: String) -> Int { knownOffers.count { !$0.isDraining && $0.offer.tasks[name] != nil } }

    private func otherWorker(of name: String, unlike own: Offer.Entry?) -> String? {
        liveOffers.first { $0.offer.tasks[name].map { $0 != own } == true }?.worker
    }

    private func isRescheduled(_ change: (id: String, candidate: Candidate)) -> Bool {
        snapshot.records[change.id]?.definition.schedule != change.candidate.task.definition.schedule
    }

    func apply(to deployment: inout Deployment) -> Outcome {
        let before: [String: TaskRecord] = deployment.records
        let now: UnixTime = deployment.now
        var outcome: Outcome = Outcome()
        for name in unreadableNames {
            let problem: String = snapshot.problems[name]?.message ?? ""
            outcome.differences[name] = Difference(kind: .unusable, reason: "others run it: \(problem)", since: now)
        }
        var waiting: Set<String> = rollout.waitingNames
        for (id, candidate) in changes {
            guard let difference = register(candidate, as: id, in: &deployment) else { continue }
            let name: String = candidate.task.name
            if waiting.insert(name).inserted || difference.kind != .awaitingOthers {
                outcome.differences[name] = difference
            }
        }
        let rescheduled: [(id: String, candidate: Candidate)] = changes.filter {
            isRescheduled($0) && !waiting.contains($0.candidate.task.name)
        }
        admitNewTasks(to: &deployment, from: before, beside: rescheduled, &outcome)
        recordFirstOffers(in: &deployment, from: before, waiting: waiting.union(outcome.differences.keys))
        for (diff, holder) in rollout.waiting {
            let reason: String =
                "this worker's version differs from the one in effect (it \(diff.summary)), and waits until \(holder) has it too; "
                + "give all workers the same files, or unrelated crontabs their own --name"
            outcome.differences[diff.path] = Difference(
                kind: .awaitingOthers,
                reason: reason,
                since: now - (load.age + elapsed)
            )
        }
        let changed: [String] = deployment.records.filter { $1 != before[$0] }.map(\.key)
        deployment.completeUpdates(of: changed, by: timetables)
        if !changed.isEmpty { deployment.state.version = snapshot.state.version + 1 }
        return outcome
    }

    func timetable(of id: String, _ record: TaskRecord) -> Timetable? {
        try? timetables.timetable(of: id, record)
    }

    /// Returns the timetable of a worker's task, with the seed of its record rather than its name.
    func timetable(of task: ScheduledTask, seed: String) -> Timetable {
        seed == task.name
            ? task.timetable : (try? timetables.timetable(of: seed, by: task.definition)) ?? task.timetable
    }

    /// Returns the time and state version at which any worker first offered a definition.
    func firstOffer(of candidate: Candidate, in deployment: Deployment) -> SchedulerState.FirstOffer {
        let stored: SchedulerState.FirstOffer? =
            deployment.state.firstOffers[candidate.task.name]?[candidate.task.offer.digest]
        let own: UnixTime = deployment.now - (candidate.age + elapsed)
        let offer: SchedulerState.FirstOffer = .init(
            time: min(stored?.time ?? own, own),
            version: stored?.version ?? snapshot.state.version
        )
        // A worker may have loaded the line before its task was retired, so the time is clamped to the retirement.
        guard let retirement = retirements[candidate.task.name] else { return offer }
        return .init(time: min(max(offer.time, retirement.time), deployment.now), version: offer.version)
    }

    private func recordFirstOffers(
        in deployment: inout Deployment,
        from before: [String: TaskRecord],
        waiting: Set<String>
    ) {
        let inEffect: Set<String> = Set(
            changes.filter { deployment.records[$0.id]?.definition == $0.candidate.task.definition }.map(
                \.candidate.task.name
            )
        )
        for candidate in changes.map(\.candidate) + newTasks {
            let name: String = candidate.task.name
            let digest: String = candidate.task.offer.digest
            let offer: SchedulerState.FirstOffer = firstOffer(of: candidate, in: deployment)
            if !waiting.contains(name) || inEffect.contains(name) {
                deployment.state.firstOffers[name]?[digest] = nil
            } else if deployment.state.firstOffers[name]?[digest].map({ $0.time - offer.time > .seconds(1) }) ?? true {
                // Estimates of the same instant differ by latency, so only a clearly earlier time is stored.
                deployment.state.firstOffers[name, default: [:]][digest] = offer
            }
        }
        // A silent worker may return to finish its rollout, but not once another has taken effect.
        let standing: [Offer] = deployment.records == before ? knownOffers.map(\.offer) : liveOffers.map(\.offer)
        for (name, offers) in deployment.state.firstOffers {
            let kept: [String: SchedulerState.FirstOffer] = offers.filter { digest, _ in
                standing.contains { $0.tasks[name]?.digest == digest }
            }
            deployment.state.firstOffers[name] = kept.isEmpty ? nil : kept
        }
    }

    // MARK: Existing tasks

    private func register(_ candidate: Candidate, as id: String, in deployment: inout Deployment) -> Difference? {
        let task: ScheduledTask = candidate.task
        let now: UnixTime = deployment.now
        let offered: UnixTime = firstOffer(of: candidate, in: deployment).time
        guard var record = deployment.records[id] else { return nil }
        defer { deployment.records[id] = record }
        let old: Timetable? = timetable(of: id, record)
        if let age = candidate.removalAge, holderCount(of: task.name) == 1 {
            // The ledger could not be told of the removal, and must not catch up what was due while it lasted.
            record.retire(in: snapshot.state.version + 1, removal: now - (age + elapsed), at: offered, by: old)
            record.restore(to: record.definition.schedule, offered: offered, at: now, by: old)
        }
        let registration: RegistrationResult = record.register(
            task.definition,
            revision: task.revision,
            support: agreement(of: task, against: record),
            line: task.source.map { ($0, offered) },
            at: now,
            by: old,
            replacedBy: timetable(of: task, seed: record.seed ?? id)
        )
        // Only a fresh load updates the file and line, or workers with different paths would alternate forever.
        if registration == .current, load.isNew { record.source = task.source }
        guard var (kind, reason) = registration.difference(from: task.revision) else { return nil }
        let parts: [String] =
            task.definition.differences(from: record.definition)
            + (task.source?.digest == record.source?.digest ? [] : ["command or variables"])
        if !parts.isEmpty { reason += "; they differ in the \(parts.joined(separator: ", the "))" }
        if old == nil {
            kind = .unusable
            reason = "this host cannot evaluate its schedule, so other workers run it"
        }
        return Difference(kind: kind, reason: reason, since: max(offered, record.settled))
    }

    private func agreement(of task: ScheduledTask, against record: TaskRecord) -> DefinitionAgreement {
        guard !rollout.waitingNames.contains(task.name) else { return .some }
        let own: Offer.Entry = task.offer
        let current: Offer.Entry = record.offer
        let offers: [Offer.Entry] = liveOffers.compactMap { $0.offer.tasks[task.name] }
        // No live worker has the stored line, and the revisions are equal, so there is no reason to wait.
        if own.revision == current.revision, !offers.contains(where: { $0.line == current.line }) {
            return .allAndStable
        }
        guard offers.allSatisfy({ $0 == own }) else { return .some }
        let isRecent: Bool = knownOffers.contains { $0.silence < .seconds(120) && $0.offer.tasks[task.name] == current }
        return isRecent ? .all : .allAndStable
    }
}

extension RegistrationResult {
    /// Returns the reason why the worker's definition is not in effect, or nil if it is.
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
