// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import Redlock
import Synchronization
import TaskScheduling

/// Runs the scheduler of `redlock schedule run`, and tells what happens to it.
final class ScheduleSession: Sendable {
    private struct State {
        var scheduler: TaskScheduler?
        var isDraining = false
    }

    private let client: RedlockClient
    private let settings: Settings
    private let worker: String
    /// For how long the ledger tells what became of each time; nil for the default.
    private let accountLife: Duration?
    private let reporter: Reporter
    private let state = Mutex(State())

    init(
        _ client: RedlockClient,
        _ settings: Settings,
        worker: String,
        accountLife: Duration?,
        _ reporter: Reporter
    ) {
        self.client = client
        self.settings = settings
        self.worker = worker
        self.accountLife = accountLife
        self.reporter = reporter
    }

    /// How long the command of a task may take between the signal and KILL if its lock is lost.
    var killAfter: Duration { settings.values.killAfter ?? RunTiming.defaultKillAfter }

    /// How long the lock of a task outlives its worker.
    private var lockTTL: Duration { settings.values.ttl(usually: RunTiming.defaultTTL) }

    /// By when a command is stopped whose lock ends.
    func deadlines(timeLimit: Duration? = nil) -> LossDeadlines {
        LossDeadlines(ttl: lockTTL, killAfter: killAfter, maximumHold: timeLimit)
    }

    /// Runs tasks until it is drained, or the task that it runs in is cancelled.
    ///
    /// - Returns: what ended it, if it was not to end.
    func run(_ tasks: [ScheduledTask]) async -> CommandFailure? {
        defer { state.withLock { $0.scheduler = nil } }
        var failure: CommandFailure?
        do {
            try await schedule(tasks)
        } catch {
            let isWanted = state.withLock { $0.isDraining } || Task.isCancelled
            failure = isWanted ? nil : CommandFailure(error, nodesAreDefault: settings.nodesAreDefault)
        }
        // Once the locks are gone from slower nodes as well: the process ends with this.
        await client.shutdown()
        return failure
    }

    /// Has no task start any more.
    ///
    /// - Returns: whether there was a scheduler that does so.
    func drain() -> Bool {
        let scheduler = state.withLock { state in
            state.isDraining = true
            return state.scheduler
        }
        scheduler?.drain()
        return scheduler != nil
    }

    private func schedule(_ tasks: [ScheduledTask]) async throws {
        let ledger = try await OpenLedger(settings, isNew: true)
        var configuration = SchedulerConfiguration()
        configuration.lockTTL = lockTTL
        configuration.cancellationMargin = deadlines().margin
        if let accountLife { configuration.accountLife = accountLife }
        let scheduler = try ledger.makeScheduler(client, worker: worker, configuration)
        // Finds out now, and not when the first task is due, if no lock can be had.
        try await scheduler.tryLocks()
        for task in tasks { try scheduler.add(task) }
        let isDraining = state.withLock { state in
            state.scheduler = scheduler
            return state.isDraining
        }
        guard !isDraining else { return }
        let isListening = Gate()
        let telling = Task { await tell(of: scheduler, ledger, taskCount: tasks.count, isListening) }
        await isListening.wait()
        var failure: (any Error)?
        do {
            try await ledger.url.telling { try await scheduler.run() }
        } catch {
            failure = error
        }
        // What has happened until now is still told.
        telling.cancel()
        await telling.value
        if let failure { throw failure }
    }

    private func tell(of scheduler: TaskScheduler, _ ledger: OpenLedger, taskCount: Int, _ isListening: Gate) async {
        var events = scheduler.events.makeAsyncIterator()
        isListening.open()
        var hasBegun = false
        while let event = await events.next() {
            if case .ready = event, !hasBegun {
                hasBegun = true
                // Without an answer, it is told without the time.
                let known = (try? await ledger.tasks()) ?? []
                let times = known.compactMap { task in task.next.map { (task: task.name, time: $0) } }
                let next = times.min { $0.time < $1.time }
                reporter.report(.beginning(worker: worker, taskCount: taskCount, next: next))
            } else {
                reporter.report(ScheduleEventText(event))
            }
        }
    }
}
