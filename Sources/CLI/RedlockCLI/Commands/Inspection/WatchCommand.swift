// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import Redlock

/// `redlock watch`: what happens to locks, until it is interrupted.
struct WatchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "watch",
        abstract: "Follow what happens to locks, until interrupted.",
        discussion: """
            One line for each change, with the time: locks that are held already, the old and the new holder when a \
            lock is acquired, released or changes hands, the highest fencing token that is reserved, locks that \
            expired or were lost, how many clients wait, and servers that cannot be reached or have no vote. PATTERN \
            chooses names: * stands for any characters, ? for one, [ab] for one of several.

            It looks every --interval: what begins and ends between two looks is not seen. Renewals are not seen \
            either, nor is a lock that passes between tasks of one client. With a pattern the names of all keys are \
            read step by step, so that the servers serve other clients in between; this needs the right +scan. A plain \
            name is looked at alone, which costs next to nothing. A pattern matches slots as well.

            A lock has expired if its time was over when it was first seen free. If the TTL is shorter than the \
            interval, a release right after the last renewal looks the same. A lock is lost if some nodes still have \
            it, but fewer than a quorum. If no quorum of servers answers, it says so once and goes on watching. INT \
            and TERM end it with exit code 0. Not with --compatible.

            With --json each line is an object with "event" and "timeMilliseconds" (Unix time), for locks "resource", and:
              held, acquired, changedHands  owner, host, process, sinceMilliseconds (by the
                        holder's clock), note, keptUntilMilliseconds, remainingMilliseconds,
                        lastFencingToken, waitingClients; changedHands also formerOwner, formerHost,
                        formerProcess
              released, expired, lost, forgotten (the servers lost data)  owner, host, process, sinceMilliseconds, note,
                        keptUntilMilliseconds and remainingMilliseconds of the holder, as last seen
              sharersJoined, sharersLeft  count, sharers: as the holder above
              waitersJoined, waitersLeft  count, waitingClients
              notALock  count: the servers that have something else in place of the lock
              foreignDataGone  the servers have nothing else in place of the lock any more
              nodeUnreachable, nodeLostVote  node, reason
              nodeRegainedVote  node
              quorumLost  nodes: [{node, outcome}]
              quorumRegained

            EXAMPLES
              redlock watch
              redlock watch 'reports/*' --interval 5s
              redlock watch nightly-report --json
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup(visibility: .hidden) var profile: ProfileOptions
    @OptionGroup var output: OutputOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("How long from one look to the next; at least 100ms. (default: 1s)", valueName: "duration"),
        transform: DurationArgument.option
    )
    var interval: Duration?

    @Argument(help: ArgumentHelp("Which names; all without it.", valueName: "pattern"))
    var pattern = "*"

    func validate() throws {
        guard interval ?? .seconds(1) >= .milliseconds(100) else {
            throw ValidationError("--interval is too short; the servers are looked at every 100ms at most")
        }
    }

    func run() throws {
        let options = connection.partialSettings.or(profile.partialSettings)
        let (path, pattern, interval, printsJSON) = (connection.config, pattern, interval ?? .seconds(1), output.json)
        let reporter = output.reporter(resource: nil)
        try InterruptibleOperation.runUntilInterrupted {
            let settings = try await Settings.resolve(options: options, configurationPath: path)
            let client = try settings.makeStandardClient(for: "watch", reporter)
            let changes = try await settings.calling { try client.changes(matching: pattern, every: interval) }
            for await change in changes {
                let text = ChangeText(change, time: Date(), style: .standardOutput)
                guard try StandardOutput.writeLine(printsJSON ? text.json.text : text.line) else { break }
            }
            return ExitStatus.success
        }
    }
}
