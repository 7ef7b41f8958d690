// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import RedisTransport
import Redlock

/// `redlock init`: enrols the nodes of a set.
struct InitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Enrol new servers, or change the set.",
        discussion: """
            A server without a node record may be new, or may have lost locks that are still held. `redlock init` \
            therefore enrols it with a quarantine, and returns when locks can be granted: on new servers after the \
            maximum TTL and about 14 s, and at once on a working set. It can be repeated, and is safe after data loss, given the \
            --max-ttl of the clients.

            --new skips the quarantine: you assert that these servers never granted a lock that may still be held. \
            It refuses servers that have a record or locks, but cannot detect servers that lost everything, so keep \
            it out of start-up scripts. REDLOCK_NEW_SERVERS=1 implies it, for test set-ups.

            To change the servers without an outage: run --prepare with the old and new servers, give all clients that \
            list, and run --online. Repeat it if it is interrupted.

            A Sentinel group, cluster or managed endpoint is one node. Its replicas acknowledge each vote, unless you \
            declare a --failover-bound. For a shared cache, see --best-effort. Add --update to change either.

            --update re-enrols the servers with a new list or --max-ttl. No lock is granted during the quarantine \
            that follows. Holders keep their locks only if the list is unchanged; clients with the old list lose \
            their quorum. Replace at most a minority at a time. It also converts a set that an earlier release enrolled.

            All servers must respond, except a dead member that is being replaced, or a minority during a conversion. \
            With --json prints {"nodeCount", "quarantineMilliseconds", "changed"}.

            EXIT CODES
              0   enrolled
              1   refused, with the reason of each server
              64  usage error
              69  a server does not respond

            EXAMPLES
              export REDLOCK_REDIS=redis://10.0.0.1,redis://10.0.0.2,redis://10.0.0.3
              redlock init                        # always safe
              redlock init --new                  # servers that were set up just now
              redlock doctor                      # do their votes count?
              redlock init --update --max-ttl 5m  # longer TTLs, for all clients
            """
    )

    @Flag(name: .customLong("new"), help: "Assert that the servers never granted a lock, and skip the quarantine.")
    var areServersNew: Bool = false

    @Flag(help: "Enrol only the servers that need it, and wait for their quarantine. (default)")
    var ifNeeded: Bool = false

    @Flag(name: .long, help: "Re-enrol the servers as this set, with a quarantine.")
    var update = false

    @Flag(name: .shortAndLong, help: "Do not ask on a terminal before an update that blocks locks for over a minute.")
    var yes: Bool = false

    @Flag(help: "Enrol the listed servers that are not members as standbys.")
    var prepare: Bool = false

    @Flag(help: "Make the listed servers the members, without an outage.")
    var online: Bool = false

    @Option(help: ArgumentHelp("With --online: a listed node that leaves the set; repeatable.", valueName: "name"))
    var remove: [String] = []

    @Option(
        help: ArgumentHelp(
            "For a new set on a cluster: spread the lock names over this many hash slots; 1 to 16. (default: 1)",
            valueName: "count"
        )
    )
    var partitions: Int?

    @OptionGroup(title: ConnectionOptions.title) var connection: ConnectionOptions
    @OptionGroup(visibility: .hidden) var profile: ProfileOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        let modeCount: Int = [update, prepare, online].count { $0 }
        guard modeCount <= 1 else { throw ValidationError("--update, --prepare and --online are mutually exclusive") }
        guard modeCount + [ifNeeded, areServersNew].count(where: \.self) <= 1 else {
            throw ValidationError(
                "--new and --if-needed cannot be combined with each other, --update, --prepare or --online"
            )
        }
        guard online || remove.isEmpty else { throw ValidationError("--remove requires --online") }
        guard partitions == nil || modeCount == 0 else {
            throw ValidationError("--partitions applies only to a new set; for another number, enrol another --prefix")
        }
    }

    /// Whether servers without a node record are quarantined, instead of being declared new or joining a set change.
    private var awaitsQuarantine: Bool {
        let isTestSetUp: Bool = ProcessInfo.processInfo.environment["REDLOCK_NEW_SERVERS"] == "1"
        return ifNeeded || !(update || prepare || online || areServersNew || isTestSetUp)
    }

    func run() throws {
        let options = connection.partialSettings.or(profile.partialSettings)
        let reporter = output.reporter(resource: nil)
        try InterruptibleOperation.run {
            let settings = try await Settings.resolve(options: options, configurationPath: connection.config)
            try settings.requireStandardProfile(for: "init")
            try settings.requireServers()
            for warning in settings.warnings { reporter.report(.warning(warning)) }
            let progress: ProgressLine = ProgressLine(output)
            var enrolment = try await progress.during("checking and enrolling the servers") {
                try await enrol(settings, reporter, progress)
            }
            let client = try RedlockClient(endpoints: settings.endpoints, configuration: settings.configuration)
            enrolment.notes = try await settings.runAndShutDown(client) {
                let diagnosis: Diagnosis = try await client.diagnose()
                let notes: [String] = Self.notes(on: diagnosis, reporter)
                if awaitsQuarantine {
                    let remaining: Duration? = diagnosis.nodes.compactMap(\.quarantineRemaining).max()
                    try await progress.during("waiting for the quarantine", for: diagnosis.hasQuorum ? nil : remaining)
                    {
                        try await Self.waitForVotes(
                            of: client,
                            within: settings.configuration.outageTolerance,
                            showsCountdown: progress.isEnabled,
                            reporter
                        )
                    }
                }
                return notes
            }
            try StandardOutput.write(enrolment, asJSON: output.json)
            return ExitStatus.success
        }
    }

    private static func waitForVotes(
        of client: RedlockClient,
        within tolerance: Duration,
        showsCountdown: Bool,
        _ reporter: Reporter
    ) async throws {
        // The warning is delayed, because a switchover that is proven lossless ends the quarantine within a second.
        let warning: Task<Void, any Error> = Task {
            try await Task.sleep(for: .seconds(1))
            let diagnosis: Diagnosis = try await client.diagnose()
            if !diagnosis.hasQuorum, !showsCountdown, !Task.isCancelled {
                reporter.report(.warning("waiting for the quarantine: \(MissingVotes(diagnosis).text)"))
            }
        }
        defer { warning.cancel() }
        let deadline: ContinuousClock.Instant = .now + tolerance
        while true {
            try await client.waitForQuarantine()
            let after: Diagnosis = try await client.diagnose()
            if after.hasQuorum { return }
            guard .now < deadline else {
                throw CommandFailure(exitCode: ExitStatus.unavailable, MissingVotes(after).text)
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    /// Returns what each replicated node guarantees, and warns of nodes that guarantee nothing or evict keys.
    private static func notes(on diagnosis: Diagnosis, _ reporter: Reporter) -> [String] {
        func text(_ finding: Diagnosis.Finding, of node: Diagnosis.Node) -> String {
            "\(node.name): \(finding.reason)" + (finding.remedy.map { "; \($0)" } ?? "")
        }
        for node in diagnosis.nodes {
            for finding in node.findings where finding.assumption == .noEviction && finding.verdict == .fail {
                reporter.report(.warning(text(finding, of: node)))
            }
        }
        return diagnosis.nodes.filter(\.isReplicated).compactMap { node in
            guard let finding = node.findings.first(where: { $0.assumption == .independentMaster }) else { return nil }
            let note: String = text(finding, of: node)
            guard finding.verdict == .fail else { return note }
            reporter.report(.warning(note))
            return nil
        }
    }

    private func enrol(_ settings: Settings, _ reporter: Reporter, _ progress: ProgressLine) async throws -> Enrolment {
        let endpoints: [RedisEndpoint] = settings.endpoints
        var configuration: RedlockConfiguration = settings.configuration
        configuration.partitions = partitions ?? 1
        let count: Int = endpoints.count - Set(remove).count
        let servers: String = count.counting("server")
        do {
            if awaitsQuarantine {
                let isChanged: Bool = try await RedlockClient.enrolIfNeeded(
                    endpoints: endpoints,
                    configuration: configuration
                )
                return Enrolment(
                    nodeCount: count,
                    summary: isChanged ? "enrolled \(servers)" : "already enrolled: \(servers)",
                    isChanged: isChanged
                )
            }
            if prepare {
                try await RedlockClient.prepareNodes(endpoints: endpoints, configuration: configuration)
                return Enrolment(
                    nodeCount: count,
                    summary: "clients can list these \(servers) now; then run `redlock init --online`"
                )
            }
            if online {
                try await RedlockClient.changeSet(endpoints: endpoints, removing: remove, configuration: configuration)
                { wait in
                    progress.show(nil)
                    defer { progress.show("changing the members", for: wait) }
                    reporter.report(
                        .warning(
                            "the old and the new members both vote for \(wait.wholeSecondsRoundedUp)s; keep them running"
                        )
                    )
                }
                return Enrolment(nodeCount: count, summary: "the set has \(servers) now")
            }
            if update {
                let outage: Duration = try await RedlockClient.updateSet(
                    endpoints: endpoints,
                    configuration: configuration
                ) { outage in
                    progress.show(nil)
                    if !yes { try Self.confirm(outage) }
                    progress.show("re-enrolling the servers")
                }
                return Enrolment(
                    nodeCount: count,
                    quarantine: outage,
                    summary: "re-enrolled \(servers); votes count again in \(outage.wholeSecondsRoundedUp)s"
                )
            }
            try await RedlockClient.enrolNewSet(endpoints: endpoints, configuration: configuration)
            return Enrolment(nodeCount: count, summary: "enrolled \(servers); votes count from now on")
        } catch let error as RedlockError where !error.nodes.isEmpty {
            throw CommandFailure(listingNodesOf: error)
        } catch {
            throw CommandFailure(error)
        }
    }

    private static func confirm(_ outage: Duration) throws {
        let question: String =
            "this blocks all new locks for \(outage.wholeSecondsRoundedUp)s, which cannot be shortened afterwards. "
            + "`redlock run` renews its lock, so long jobs need no longer --max-ttl. Continue?"
        guard outage > .seconds(60), !Confirmation.isGiven(for: question) else { return }
        throw CommandFailure(
            exitCode: ExitStatus.conflict,
            code: "enrolmentRefused",
            "not confirmed; nothing was changed"
        )
    }

    private struct Enrolment: View {
        let nodeCount: Int
        var quarantine: Duration = .zero
        let summary: String
        var isChanged: Bool = true
        var notes: [String] = []

        var lines: [String] { [summary] + notes }

        var json: JSONObject {
            [
                "nodeCount": nodeCount,
                "quarantineMilliseconds": quarantine.milliseconds,
                "changed": isChanged,
            ]
        }
    }
}
