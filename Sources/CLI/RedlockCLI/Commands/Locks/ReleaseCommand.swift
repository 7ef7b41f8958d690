// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import ProcessSupervision
import Redlock

/// `redlock release`: releases a lock from `redlock acquire`, or any lock by force.
struct ReleaseCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "release",
        abstract: "Release a lock by its owner token, or by force.",
        discussion: """
            Reads the owner token from REDLOCK_TOKEN or standard input. Exits with 1 if that token no longer holds \
            the lock. After exit code 69, repeat it: the lock may still be held. With --json prints {"name", "released"}.

            --force needs no token, and asks for confirmation on a terminal. It asks the holder to stop, and waits \
            until the holder has released the lock or its lease has expired, which takes up to one TTL. It refuses if the \
            holder cannot stop its work: `run --on-loss continue`, a job under sudo, or an `acquire` that renews \
            without --supervise. With --now, the lock is deleted at once, and the holder may overlap the next one until its next renewal. Readers, \
            minority keys and foreign data are removed too. Prints the holders that it removed; with --json as \
            "holders", a list of labels. Exits with 1 if no quorum had the lock. Not with --compatible.

            EXAMPLES
              REDLOCK_TOKEN=$TOKEN redlock release batch
              redlock release batch < token-file
              redlock release --force batch
              redlock release --force --holder ci@runner-3:4711 deploy
            """
    )

    @OptionGroup(title: ConnectionOptions.title) var connection: ConnectionOptions
    @OptionGroup var profile: ProfileOptions
    @OptionGroup var mode: ModeOptions
    @OptionGroup var output: OutputOptions

    @Flag(help: "Release the lock of any holder.")
    var force = false

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("With --force: this slot of NAME, from 0.", valueName: "number")
    )
    var slot: Int?

    @Flag(help: "With --force: do not wait for the holder to stop.")
    var now: Bool = false

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("With --force: only the holder with this label.", valueName: "label")
    )
    var holder: String?

    func validate() throws {
        for (option, isSet) in [("--slot", slot != nil), ("--now", now), ("--holder", holder != nil)]
        where isSet && !force {
            throw ValidationError("\(option) requires --force")
        }
        guard mode.slots == nil || !force else { throw ValidationError("--force takes --slot NUMBER, not --slots") }
    }

    @Argument(help: ArgumentHelp("The lock name.", valueName: "name"))
    var name: String

    var names: [String] { [name] }

    func run() throws {
        let options: PartialSettings = connection.partialSettings.or(profile.partialSettings)
        let reporter: Reporter = output.reporter(resource: name)
        let request: LockRequest = try mode.lockRequest(for: name)
        try InterruptibleOperation.run {
            let token: OwnerToken? = force ? nil : try OwnerTokenInput.read(reporter)
            let settings: Settings = try await Settings.resolve(options: options, configurationPath: connection.config)
            if let token {
                try await release(request, with: token, settings, reporter)
            } else {
                try await releaseByForce(settings, reporter)
            }
            return ExitStatus.success
        }
    }

    private func release(_ request: LockRequest, with token: OwnerToken, _ settings: Settings, _ reporter: Reporter)
        async throws
    {
        let client: any LockClient = try request.makeClient(settings, reporter)
        let wasHeld: Bool = try await settings.runAndShutDown(client) {
            guard ReleaseChannel(for: token, of: name).requestRelease() else { return false }
            guard try await client.releaseThroughOutage(request.lock, ownerToken: token) else { return false }
            await OwnerTokenInput.warnOfLostWrites(name, client, reporter)
            return true
        }
        if output.json { try StandardOutput.writeResult(JSONObject(["name": name, "released": wasHeld]).jsonText) }
        guard !wasHeld else { return }
        throw CommandFailure(
            exitCode: ExitStatus.conflict,
            "\"\(name)\" was not held with this owner token any more: it was lost, expired or already released\(mode.notHeldHint)"
        )
    }

    private func releaseByForce(_ settings: Settings, _ reporter: Reporter) async throws {
        let client: RedlockClient = try settings.makeStandardClient(for: "release --force", reporter)
        try await settings.runAndShutDown(client) {
            var status: LockStatus =
                if let slot { try await client.inspect(name, slot: slot) } else { try await client.inspect(name) }
            var labels: [String] = ([status.holder] + status.sharers).compactMap {
                $0.map { $0.label ?? "another client" }
            }
            if let holder, status.isQuorumReachable {
                guard labels.contains(holder) else {
                    let actual: String = labels.isEmpty ? "" : ", but by \(labels.joined(separator: ", "))"
                    return try finish(removing: nil, failure: "\"\(status.title)\" is not held by \(holder)\(actual)")
                }
                status = status.restricted(toHolder: holder)
                labels = labels.filter { $0 == holder }
            }
            guard status.isFree || Confirmation.isGiven(for: status.forcedReleaseQuestion) else {
                try Task.checkCancellation()
                throw CommandFailure(exitCode: ExitStatus.conflict, "not released: not confirmed")
            }
            try Task.checkCancellation()
            let requester: String = settings.values.label ?? LockOptions.defaultLabel
            if !now, !labels.isEmpty {
                reporter.report(
                    .warning("asking \(labels.joined(separator: ", ")) to stop; an interruption does not withdraw that")
                )
            }
            do {
                if try await client.releaseByForce(status, by: requester, immediately: now) {
                    return try finish(removing: labels, failure: nil)
                }
            } catch let error as RedlockError where error.code == .timedOut {
                return try finish(removing: nil, failure: "\(error.message) with --now, and accept an overlap")
            }
            let hasSlots: Bool = if slot == nil { try await !client.inspectSlots(of: name).isEmpty } else { false }
            try finish(
                removing: nil,
                failure: "\"\(name)\" was not held" + (settings.endpoints.count == 1 ? "" : " by a quorum")
                    + (hasSlots ? "; slots are released one by one, with --slot NUMBER" : "")
            )
        }
    }

    private func finish(removing labels: [String]?, failure: String?) throws {
        let json: JSONObject = ["name": name, "released": labels != nil, "holders": labels ?? []]
        let lines: [String] = (labels ?? []).map { "removed \($0) from \"\(name)\"" }
        if output.json || !lines.isEmpty {
            try StandardOutput.write(Message(lines: lines, json: json), asJSON: output.json)
        }
        if let failure { throw CommandFailure(exitCode: ExitStatus.conflict, failure) }
    }
}
