// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import ProcessSupervision
import Redlock

/// The background process of `acquire` that renews a lock for work that it cannot stop.
struct Renewer: Sendable {
    private static let pollInterval: Duration = .seconds(1)
    /// The time after which a subshell that is still running is the caller, and not just a part of its command line.
    private static let subshellLifetime: Duration = .seconds(2)

    let maximumHold: Duration?
    /// The processes for which the lock is renewed, the innermost first; nil to renew it until the maximum hold.
    private let owners: [WatchedProcess]?
    /// Whether the lock is released at the end; otherwise it lapses, because the caller's children may still run.
    private let releasesAtEnd: Bool

    /// Starts the background process with the arguments of this one, and prints its result.
    static func launch(adding extra: [String], printsJSON: Bool) throws {
        let arguments: [String] = CommandArguments.words.prefix(2) + extra + CommandArguments.words.dropFirst(2)
        let end: ChildExitStatus? = try BackgroundCopy.run(arguments: arguments.map { Array($0.utf8) }) { line in
            let text: String? = printsJSON ? line : try? OwnerTokenInput.output(of: OwnerTokenInput.parse(line))
            return text.map { StandardOutput.write($0) } == true
        }
        if let end { throw end.signal.flatMap { DeathBySignal($0) } ?? ExitCode(end.exitCode) }
    }

    init(_ options: HoldOptions, _ settings: PartialSettings) throws {
        releasesAtEnd = options.renew
        guard options.renew else {
            maximumHold = nil
            owners = options.caller.compactMap(WatchedProcess.init(id:))
            return
        }
        guard let maximumHold = options.maximumHold ?? settings.maximumHold, maximumHold > .zero else {
            throw UsageError("--renew requires --max-hold above 0, so that a forgotten lock ends")
        }
        self.maximumHold = maximumHold
        owners = try options.watchPid.map { id in
            guard let process = WatchedProcess(id: id) else { throw UsageError("--watch-pid \(id): no such process") }
            return [process]
        }
    }

    /// Returns when the launcher or all owners have exited, so that a wait for the lock is pointless.
    static func waitUntilAbandoned(by owners: [WatchedProcess]?) async throws {
        while owners?.contains(where: \.isRunning) != false, !StandardOutput.hasNoReader {
            try await Task.sleep(for: pollInterval)
        }
    }

    /// Acquires the lock, unless it is abandoned first.
    func acquireUnlessAbandoned(_ acquire: @escaping @Sendable () async throws -> any HeldLock) async throws
        -> any HeldLock
    {
        let lease: (any HeldLock)? = try await withThrowingTaskGroup(of: (any HeldLock)?.self) { group in
            group.addTask { try await acquire() }
            group.addTask {
                try await Self.waitUntilAbandoned(by: owners)
                return nil
            }
            let first: (any HeldLock)? = try await group.next() ?? nil
            group.cancelAll()
            // The lock may be granted just as the wait is abandoned.
            if first == nil, let late = try? await group.next() ?? nil { await late.release() }
            return first
        }
        guard let lease, owners?.contains(where: \.isRunning) != false else {
            await lease?.release()
            throw CommandFailure(
                exitCode: ExitStatus.conflict,
                "not acquired: the watched process or the caller has exited"
            )
        }
        return lease
    }

    /// Delivers the token, and renews the lease until it ends, its owner exits, or the task is cancelled.
    func keepRenewing(_ lease: any HeldLock, of client: some LockClient, after deliver: () async throws -> Void)
        async throws
    {
        lease.setCanStop(false)
        let renewal: Task<Void, Never> = Task { await renew(lease) }
        let isReleaseRequested: AtomicFlag = AtomicFlag()
        // Without the channel, the next extension detects the release.
        try? ReleaseChannel(for: lease.ownerToken, of: lease.resource).listen { _ in
            isReleaseRequested.set()
            renewal.cancel()
        }
        try await deliver()
        BackgroundCopy.detach()
        await withTaskCancellationHandler {
            await renewal.value
        } onCancel: {
            renewal.cancel()
        }
        guard releasesAtEnd, !isReleaseRequested.isSet else { return await lease.detach() }
        try? await client.waitForConnections(for: lease.resource)
        await lease.release()
    }

    private func renew(_ lease: any HeldLock) async {
        let start: ContinuousClock.Instant = .now
        var owners: [WatchedProcess]? = owners
        while (try? await Task.sleep(for: min(Self.pollInterval, lease.remaining))) != nil, lease.isValid {
            owners = owners?.filter(\.isRunning)
            if .now - start >= Self.subshellLifetime { owners = owners.map { Array($0.prefix(1)) } }
            if owners?.isEmpty == true { return }
            // An extension detects a release from another machine sooner than the next renewal does.
            try? await lease.extend(ttl: nil)
        }
    }
}
