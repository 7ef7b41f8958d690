// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import FencedStorage
import Redlock

/// `redlock doctor`: whether the votes of the nodes count, and what that rests on.
struct DoctorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Show whose votes count, and check what the locks rest on.",
        discussion: """
            Shows every node with its vote, then every assumption: pass, FAIL or unknown, with the numbers of the nodes, \
            the reason and what to do. With -v also why what passes does. The last lines say how many nodes may fail, and \
            what to do now. A FAIL does not always cost the vote: a node that keeps nothing on disk votes until it \
            restarts.

            Nothing is changed on the servers. One without a record stays so: if none of the servers ever granted a lock, \
            run `redlock init`; otherwise the first client that asks for a lock enrols it (see `redlock init`).

            With --json prints {"allVotesCount", "hasQuorum", "quorum", "nodesThatMayFail", "nodesThatMayForget", \
            "nodes": [{"node", "server", "voteCounts", "reason", "quarantineMilliseconds", "assumptions": [{"assumption", "verdict": \
            "pass" | "fail" | "unknown", "reason", "remedy"}]}], "client": [assumptions]}, with null where there is \
            nothing to say; a node that cannot be reached has no assumptions.

            STORES
              With --store or --stores it checks the stores of the use cases, and not the nodes: whether a store answers, has a \
            write on disk before it confirms it, evicts nothing, is no replica, has tables that this version reads, and has the \
            time of this machine. It writes nothing. With --json prints {"stores": [{"store", "server", "contents", "checks": \
            [{"check", "verdict", "reason", "remedy"}]}]}.

            EXIT CODES
              0    the vote of every node counts; no check of a store fails
              64   wrong usage
              69   the vote of one node or more does not count; a check of a store fails

            EXAMPLES
              redlock doctor
              redlock doctor --store postgresql://db.example/shop
              redlock doctor --json | jq '.nodes[] | select(.voteCounts | not).node'
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup(visibility: .hidden) var profile: ProfileOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var stores: StoresOption

    @Flag(name: .customLong("stores"), help: "Check all stores that the environment and the configuration file name.")
    var checksNamedStores = false

    func run() throws {
        let options = connection.partialSettings.or(profile.partialSettings)
        let (path, printsJSON, isVerbose) = (connection.config, output.json, output.verbose)
        let reporter = output.reporter(resource: nil)
        let (urls, checksNamedStores) = (stores.urls, checksNamedStores)
        try InterruptibleOperation.run {
            let settings = try await Settings.resolve(options: options, configurationPath: path)
            if checksNamedStores || !urls.isEmpty {
                for warning in settings.warnings { reporter.report(.warning(warning)) }
                let stores = try checksNamedStores ? settings.stores(and: urls) : urls.map { try StoreURL($0) }
                return try await Self.check(stores, beside: settings, printsJSON: printsJSON)
            }
            let client = try settings.makeStandardClient(for: "doctor", reporter)
            let diagnosis = try await settings.calling { try await client.diagnose() }
            let text = DiagnosisText(diagnosis: diagnosis, style: .standardOutput, isVerbose: isVerbose)
            try StandardOutput.writeResult(printsJSON ? text.json.text : text.lines.joined(separator: "\n"))
            if diagnosis.nodes.contains(where: \.isReadOnly) {
                reporter.report(
                    .warning("this Redis user is read-only and cannot take locks; the votes count for users that can")
                )
            }
            guard let advice = text.advice else { return ExitStatus.success }
            let hint = settings.nodesAreDefault && !diagnosis.hasQuorum ? CommandFailure.hintToStartServers : ""
            throw CommandFailure(exitCode: ExitStatus.unavailable, code: "votesMissing", advice + hint)
        }
    }

    private static func check(_ stores: [StoreURL], beside settings: Settings, printsJSON: Bool) async throws -> Int32 {
        guard !stores.isEmpty else {
            throw UsageError("no store is named in the environment or the configuration file: name one with --store")
        }
        var diagnoses: [StoreDiagnosis] = []
        for url in stores {
            diagnoses.append(await StoreDiagnosis(of: url, beside: settings.lockNodes) { try await url.connect() })
        }
        let texts = diagnoses.map(StoreDiagnosisText.init)
        try StandardOutput.writeResult(
            printsJSON
                ? JSONLine.object([("stores", .array(texts.map(\.json)))]).text
                : texts.map { $0.lines(.standardOutput).joined(separator: "\n") }.joined(separator: "\n\n")
        )
        let unfit = diagnoses.filter { !$0.failures.isEmpty }.map(\.store)
        guard unfit.isEmpty else {
            let message = "checks fail for \(unfit.joined(separator: " and ")): see what to do behind each FAIL"
            throw CommandFailure(exitCode: ExitStatus.unavailable, code: "storeUnfit", message)
        }
        return ExitStatus.success
    }
}
