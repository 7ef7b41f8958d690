// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import ProcessSupervision
import Redlock

/// `redlock acquire`: acquires a lock for its caller, and exits without releasing it.
struct AcquireCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "acquire",
        abstract: "Acquire a lock and print its owner token.",
        discussion: """
            The owner token is a secret that extends and releases the lock; keep it out of arguments and logs. The \
            lock lasts until `redlock release`, or:

              by default        while the calling script or program runs, and then for
                                one more TTL
              --supervise PID   while that process runs
              --renew           until --max-hold, or until the process of --watch-pid exits
              --ttl alone       for that time, unless you run `redlock extend`

            Only --supervise stops the work. If the lock is lost, the process and its descendants get --signal and then \
            KILL before the lease expires, as under `redlock run`. If it exits without a release, its descendants are \
            stopped in the same way; daemons are not. Release the lock from the same machine, or the release counts as a \
            loss. It needs Linux. In the other forms, `redlock release` exits with 1 after a loss.

            With --json prints {"name", "token", "fencingToken", "validityMilliseconds", "owner", "slot"}. "token" is \
            the owner token. "fencingToken" is null with --compatible and --shared. Pass --shared and --slots to \
            `redlock extend` and `redlock release` too.

            EXAMPLES
              TOKEN=$(redlock acquire batch --supervise $$) || exit
              REDLOCK_TOKEN=$TOKEN redlock release batch
              redlock acquire deploy --renew --max-hold 1h > token
            """
    )

    /// Returns the TTL, which by default is as long as allowed, up to 30 s, because a loss cannot stop the work.
    static func ttl(_ settings: PartialSettings) -> Duration {
        settings.ttl(usually: .seconds(30))
    }

    @OptionGroup(title: ConnectionOptions.title) var connection: ConnectionOptions
    @OptionGroup var profile: ProfileOptions
    @OptionGroup var grant: GrantOptions
    @OptionGroup var waiting: WaitingOptions
    @OptionGroup var hold: HoldOptions
    @OptionGroup var stop: StopOptions
    @OptionGroup var output: OutputOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The TTL of the lock. (default: 30s; 10s with --supervise)", valueName: "duration"),
        transform: DurationArgument.option
    )
    var ttl: Duration?

    @Argument(help: ArgumentHelp("The lock name.", valueName: "name"))
    var name: String

    var names: [String] { [name] }

    func validate() throws {
        guard hold.supervise != nil || stop.signal == nil && stop.killAfter == nil else {
            throw ValidationError("--signal and --kill-after require --supervise")
        }
    }

    private var partialSettings: PartialSettings {
        var options: PartialSettings = connection.partialSettings.or(profile.partialSettings).or(
            waiting.partialSettings
        )
        .or(grant.partialSettings).or(stop.partialSettings)
        options.ttl = ttl
        options.maximumHold = hold.maximumHold
        return options
    }

    func run() throws {
        let request: LockRequest = try grant.lockRequest(for: names)
        if let arguments = hold.backgroundArguments(hasTTL: ttl != nil) {
            return try Renewer.launch(adding: arguments, printsJSON: output.json)
        }
        let reporter: Reporter = output.reporter(resource: name)
        if let process = hold.supervise {
            try SupervisedAcquisition(of: process, request, reporter, deliver: printOwnerToken)
                .run(options: partialSettings, configurationPath: connection.config)
        }
        try InterruptibleOperation.run {
            let settings = try await Settings.resolve(options: partialSettings, configurationPath: connection.config)
            let renewer: Renewer? = hold.asRenewer ? try Renewer(hold, settings.values) : nil
            let client: any LockClient = try request.makeClient(settings, reporter)
            var options: LockOptions = request.options(settings.values, ttl: Self.ttl(settings.values))
            options.maximumHold = renewer?.maximumHold
            // An operator who ends the holder must end the work, and not just its renewal.
            if let caller = hold.caller.last, settings.values.label == nil {
                options.label = LockOptions.defaultLabel.dropLast("\(getpid())".count) + "\(caller)"
            }
            try await settings.runAndShutDown(client) { try await acquire(request, options, client, renewer, reporter) }
            return ExitStatus.success
        }
    }

    private func acquire(
        _ request: LockRequest,
        _ options: LockOptions,
        _ client: any LockClient,
        _ renewer: Renewer?,
        _ reporter: Reporter
    ) async throws {
        // The task is unstructured because it is cancelled when the wait ends, before this function returns.
        let noticeTask: Task<Void, Never>? = WaitingNotice(reporter).map { notice in
            Task { await notice.reportAfterDelay(request, client) { reporter.reportWaiting(for: $0) } }
        }
        defer { noticeTask?.cancel() }
        let start: ContinuousClock.Instant = .now
        let acquire: @Sendable () async throws -> any HeldLock = {
            try await request.runAcquisition(with: client) { _ in
                try await request.acquire(client, options, renewer == nil ? .manual : .automatic)
            }
        }
        let lease: any HeldLock =
            if let renewer { try await renewer.acquireUnlessAbandoned(acquire) } else { try await acquire() }
        noticeTask?.cancel()
        let deliver: () async throws -> Void = { try await self.deliver(lease, waited: .now - start, reporter) }
        if let renewer { return try await renewer.keepRenewing(lease, of: client, after: deliver) }
        try await deliver()
        if !output.json {
            let end: String = ClockText.text(of: Date() + lease.remaining / .seconds(1), seenAt: Date())
            reporter.report(
                .warning("\"\(name)\" expires at \(end), in \(lease.remaining.readable), unless you extend it")
            )
        }
        // The lock passes to the process that reads the owner token.
        await lease.detach()
    }

    private func deliver(_ lease: any HeldLock, waited: Duration, _ reporter: Reporter) async throws {
        reporter.report(
            .acquired(
                owner: lease.ownerLabel,
                fencingToken: lease.token,
                slot: lease.slot,
                waited: waited,
                validity: lease.remaining
            )
        )
        do {
            try printOwnerToken(of: lease)
        } catch {
            // The owner token was not delivered, so no other process could release the lock.
            await lease.release()
            reporter.reportUnlessConfirmed(lease.releaseOutcome)
            throw error
        }
    }

    private func printOwnerToken(of lease: any HeldLock) throws {
        guard StandardOutput.write(Self.text(for: lease, asJSON: output.json)),
            !hold.asRenewer || BackgroundCopy.awaitDelivery()
        else {
            throw CommandFailure(exitCode: ExitStatus.systemError, "the owner token could not be written")
        }
    }

    private static func text(for lease: any HeldLock, asJSON: Bool) -> String {
        guard asJSON else { return OwnerTokenInput.output(of: lease.ownerToken) }
        return JSONObject([
            "name": lease.resource,
            "token": lease.ownerToken.secretText,
            "fencingToken": lease.token,
            "validityMilliseconds": lease.remaining.milliseconds,
            "owner": lease.ownerLabel,
            "slot": lease.slot,
        ]).jsonText
    }
}

extension Settings {
    /// Resolves the settings with the environment of this process.
    static func resolve(options: PartialSettings, configurationPath: String?) async throws -> Settings {
        try await resolve(
            options: options,
            configurationPath: configurationPath,
            environment: ProcessInfo.processInfo.environment
        )
    }

    /// Resolves the settings for a command that runs jobs, which must stay on the main thread, and passes them on.
    static func resolveSynchronously(options: PartialSettings, configurationPath: String?) throws -> Settings {
        try waitForResult {
            let settings: Settings = try await resolve(options: options, configurationPath: configurationPath)
            try await JobConnection.export(settings, environment: ProcessInfo.processInfo.environment)
            return settings
        }
    }
}
