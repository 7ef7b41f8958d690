// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL && SQLite

    import ArgumentParser

    /// Measures how fast a stock sells, beside the statements that shops write themselves.
    struct StockCommand: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "stock",
            abstract:
                "Measures a stock: how many units buyers are promised in a second, and how long each of them waits."
        )

        @OptionGroup var options: RoundOptions
        @Option(help: "Only these, separated by commas: spread, popular, file.", transform: RoundOptions.workloads)
        var only: [StockRow.Workload] = StockRow.Workload.allCases

        func run() async throws {
            let (options, only) = (options, only)
            try await options.printReport(StockReport.self) { progress in
                var measured: [StockRow] = []
                try await StockServers.with { servers in
                    let groups = StockRow.groups.filter { only.contains($0[0].workload) }
                    measured = try await progress.measure(groups, rounds: { _ in options.rounds }) { row in
                        try await servers.measure(&row, seconds: options.seconds)
                    }
                }
                return measured
            }
        }
    }

    extension StockRow {
        /// All that is measured: the rows of a group in turn, round by round, as they are compared.
        fileprivate static var groups: [[StockRow]] {
            [
                [.conditionalUpdate, .reserve].map { StockRow(workload: .spread, subject: $0, buyers: 16) },
                [.conditionalUpdate, .reserve].map { StockRow(workload: .spread, subject: $0, buyers: 64) },
                [.rowLock, .reserve].map { StockRow(workload: .popular, subject: $0, buyers: 64) },
                [1, 64].map { StockRow(workload: .file, subject: .reserve, buyers: $0) },
            ]
        }
    }

#endif
