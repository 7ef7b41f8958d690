// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import PlatformLibc
import ProcessSupervision
import Redlock

/// What `redlock run` does once its arguments are parsed.
struct LockedRun {
    let wish: LockWish
    let shellLine: String?
    let options: PartialSettings
    let configurationPath: String?
    let reporter: Reporter
    let priority: Int
    let waitsForQuarantine: Bool
    let endsGroup: Bool

    func run() throws {
        // Before anything that starts a thread.
        let mailbox: Mailbox<RunEvent> = try Supervisor.startWatchingSignals()
        let settings: Settings = try Settings.resolved(options: options, configurationPath: configurationPath)
        try wish.requireProfile(settings)
        guard options.recordedGrants == nil || settings.values.isCompatible != true else {
            throw UsageError("--record and --compatible are mutually exclusive: that profile keeps no records")
        }
        let shell: ShellAsLockName? = ShellAsLockName(names: wish.names, hasShellLine: shellLine != nil)
        if let shell { reporter.report(.warning(shell.explanation)) }
        let client: any LockClient = try settings.makeClient(reporter)
        let timing: RunTiming = try RunTiming(settings.values)
        if let warning = timing.deadlines.warning(killAfter: settings.values.killAfter) {
            reporter.report(.warning(warning))
        }

        let session: LockSession = LockSession(
            client: client,
            wish: wish,
            options: timing.lockOptions(settings.values, wish, priority: priority),
            waitsForQuarantine: waitsForQuarantine,
            notice: WaitingNotice(reporter),
            shell: shell,
            mailbox: mailbox
        )
        let task: Task<Void, Never> = Task { await session.run() }
        let supervisor: Supervisor = Supervisor(
            plan: Supervisor.Plan(
                lock: wish.lock,
                arguments: CommandArguments.command(shellLine: shellLine),
                deadlines: timing.deadlines,
                signal: settings.values.signal ?? SignalName(number: SIGTERM),
                maximumHold: settings.values.maximumHold,
                conflictExitCode: settings.values.conflictExitCode ?? ExitStatus.conflict,
                nodesAreDefault: settings.nodesAreDefault,
                endsGroup: endsGroup
            ),
            reporter: reporter,
            cancelWaiting: { task.cancel() }
        )
        switch supervisor.run(mailbox) {
        case .ended(let code): throw supervisor.deathBySignal ?? ExitCode(code)
        case .stoppedForLoss(let failure, _): throw failure
        }
    }
}
