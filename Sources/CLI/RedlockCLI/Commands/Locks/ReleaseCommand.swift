// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import Redlock

/// `redlock release`: ends a lock that `redlock acquire` took, or any lock by force.
struct ReleaseCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "release",
        abstract: "Release a lock by its owner token, or by force.",
        discussion: """
            Reads the owner token from REDLOCK_TOKEN or standard input. Exits with 1 if that token no longer holds \
            the lock. After exit code 69, repeat it: the lock may still be held. With --json prints {"name", "released"}.

            --force needs no token, and asks for confirmation on a terminal. Use it for a hung holder; the lock of \
            a dead holder expires within its TTL. The holder is not stopped: it detects the loss at its next \
            renewal, and may overlap the next holder for up to one TTL. Readers, minority keys and foreign data are \
            deleted too. Exits with 1 if no quorum had the lock. Not with --compatible.

            EXAMPLES
              REDLOCK_TOKEN=$TOKEN redlock release batch
              redlock release batch < token-file
              redlock release --force batch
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

    func validate() throws {
        guard slot == nil || force else { throw ValidationError("--slot requires --force") }
    }

    @Argument(help: ArgumentHelp("The lock name.", valueName: "name"))
    var name: String

    var names: [String] { [name] }

    func run() throws {
        let options = connection.partialSettings.or(profile.partialSettings)
        let (path, name, printsJSON, isForced) = (connection.config, name, output.json, force)
        let (reporter, mode, slot) = (output.reporter(resource: name), mode, slot)
        try InterruptibleOperation.run {
            let token = isForced ? nil : try OwnerTokenInput.read(reporter)
            let settings = try await Settings.resolve(options: options, configurationPath: path)
            let wasHeld: Bool
            var hint = mode.hint
            if let token {
                let client: any LockClient =
                    try mode.sharingClient(settings, for: "release", reporter) ?? settings.makeClient(reporter)
                wasHeld = try await settings.finishing(client) {
                    guard try await client.releaseThroughOutage(name, isShared: mode.shared, ownerToken: token) else {
                        return false
                    }
                    await OwnerTokenInput.warnOfLostWrites(name, client, reporter)
                    return true
                }
            } else {
                let client = try settings.makeStandardClient(for: "release --force", reporter)
                let status = try await settings.calling {
                    if let slot { return try await client.inspect(name, slot: slot) }
                    return try await client.inspect(name)
                }
                if !status.isFree {
                    let isWanted = Confirmation.given(for: status.forcedReleaseQuestion)
                    try Task.checkCancellation()
                    guard isWanted else {
                        throw CommandFailure(exitCode: ExitStatus.conflict, "not released: not confirmed")
                    }
                }
                (wasHeld, hint) = try await settings.finishing(client) {
                    let wasHeld = try await client.releaseByForce(status)
                    guard !wasHeld, slot == nil, try await !client.inspectSlots(of: name).isEmpty else {
                        return (wasHeld, "")
                    }
                    return (wasHeld, "; slots are released one by one, with --slot NUMBER")
                }
            }
            if printsJSON {
                let line = JSONObject(["name": name, "released": wasHeld])
                try StandardOutput.writeResult(line.jsonText)
            }
            guard wasHeld else {
                let message =
                    isForced
                    ? "\"\(name)\" was not held\(settings.endpoints.count == 1 ? "" : " by a quorum")"
                    : "\"\(name)\" was not held with this owner token any more: it was lost, expired or already released"
                throw CommandFailure(exitCode: ExitStatus.conflict, message + hint)
            }
            return ExitStatus.success
        }
    }

}
