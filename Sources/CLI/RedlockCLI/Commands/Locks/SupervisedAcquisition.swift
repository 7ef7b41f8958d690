// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import Redlock

/// The background process of `acquire --supervise`, which treats a running process as `run` treats its command.
struct SupervisedAcquisition: Sendable {
    private let process: WatchedProcess
    private let request: LockRequest
    private let reporter: Reporter
    /// Prints the owner token for the caller.
    private let deliver: @Sendable (any HeldLock) throws -> Void

    /// - Throws: `UsageError` if the process does not exist or cannot be stopped.
    init(
        of processID: Int32,
        _ request: LockRequest,
        _ reporter: Reporter,
        deliver: @escaping @Sendable (any HeldLock) throws -> Void
    ) throws {
        guard let process = WatchedProcess(id: processID) else {
            throw UsageError("--supervise \(processID): no such process")
        }
        guard process.isKillable else {
            let cause: String =
                processID == 1
                ? "process 1 cannot be killed; start it under an init, as with `docker run --init` or tini"
                : "it runs as another user, so redlock could not stop it"
            throw UsageError("--supervise \(processID): \(cause)")
        }
        self.process = process
        self.request = request
        self.reporter = reporter
        self.deliver = deliver
    }

    /// Holds the lock until it is released, or until the process and its descendants have ended.
    func run(options: PartialSettings, configurationPath: String?) throws -> Never {
        // Signal handling must be set up before any thread starts.
        let mailbox: Mailbox<RunEvent> = try Supervisor.startWatchingSignals()
        let settings: Settings = try Settings.resolveSynchronously(
            options: options,
            configurationPath: configurationPath
        )
        let timing: RunTiming = try RunTiming(settings.values)
        var plan: JobPlan = JobPlan(names: request.names, settings.values, timing.deadlines, reporter)
        plan.supervisedProcess = process
        plan.maximumHold = settings.values.maximumHold
        plan.childConfiguration = ChildConfiguration(hasTerminal: false)
        var lockOptions: LockOptions = request.options(settings.values, ttl: timing.ttl)
        lockOptions.cancellationMargin = timing.deadlines.signalMargin
        lockOptions.hasFlexibleMargin = true
        var session: LockSession = LockSession(
            client: try request.makeClient(settings, reporter),
            request: request,
            options: lockOptions,
            notice: WaitingNotice(reporter),
            mailbox: mailbox
        )
        session.hold = { await hold($0, under: $1, mailbox) }
        let task: Task<Void, Never> = Task { [session] in await session.run() }
        Task {
            try await Renewer.waitUntilAbandoned(by: [process])
            // The supervisor ignores this once it has the lock.
            mailbox.post(.signal(SIGHUP))
        }
        let supervisor: Supervisor = Supervisor(plan: plan, reporter: reporter, cancelWaiting: task.cancel)
        throw supervisor.exit(with: supervisor.run(mailbox), reporter)
    }

    private func hold(_ lease: any HeldLock, under grant: Grant, _ mailbox: Mailbox<RunEvent>) async {
        let isReleaseRequested: AtomicFlag = AtomicFlag()
        var grant: Grant = grant
        grant.onStart = {
            try ReleaseChannel(for: lease.ownerToken, of: lease.resource).listen { request in
                isReleaseRequested.set()
                mailbox.post(.releaseRequested(request))
            }
            try deliver(lease)
            // A caller that captures the errors waits for them to close; otherwise they explain a stop.
            BackgroundCopy.detach(keepsStandardError: process.sharesStandardError)
        }
        grant.onCommandExit = { _ in isReleaseRequested.clear() }
        await grant.hold(mailbox)
        // `redlock release` frees the lock itself, so that it can report the outcome.
        if isReleaseRequested.isSet { await lease.detach() }
    }
}
