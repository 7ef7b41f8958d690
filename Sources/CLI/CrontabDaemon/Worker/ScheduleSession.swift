// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Dashboard
import FencedStorage
import Foundation
import ProcessSupervision
import Redlock
import Synchronization
import TaskScheduling

/// Runs the scheduler of `redlock schedule run`, and reports its events.
package final class ScheduleSession: Sendable {
    private struct State {
        var scheduler: TaskScheduler?
        var isDraining = false
        var crontabs: CrontabSet?
        var readiness: ReadinessWatch = ReadinessWatch()
        /// The commands by task name, including those that a reload has removed, whose runs can still hang or be lost.
        var commands: [String: ScheduledCommand] = [:]
    }

    private let client: RedlockClient
    private let options: WorkerOptions
    private let notifier: RunNotifier
    private let monitor: WorkerMonitor
    private let state = Mutex(State())
    private let reloads: (stream: AsyncStream<Void>, continuation: AsyncStream<Void>.Continuation) =
        AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))

    private let loads: (stream: AsyncStream<CrontabSet>, continuation: AsyncStream<CrontabSet>.Continuation) =
        AsyncStream.makeStream()

    private var reporter: Reporter { notifier.reporter }

    package init(_ client: RedlockClient, _ options: WorkerOptions, _ notifier: RunNotifier) {
        self.client = client
        self.options = options
        self.notifier = notifier
        monitor = WorkerMonitor(scheduler: options.scheduler ?? OpenLedger.defaultScheduler)
    }

    package func reload() { reloads.continuation.yield() }

    /// Runs tasks until the scheduler is drained or the calling task is cancelled.
    ///
    /// - Returns: The failure, or `nil` after a clean shutdown.
    package func run(_ crontabs: CrontabSet, fingerprint: [String]) async -> CommandFailure? {
        let notifying: Task<Void, Never> = Task { await notifier.run() }
        defer { state.withLock { $0.scheduler = nil } }
        var failure: CommandFailure?
        do {
            try await schedule(crontabs, fingerprint: fingerprint)
        } catch {
            let isShutdownRequested = state.withLock { $0.isDraining } || Task.isCancelled
            failure = isShutdownRequested ? nil : CommandFailure(error)
        }
        if let runs = state.withLock({ $0.scheduler })?.unrecordedRuns, !runs.isEmpty {
            failure = failure ?? CommandFailure(unrecordedRuns: runs)
        }
        // The process exits afterwards, so wait until the slower nodes have released the locks too.
        await client.shutdown()
        notifier.finish()
        let flushing: Task<Void, any Error> = Task {
            try await Runtime.system.withTimeLimit(.seconds(8), throwing: CancellationError()) { await notifying.value }
        }
        if case .failure = await flushing.result {
            reporter.report(.warning("some notifications were not delivered before the shutdown"))
        }
        return failure
    }

    /// Stops new runs from starting.
    ///
    /// - Returns: Whether there was a scheduler to drain.
    package func drain() -> Bool {
        let scheduler = state.withLock { state in
            state.isDraining = true
            return state.scheduler
        }
        scheduler?.drain()
        monitor.drain()
        return scheduler != nil
    }

    private func schedule(_ crontabs: CrontabSet, fingerprint: [String]) async throws {
        let ledger = try await OpenLedger(url: options.ledger, scheduler: options.scheduler, isNew: true)
        let scheduler = try ledger.makeScheduler(client, worker: options.worker, options.configuration)
        let runner: CommandRunner = CommandRunner(options, ledger, notifier)
        // A quarantine ends by itself, so it is no reason to exit.
        try await client.waitForQuarantine()
        // Fail at startup if locks cannot be acquired, instead of when the first task is due.
        try await scheduler.probeLockServers()
        if let site = options.site { reporter.report(.listening(at: try await monitor.serve(at: site))) }
        try install(crontabs, in: scheduler, runner)
        let isDraining = state.withLock { state in
            state.scheduler = scheduler
            return state.isDraining
        }
        guard !isDraining else { return }
        let events: AsyncStream<ScheduleEvent> = scheduler.eventHub.listen(keepingNewest: .max)
        let incidents: AsyncStream<ScheduleIncident> = scheduler.incidentHub.listen(keepingNewest: .max)
        let paused: AsyncStream<TaskStatus> = scheduler.inheritedPauseHub.listen(keepingNewest: .max)
        let lockEvents: AsyncStream<RedlockEvent> = client.events.subscribe()
        // The task is unstructured, so that it also reports the runs that a cancellation ends.
        let reporting: Task<Void, Never> = Task {
            async let _: Void = report(incidents)
            async let _: Void = reportPauses(paused)
            async let _: Void = reportLosses(lockEvents)
            await report(events, ledger, runner)
        }
        async let _: Void = followReloads(scheduler, runner)
        async let _: Void = watchFiles(from: fingerprint)
        async let _: Void = BootTasks(scheduler: scheduler).trigger(for: loads.stream)
        async let _: Void = watchReadiness()
        async let _: Void = options.site == nil ? () : monitor.watchQuorum(of: client)
        let result: Result<Void, any Error> = await Result(awaiting: {
            try await ledger.url.withErrorContext { try await scheduler.run() }
        })
        reporting.cancel()
        await reporting.value
        try result.get()
    }

    private func install(_ crontabs: CrontabSet, in scheduler: TaskScheduler, _ runner: CommandRunner) throws {
        state.withLock { state in
            state.crontabs = crontabs
            for command in crontabs.commands { state.commands[command.name] = command }
        }
        try scheduler.replaceTasks(with: runner.tasks(for: crontabs.commands), from: crontabs.scope)
        loads.continuation.yield(crontabs)
        monitor.loaded(tasks: crontabs.commands.map(\.name), isComplete: crontabs.rejected.isEmpty)
    }

    private func followReloads(_ scheduler: TaskScheduler, _ runner: CommandRunner) async {
        for await _ in reloads.stream {
            let crontabs: CrontabSet = options.files.load(for: .run(previous: state.withLock { $0.crontabs }))
            var failures: [String] = crontabs.rejected.compactMap { file in
                file.message.map { file.rejection?.kind == .untrusted ? "\($0) (unsafe)" : $0 }
            }
            do {
                try install(crontabs, in: scheduler, runner)
            } catch {
                monitor.reloadFailed()
                failures.append(CommandFailure(error).description)
            }
            for warning in crontabs.warnings { reporter.report(.warning(warning)) }
            reporter.report(
                failures.isEmpty
                    ? .reloaded(taskCount: crontabs.commands.count) : .reloadFailed(failures.joined(separator: "; "))
            )
        }
    }

    private func watchFiles(from fingerprint: [String]) async throws {
        var loaded: [String] = fingerprint
        var previous: [String] = fingerprint
        var retry: ContinuousClock.Instant = .now
        while options.watchesFiles {
            try await Task.sleep(for: .seconds(1))
            let current: [String] = options.files.fingerprint
            // Require two equal polls, so that a file is not read while it is being written.
            guard exchange(&previous, with: current) == current else { continue }
            if exchange(&loaded, with: current) != current {
                reload()
            } else if .now >= retry, let crontabs = state.withLock({ $0.crontabs }),
                crontabs.rejected.contains(where: { $0.rejection?.kind != .invalid })
            {
                // A user or a directory can change while the file stays the same.
                retry = .now + .seconds(15)
                if options.files.load(for: .run(previous: crontabs)).rejected.count < crontabs.rejected.count {
                    reload()
                }
            }
        }
    }

    private func report(_ incidents: AsyncStream<ScheduleIncident>) async {
        for await incident in incidents {
            monitor.record(incident)
            reporter.report(ScheduleEventText(incident))
            let state: State = state.withLock { $0 }
            notifier.send(
                RunNotification(
                    task: incident.subject,
                    command: state.commands[incident.subject] ?? state.crontabs?.mailCommand(about: incident.subject),
                    occurrence: incident.occurrence,
                    attempt: nil,
                    worker: options.worker,
                    failure: (incident.kind.rawValue, incident.reason),
                    output: ""
                )
            )
        }
    }

    private func reportPauses(_ tasks: AsyncStream<TaskStatus>) async {
        for await task in tasks {
            let note: String = task.pauseNote.map { " (\"\($0)\")" } ?? ""
            reporter.report(
                .warning(
                    "\(task.name) keeps the pause of an earlier version of its line\(note), "
                        + "until `redlock schedule resume \(task.name)`"
                )
            )
        }
    }

    /// Reports lost locks separately, because a run can succeed although its lock was lost.
    private func reportLosses(_ events: AsyncStream<RedlockEvent>) async {
        for await case .lost(let resource, let reason) in events {
            var reporter: Reporter = reporter
            reporter.resource = resource
            reporter.report(.warning("the lock \"\(resource)\" was lost: \(reason)"))
        }
    }

    private func watchReadiness() async throws {
        while true {
            try await Task.sleep(for: .milliseconds(500))
            for report in state.withLock({ $0.isDraining ? [] : $0.readiness.reports(at: .now) }) {
                switch report {
                case .heartbeat: notifier.sendHeartbeat()
                case .standingAside(let reason): notifyOfWorker("standingAside", "no task starts here: \(reason)")
                case .recovered(let time):
                    notifyOfWorker(RunNotification.recovery, "tasks start here again, after \(time.readable)")
                }
            }
        }
    }

    private func notifyOfWorker(_ outcome: String, _ reason: String) {
        notifier.send(
            RunNotification(
                task: options.worker,
                command: state.withLock { $0.crontabs }?.mailCommand(about: options.worker),
                occurrence: nil,
                attempt: nil,
                worker: options.worker,
                failure: (outcome, reason),
                output: ""
            )
        )
    }

    private func report(_ events: AsyncStream<ScheduleEvent>, _ ledger: OpenLedger, _ runner: CommandRunner) async {
        var hasBegun: Bool = false
        for await event in events {
            monitor.record(event)
            state.withLock { $0.readiness.record(event, at: .now) }
            if case .ended(let task, let run) = event {
                // A run can also fail before its command starts, while it waits for its lock.
                let isReported: Bool = runner.consumeStart(of: run, task: task)
                if run.state == .lost || run.state == .failed && !isReported {
                    await notify(of: run, task: task, ledger)
                }
            }
            if case .ready = event, !exchange(&hasBegun, with: true) {
                await reportStart(ledger)
            } else {
                reporter.report(ScheduleEventText(event))
            }
        }
    }

    private func notify(of run: RunRecord, task: String, _ ledger: OpenLedger) async {
        let command: ScheduledCommand? = state.withLock { $0.commands[task] }
        let output: RunOutput? = try? await ledger.withLedger { try await $0.outputs(of: task, in: $1) }.last {
            $0.occurrence == run.occurrence.identifier && $0.attempt == run.attempt
        }
        let notification: RunNotification = RunNotification(
            task: task,
            command: command,
            occurrence: run.occurrence,
            attempt: run.attempt,
            worker: run.worker ?? "",
            failure: (run.state.rawValue, run.detail ?? ""),
            output: output?.text ?? ""
        )
        guard command?.entry.options.alertThreshold != nil, let status = try? await ledger.status(of: task) else {
            return notifier.send(notification)
        }
        notifier.send(notification, afterFailures: status.failuresInARow - 1)
    }

    private func reportStart(_ ledger: OpenLedger) async {
        let commands: [ScheduledCommand] = state.withLock { $0.crontabs?.commands ?? [] }
        // If the ledger does not respond, the start is reported without the next run time.
        let known: [TaskStatus]? = try? await ledger.tasks().filter { !$0.isRetired }
        let versions: Set<[String?]> = Set((known ?? []).map { [$0.name, $0.source?.digest] })
        let own: Set<String> = Set(
            commands.filter { known == nil || versions.contains([$0.name, $0.source.digest]) }.map(\.name)
        )
        let times: [(task: String, time: Date)] = (known ?? []).filter { own.contains($0.name) }.compactMap { task in
            task.next.map { (task.name, $0) }
        }
        reporter.report(
            .firstReady(
                worker: options.worker,
                taskCount: commands.count,
                waitingCount: commands.count - own.count,
                next: times.min { $0.time < $1.time }
            )
        )
    }
}
