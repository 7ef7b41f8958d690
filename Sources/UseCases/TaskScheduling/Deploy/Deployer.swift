// SPDX-License-Identifier: Apache-2.0

import Logging
import Redlock
import Synchronization

/// The component that publishes a worker's tasks (its *offer*) and reconciles them with the ledger.
///
/// It reconciles whenever the worker's tasks, the other workers' offers or the ledger's definitions have changed.
struct Deployer {
    /// The time after which a definition that has not taken effect is reported as an incident.
    private static let blockedIncidentDelay: Duration = .seconds(900)

    /// The properties of a live worker on which a reconciliation depends.
    private struct Peer: Equatable {
        let offerID: String?
        let hasCorrectClock: Bool
    }

    private let scheduler: TaskScheduler
    private var load: LoadedTasks?
    /// The worker's loaded tasks, converted to the ledger's time zone.
    private var tasks: [ScheduledTask] = []
    private var offer: (value: Offer, identifier: String, isStored: Bool)?
    /// Whether the loaded tasks have been reconciled.
    private var isLoadReconciled: Bool = false
    /// The state of the live workers at the last reconciliation, or nil if it must be repeated.
    private var peers: [Peer]?
    private var standing: WorkerStanding
    private var unplaced: UnplacedTasks = UnplacedTasks()
    private var differences: [String: Reconciliation.Difference] = [:]
    private var problems: [WorkerProblem] = []
    private var ledgerProblem: WorkerProblem?
    /// The records that `sendHeartbeat()` has read, which the next reconciliation reuses.
    private var snapshot: LedgerTasks?

    init(_ scheduler: TaskScheduler) {
        self.scheduler = scheduler
        standing = WorkerStanding(timeout: scheduler.configuration.workerTimeout, at: scheduler.runtime.now())
    }

    /// Sends a heartbeat, with the offer if the ledger lacks it.
    mutating func sendHeartbeat() async throws -> LedgerWorkers {
        snapshot = nil
        let current: LoadedTasks = scheduler.loadedTasks.withLock(\.self)
        if current.lastChange.number != load?.lastChange.number {
            let tasks: LedgerTasks = try await scheduler.read(.all)
            load = current
            isLoadReconciled = false
            snapshot = tasks
            prepareOffer(for: tasks)
        }
        return try await send()
    }

    private mutating func send() async throws -> LedgerWorkers {
        var report: WorkerHeartbeat = WorkerHeartbeat(
            worker: scheduler.worker,
            clockOffset: 0,
            offerID: offer?.identifier
        )
        if offer?.isStored == true {
            let workers: LedgerWorkers = try await scheduler.send(report)
            if workers.reports.contains(where: { $0.worker == report.worker && $0.offerID == report.offerID }) {
                return workers
            }
        }
        report.offer = offer?.value
        let workers: LedgerWorkers = try await scheduler.send(report)
        offer?.isStored = true
        return workers
    }

    private mutating func prepareOffer(for snapshot: LedgerTasks) {
        guard let load else { return }
        let loaded: [ScheduledTask] = load.tasks.keys.sorted().compactMap { load.tasks[$0] }
        let zone: SharedTimeZone = SharedTimeZone(loaded, snapshot.records, worker: scheduler.worker)
        let blocked: [(key: String, value: Reconciliation.Difference)] = differences.filter {
            (isLoadReconciled || load.tasks[$0.key] != nil) && snapshot.now - $0.value.since > Self.blockedIncidentDelay
        }.sorted { $0.key < $1.key }
        let wait: WorkerProblem? = blocked.first.map { name, difference in
            let others: String = blocked.count > 1 ? " (and \(blocked.count - 1) more)" : ""
            return WorkerProblem(
                kind: .blocked,
                subject: name,
                reason: "on \(scheduler.worker), \(difference.reason)\(others)"
            )
        }
        tasks = zone.tasks
        problems =
            (load.crontabState?.problems ?? []) + [zone.problem, wait, ledgerProblem].compactMap(\.self)
            + unplaced.problems(at: snapshot.now)
        let value: Offer = Offer(
            tasks: Dictionary(uniqueKeysWithValues: tasks.map { ($0.name, $0.offer) }),
            unreadFiles: load.crontabState?.unreadFiles ?? [],
            problems: problems.map(\.key),
            hasCrontabs: load.crontabState != nil,
            tags: scheduler.configuration.tags.sorted(),
            lacksLocks: standing.lacksLocks
        )
        if value != offer?.value { offer = (value, String(scheduler.runtime.randomBits(), radix: 36), false) }
    }

