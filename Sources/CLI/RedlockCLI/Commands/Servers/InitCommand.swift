// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import RedisTransport
import Redlock

/// `redlock init`: enrols the nodes of a set.
struct InitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Enrol new servers, or change the set.",
        discussion: """
            A server without a node record may be new, or may have lost locks that are still held. Clients \
            therefore quarantine it for a little more than --max-ttl. `redlock init` skips the quarantine: you \
            assert that these servers never granted a lock that may still be held. DO NOT run it after data loss. \
            It refuses servers that have a record or locks, or cannot vote, but it cannot detect servers that lost \
            everything.

            To change the servers without an outage: run --prepare with the old and new servers, give all clients that \
            list, and run --online. Repeat it if it is interrupted.

            A Sentinel group, cluster or managed endpoint is one node. Its --failover-bound is derived from its settings \
            where they enforce one.

            --update re-enrols the servers with a new list or --max-ttl. No lock is granted during the quarantine \
            that follows. Holders keep their locks only if the list is unchanged; clients with the old list lose \
            their quorum. Replace at most a minority at a time.

            All servers must respond. With --json prints {"nodeCount", "quarantineMilliseconds"}.

            EXIT CODES
              0   enrolled
              1   refused, with the reason of each server
              64  usage error
              69  a server does not respond

            EXAMPLES
              export REDLOCK_REDIS=redis://10.0.0.1,redis://10.0.0.2,redis://10.0.0.3
              redlock init                        # servers that were set up just now
              redlock doctor                      # do their votes count?
              redlock init --update --max-ttl 5m  # longer TTLs, for all clients
            """
    )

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
        guard online || remove.isEmpty else { throw ValidationError("--remove requires --online") }
        guard partitions == nil || modeCount == 0 else {
            throw ValidationError("--partitions applies only to a new set; for another number, enrol another --prefix")
        }
    }

    func run() throws {
        let options = connection.partialSettings.or(profile.partialSettings)
        let reporter = output.reporter(resource: nil)
        try InterruptibleOperation.run {
            let settings = try await Settings.resolve(options: options, configurationPath: connection.config)
            try settings.requireStandardProfile(for: "init")
            for warning in settings.warnings { reporter.report(.warning(warning)) }
            var enrolment = try await enrol(settings, reporter)
            enrolment.notes = try await Self.failoverNotes(settings, reporter)
            try StandardOutput.writeResult(output.json ? enrolment.json.text : enrolment.text)
            return ExitStatus.success
        }
    }

    /// What each replicated node guarantees; a node that guarantees nothing is a warning.
    private static func failoverNotes(_ settings: Settings, _ reporter: Reporter) async throws -> [String] {
        let client: RedlockClient = try RedlockClient(
            endpoints: settings.endpoints,
            configuration: settings.configuration
        )
        let diagnosis: Diagnosis = try await settings.finishing(client) { try await client.diagnose() }
        return diagnosis.nodes.filter(\.isReplicated).compactMap { node in
            guard let finding = node.findings.first(where: { $0.assumption == .independentMaster }) else { return nil }
            let note: String = "\(node.name): \(finding.reason)" + (finding.remedy.map { "; \($0)" } ?? "")
            guard finding.verdict == .fail else { return note }
            reporter.report(.warning(note))
            return nil
        }
    }

    private func enrol(_ settings: Settings, _ reporter: Reporter) async throws -> Enrolment {
        let endpoints: [RedisEndpoint] = settings.endpoints
        var configuration: RedlockConfiguration = settings.configuration
        configuration.partitions = partitions ?? 1
        let count: Int = endpoints.count - Set(remove).count
        let servers: String = count == 1 ? "1 server" : "\(count) servers"
        do {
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
                ) { if !yes { try Self.confirm($0) } }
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
        guard outage > .seconds(60), !Confirmation.given(for: question) else { return }
        throw CommandFailure(
            exitCode: ExitStatus.conflict,
            code: "enrolmentRefused",
            "not confirmed; nothing was changed"
        )
    }

    private struct Enrolment {
        let nodeCount: Int
        var quarantine: Duration = .zero
        let summary: String
        var notes: [String] = []

        var text: String { ([summary] + notes).joined(separator: "\n") }

        var json: JSONLine {
            .object([
                ("nodeCount", .integer(Int64(nodeCount))),
                ("quarantineMilliseconds", .integer(quarantine.milliseconds)),
            ])
        }
    }
}
