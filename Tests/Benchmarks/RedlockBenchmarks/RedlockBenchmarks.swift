// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// Measures the client against the limit of the servers.
@main
struct RedlockBenchmarks: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "redlock-benchmarks",
        abstract: "Measures the client against the limit of the servers, on private servers of its own.",
        subcommands: [RunCommand.self, InstructionsCommand.self, BurstCommand.self, WorkerCommand.self]
            + scheduleCommands
            + sessionCommands + databaseCommands,
        defaultSubcommand: RunCommand.self
    )

    #if PostgreSQL
        private static let scheduleCommands: [any ParsableCommand.Type] = [
            TimetablesCommand.self, ScheduleCommand.self, ScheduleWorkerCommand.self,
        ]
    #else
        private static let scheduleCommands: [any ParsableCommand.Type] = []
    #endif

    #if PostgreSQL && SQLite
        private static let databaseCommands: [any ParsableCommand.Type] = [
            StockCommand.self, PoolCommand.self, SagaCommand.self, SagaWorkerCommand.self, WaitingSagasCommand.self,
        ]
    #else
        private static let databaseCommands: [any ParsableCommand.Type] = []
    #endif

    #if Hummingbird
        private static let sessionCommands: [any ParsableCommand.Type] = [
            SessionCommand.self, SessionWorkerCommand.self, SessionServiceCommand.self,
        ]
    #else
        private static let sessionCommands: [any ParsableCommand.Type] = []
    #endif
}
