// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL && SQLite

    import ArgumentParser

    /// Measures sagas and their barrier, beside the same transactions without them and beside other programs.
    struct SagaCommand: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "sagas",
            abstract: "Measures what a barrier costs, sagas in a second, and how long a takeover takes."
        )

        @OptionGroup var options: RoundOptions
        @Option(
            help: "Only these, separated by commas: barrier, sagas, takeover, backlog.",
            transform: RoundOptions.workloads
        )
        var only: [SagaRow.Workload] = SagaRow.Workload.allCases
        @Option(help: "The script that measures DBOS; without it, DBOS is left out.")
        var peers: String?

        func run() async throws {
            let (options, only, peers) = (options, only, peers)
            try await options.printReport(SagaReport.self) { progress in
                var measured: [SagaRow] = []
                try await SagaServers.with(peers: peers) { servers in
                    let groups = SagaRow.groups.filter { only.contains($0[0].workload) }
                    measured = try await progress.measure(groups, rounds: { $0 == .backlog ? 1 : options.rounds }) {
                        try await servers.measure(&$0, seconds: options.seconds)
                    }
                }
                return measured
            }
        }
    }

#endif
