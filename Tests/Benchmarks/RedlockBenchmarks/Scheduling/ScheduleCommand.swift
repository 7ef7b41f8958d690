// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import ArgumentParser
    import Foundation

    /// Measures scheduled tasks beside what else runs tasks once, on the same private servers.
    struct ScheduleCommand: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "schedule",
            abstract:
                "Measures scheduled tasks: how many run in a second, how late they start, and what an idle worker asks."
        )

        @OptionGroup var options: RoundOptions
        @Option(
            help: "Only these, separated by commas: rate, lateness, idle, burst.",
            transform: RoundOptions.workloads
        )
        var only: [ScheduleRow.Workload] = ScheduleRow.Workload.allCases
        @Option(help: "The script that measures other programs; they are left out without it.")
        var peers: String?

        func run() async throws {
            let (options, peers, only) = (options, peers, only)
            try await options.printReport(ScheduleReport.self) { progress in
                var measured: [ScheduleRow] = []
                try await ScheduleServers.with(peers: peers) { servers in
                    let groups = ScheduleRow.groups.filter { only.contains($0[0].workload) }
                    measured = try await progress.measure(groups, rounds: { $0 == .idle ? 1 : options.rounds }) { row in
                        try await servers.measure(&row, seconds: options.seconds * row.workload.length)
                    }
                }
                return measured
            }
        }
    }

    extension ScheduleRow {
        /// All that is measured: the rows of a group in turn, round by round, as they are compared.
        fileprivate static var groups: [[ScheduleRow]] {
            let taskCounts = [1, 16]
            let beside: [(Ledger, [Subject])] = [
                (.postgreSQL, [.shedLock, .redlock, .procrastinate, .pgQueuer]), (.redis, [.redlock, .redBeat]),
            ]
            let rates = beside.flatMap { ledger, subjects in
                taskCounts.map { taskCount in
                    subjects.map { ScheduleRow(workload: .rate, ledger: ledger, subject: $0, taskCount: taskCount) }
                }
            }
            return rates + [
                [.postgreSQL, .redis].map { ScheduleRow(workload: .lateness, ledger: $0, taskCount: 10) },
                [10, 5_000].map { ScheduleRow(workload: .idle, ledger: .postgreSQL, taskCount: $0) }
                    + [ScheduleRow(workload: .idle, ledger: .redis, taskCount: 5_000)],
                [.postgreSQL, .redis].map { ScheduleRow(workload: .burst, ledger: $0, taskCount: 200) },
            ]
        }
    }

    extension ScheduleRow.Workload {
        /// How many times as long as a rate it is measured: a worker that is idle asks every few seconds.
        fileprivate var length: Double {
            switch self {
            case .rate: 1
            case .lateness, .burst: 4
            case .idle: 20
            }
        }
    }

#endif