    mutating func reconcile(after heartbeat: LedgerWorkers, problem: WorkerProblem?) async throws {
        let active: [WorkerHeartbeat] = heartbeat.reports.filter { isActive($0, at: heartbeat.now) }
        scheduler.view.update { $0.workers = active.filter(hasCorrectClock).map(\.worker) }
        scheduler.report(heartbeat.state.incidents)
        standing.record(hasLocks: !scheduler.view.obstacles.contains(.locks), at: scheduler.runtime.now())
        let isCurrent: Bool =
            isLoadReconciled && differences.isEmpty && unplaced.isEmpty && problem?.key == ledgerProblem?.key
            && standing.lacksLocks == offer?.value.lacksLocks && active.map(peer) == peers
            && heartbeat.state.version == scheduler.view.dispatchState.version
        guard !isCurrent else { return }
        ledgerProblem = problem
        peers = nil
        while try await !reconcileOnce() {}
    }

    private func isActive(_ report: WorkerHeartbeat, at now: UnixTime) -> Bool {
        scheduler.isAlive(report, at: now) && report.isDraining != true
    }

    private func hasCorrectClock(_ report: WorkerHeartbeat) -> Bool {
        abs(report.clockOffset) <= scheduler.configuration.clockTolerance.milliseconds
    }

    private func peer(_ report: WorkerHeartbeat) -> Peer {
        Peer(offerID: report.offerID, hasCorrectClock: hasCorrectClock(report))
    }

    /// Reconciles once, and returns false if a concurrent deploy requires another attempt.
    private mutating func reconcileOnce() async throws -> Bool {
        // The records are read before the offers: a worker stores its offer before its definitions take effect.
        var snapshot: LedgerTasks =
            if let recent = self.snapshot.take() { recent } else { try await scheduler.read(.all) }
        prepareOffer(for: snapshot)
        if offer?.isStored == false { _ = try await send() }
        let workers: LedgerWorkers = try await scheduler.storage.workers(
            of: scheduler.name,
            within: LedgerWorkers.peerHeartbeatWindow
        )
        let active: [WorkerHeartbeat] = workers.reports.filter { isActive($0, at: workers.now) }
        // After a long stall, this worker's own heartbeat has expired, and its view of the other workers is stale.
        guard let load, active.contains(where: { $0.offerID == offer?.identifier }) else { return true }

        let now: ContinuousClock.Instant = scheduler.runtime.now()
        let reconciliation: Reconciliation = Reconciliation(
            tasks.map { task in
                let removal: ContinuousClock.Instant? = isLoadReconciled ? nil : load.removalTimes[task.name]
                return .init(
                    task: task,
                    age: now - (load.loadTimes[task.name] ?? now),
                    removalAge: removal.map { now - $0 }
                )
            },
            load: .init(
                age: now - (load.lastChange.moment ?? now),
                isNew: !isLoadReconciled,
                hasCrontabs: load.crontabState != nil,
                files: Set(tasks.map(\.source?.fileName))
            ),
            snapshot,
            workers: workers.reports.map { ($0, isActive($0, at: workers.now)) },
            scheduler.timetables
        )
        let placement: Placement = Placement(
            worker: scheduler.worker,
            // This worker's own clock has just been checked, whatever its last heartbeat says.
            available: active.filter {
                ($0.worker == scheduler.worker || hasCorrectClock($0)) && $0.offer?.lacksLocks != true
            }
            .compactMap { report in report.offer.map { (report.worker, $0) } },
            draining: Set(workers.reports.filter { $0.isDraining == true }.map(\.worker)),
            isSteady: standing.isSteady
        )
        guard let (deployment, outcome) = try await commit(reconciliation, placement, at: workers.now) else {
            return false
        }
        isLoadReconciled = true
        scheduler.loadedTasks.withLock { $0.removalTimes = $0.removalTimes.filter { load.removalTimes[$0] != $1 } }
        peers = outcome.isHomePending ? nil : active.map(peer)
        snapshot.records.merge(deployment.records) { $1 }
        snapshot.state = deployment.state
        updateView(to: snapshot, placement, offers: reconciliation.liveOffers.map(\.offer))
        reportOutcome(outcome, deployment)
        return true
    }

