// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL && SQLite

    import ArgumentParser

    /// Measures how fast units are claimed, beside the statements that programs write themselves, and what a gate costs.
    struct PoolCommand: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "pool",
            abstract: "Measures a pool: claims in a second, the gap between two users of a unit, and what a gate costs."
        )

        @OptionGroup var options: RoundOptions
        @Option(help: "Only these, separated by commas: claim, gap, matching, gate.", transform: RoundOptions.workloads)
        var only: [PoolRow.Workload] = PoolRow.Workload.allCases

        func run() async throws {
            let (options, only) = (options, only)
            try await options.printReport(PoolReport.self) { progress in
                var measured: [PoolRow] = []
                try await PoolServers.with { servers in
                    let groups = PoolRow.groups.filter { only.contains($0[0].workload) }
                    measured = try await progress.measure(groups, rounds: { _ in options.rounds }) { row in
                        row.rounds.append(try await servers.measure(row, seconds: options.seconds))
                    }
                }
                return measured
            }
        }
    }

#endif
