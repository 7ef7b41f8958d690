// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import ArgumentParser

    /// Measures sessions beside what else keeps them, on the same private servers.
    struct SessionCommand: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "sessions",
            abstract: "Measures sessions: how many requests are served in a second, and how soon the next has its turn."
        )

        @OptionGroup var options: RoundOptions
        @Option(help: "Only these, separated by commas: requests, hand-over, http.", transform: RoundOptions.workloads)
        var only: [SessionRow.Workload] = SessionRow.Workload.allCases
        @Option(help: "The script that measures other programs; they are left out without it.")
        var peers: String?

        func run() async throws {
            let (options, peers, only) = (options, peers, only)
            try await options.printReport(SessionReport.self) { progress in
                var measured: [SessionRow] = []
                try await SessionServers.with(peers: peers) { servers in
                    let groups = SessionRow.groups.filter { only.contains($0[0].workload) }
                    measured = try await progress.measure(groups, rounds: { _ in options.rounds }) { row in
                        try await servers.measure(&row, seconds: options.seconds)
                    }
                }
                return measured
            }
        }
    }

    extension SessionRow {
        /// All that is measured: the rows of a group in turn, round by round, as they are compared.
        fileprivate static var groups: [[SessionRow]] {
            let requests: [Subject] = [.getAndSet, .usualStore, .readOnly, .merge]
            let service: [Subject] = [.noSession, .readOnly, .merge]
            return [
                group(.requests, 1, requests),
                group(.requests, 64, requests),
                group(.handOver, 8, [.exclusive, .lock]),
                group(.http, 64, service + [.flask, .lockedFlask, .django, .lockedDjango]),
                group(.http, 1_024, service),
            ]
        }

        private static func group(_ workload: Workload, _ concurrency: Int, _ subjects: [Subject]) -> [SessionRow] {
            subjects.map { SessionRow(workload: workload, subject: $0, concurrency: concurrency) }
        }
    }

#endif