    private mutating func updateView(to snapshot: LedgerTasks, _ placement: Placement, offers: [Offer]) {
        let active: [TaskRecord] = snapshot.records.values.filter { !$0.isRetired }
        let followers: [String: [String]] = snapshot.followerIDs
        let excluded: [String] =
            snapshot.records.filter { !canStart($0, $1) || !placement.isAssigned($1, by: snapshot.state) }.map(\.key)
        unplaced.update(Dictionary(active.map { ($0.name, $0) }) { $1 }, placement, at: snapshot.now)
        scheduler.view.update { [load] state in
            state.version = snapshot.state.version
            state.excludedTaskIDs = Set(excluded).union(snapshot.problems.keys)
            state.followerIDs = followers
            state.offers = load?.crontabState == nil ? nil : offers
        }
    }

    /// Applies a reconciliation, in a transaction unless it changes nothing; returns nil if its snapshot is stale.
    private func commit(_ reconciliation: Reconciliation, _ placement: Placement, at now: UnixTime) async throws -> (
        Deployment, Reconciliation.Outcome
    )? {
        let announced: Set<String> = Set(reconciliation.liveOffers.flatMap(\.offer.problems))
        let runtime: Runtime = scheduler.runtime
        let prepared: ContinuousClock.Instant = scheduler.runtime.now()
        let apply: @Sendable (inout Deployment) -> Reconciliation.Outcome = {
            [problems, reporter = scheduler.reporter] deployment in
            var reconciliation: Reconciliation = reconciliation
            reconciliation.elapsed = runtime.now() - prepared
            var outcome: Reconciliation.Outcome = reconciliation.apply(to: &deployment)
            let snapshot: LedgerTasks = reconciliation.snapshot
            let records: [String: TaskRecord] = snapshot.records.merging(deployment.records) { $1 }
            outcome.isHomePending = placement.claimHomes(of: records.values, in: &deployment.state)
            if deployment.state.homes != snapshot.state.homes { deployment.state.version = snapshot.state.version + 1 }
            deployment.state.updateIncidents(problems, announced: announced, by: reporter, at: deployment.now)
            for id in deployment.records.keys { deployment.records[id]?.claimIncidents(for: reporter) }
            return outcome
        }
        let snapshot: LedgerTasks = reconciliation.snapshot
        let records: [String: TaskRecord] = snapshot.records.filter { reconciliation.identifiers.contains($0.key) }
        var dryRun: Deployment = Deployment(now: now, state: snapshot.state, records: records)
        let outcome: Reconciliation.Outcome = apply(&dryRun)
        guard dryRun.state != snapshot.state else { return (dryRun, outcome) }
        return try await scheduler.storage.decide(in: scheduler.name, about: reconciliation.identifiers) { deployment in
            guard deployment.state.version == snapshot.state.version else { return nil }
            let outcome: Reconciliation.Outcome = apply(&deployment)
            return (deployment, outcome)
        }
    }

    private func canStart(_ id: String, _ record: TaskRecord) -> Bool {
        guard let task = load?.tasks[record.name], offer?.value.canStart(record) == true else { return false }
        return record.definition == task.definition
            || (try? scheduler.timetables.timetable(of: id, record)) != nil
    }

    private mutating func reportOutcome(_ outcome: Reconciliation.Outcome, _ deployment: Deployment) {
        for (name, difference) in outcome.differences.sorted(by: { $0.key < $1.key })
        where differences[name]?.reason != difference.reason {
            // Only a revision conflict is an error; the other differences are normal during a deploy.
            scheduler.logger.log(
                level: difference.kind == .sameRevision ? .error : .notice,
                "definitions differ",
                metadata: ["task": "\(name)", "reason": "\(difference.reason)"]
            )
            scheduler.eventHub.emit(.definitionDiffers(task: name, difference.kind, reason: difference.reason))
        }
        differences = outcome.differences
        for (_, record) in deployment.records.sorted(by: { $0.key < $1.key }) { scheduler.reportChanges(of: record) }
        scheduler.report(deployment.state.incidents)
        for id in outcome.pausedTaskIDs {
            guard let record = deployment.records[id] else { continue }
            scheduler.inheritedPauseHub.emit(scheduler.ledger.status(id, record, at: deployment.now))
        }
    }
}
