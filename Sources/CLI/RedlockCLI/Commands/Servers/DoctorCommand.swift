// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import FencedStorage
import Redlock

/// `redlock doctor`: checks whether each node can vote and whether the safety assumptions hold.
struct DoctorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Diagnose the lock servers or a store.",
        discussion: """
            Shows whether each node votes, then each check as pass, FAIL or unknown, with the cause and the fix. -v \
            explains passes too. The summary separates the FAILs that are unsafe from those that only cost a pause, such \
            as the quarantine after a restart without persistence. Read-only.

            With --json prints {"allVotesCount", "hasQuorum", "quorum", "nodesThatMayFail", "nodesThatMayForget", \
            "nodes": [{"node", "server", "voteCounts", "standby", "reason", "quarantineMilliseconds", "assumptions": \
            [{"assumption", "verdict": "pass" | "fail" | "unknown", "reason", "remedy", "impact": "safety" | \
            "availability"}]}], "client": \
            [assumptions]}, with null for unknown values; a node that cannot be reached has no assumptions.

            --store and --stores check the stores instead: reachability, durability, eviction, replication, pending \
            migrations, clock skew and size. With --json prints {"stores": [{"store", "server", "contents", "checks": \
            [{"check", "verdict", "reason", "remedy"}]}]}.

            EXIT CODES
              0   every node votes and nothing is unsafe, or no store check fails
              64  usage error
              69  a node has no vote, two holders are possible, or a store check fails

            EXAMPLES
              redlock doctor
              redlock doctor --store postgresql://db.example/shop
              redlock doctor --json | jq '.nodes[] | select(.voteCounts | not).node'
            """
    )

    @OptionGroup(title: ConnectionOptions.title) var connection: ConnectionOptions
    @OptionGroup(visibility: .hidden) var profile: ProfileOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var stores: StoresOption

    @Flag(name: .customLong("stores"), help: "Check all stores that the environment and the configuration file name.")
    var checksNamedStores = false

    func run() throws {
        let options = connection.partialSettings.or(profile.partialSettings)
        let path = connection.config
        let printsJSON = output.json
        let isVerbose = output.verbose
        let reporter = output.reporter(resource: nil)
        let urls = stores.urls
        let checksNamedStores = checksNamedStores
        try InterruptibleOperation.run {
            let settings = try await Settings.resolve(options: options, configurationPath: path)
            if checksNamedStores || !urls.isEmpty {
                for warning in settings.warnings { reporter.report(.warning(warning)) }
                let stores = try checksNamedStores ? settings.stores(and: urls) : urls.map { try StoreURL($0) }
                return try await Self.check(stores, beside: settings, printsJSON: printsJSON)
            }
            let client = try settings.makeStandardClient(for: "doctor", reporter)
            let diagnosis = try await settings.mappingErrors { try await client.diagnose() }
            let text = DiagnosisText(diagnosis: diagnosis, style: .standardOutput, isVerbose: isVerbose)
            try StandardOutput.write(text, asJSON: printsJSON)
            if diagnosis.nodes.contains(where: \.isReadOnly) {
                reporter.report(
                    .warning("this Redis user is read-only and cannot take locks; the votes count for users that can")
                )
            }
            guard let advice = text.advice else {
                guard let hazard = text.safetyWarning else { return ExitStatus.success }
                throw CommandFailure(exitCode: ExitStatus.unavailable, code: "unsafeSetup", hazard)
            }
            let hazard: String = text.safetyWarning.map { "; \($0)" } ?? ""
            throw CommandFailure(exitCode: ExitStatus.unavailable, code: "votesMissing", advice + hazard)
        }
    }

    private static func check(_ stores: [StoreURL], beside settings: Settings, printsJSON: Bool) async throws -> Int32 {
        guard !stores.isEmpty else { throw UsageError.noStore }
        var diagnoses: [StoreDiagnosis] = []
        for url in stores {
            diagnoses.append(await .thorough(of: url, beside: settings.lockNodes))
        }
        let texts = diagnoses.map(StoreDiagnosisText.init)
        try StandardOutput.writeResult(
            printsJSON
                ? JSONObject(["stores": texts.map(\.json)]).jsonText
                : texts.map { $0.lines(.standardOutput).joined(separator: "\n") }.joined(separator: "\n\n")
        )
        let unfit = diagnoses.filter { !$0.failures.isEmpty }.map(\.store)
        guard unfit.isEmpty else {
            let message = "checks fail for \(unfit.joined(separator: " and ")): see the fix under each FAIL"
            throw CommandFailure(exitCode: ExitStatus.unavailable, code: "storeUnfit", message)
        }
        return ExitStatus.success
    }
}
