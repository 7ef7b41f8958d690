// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import RedisTransport
import Redlock
import ResourceAllocation

/// `redlock pool`: units that `redlock claim` and services use one at a time.
struct PoolCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pool",
        abstract: "Describe, watch and look after units that one process uses at a time.",
        discussion: """
            Boards, licences, ports, files: `redlock claim` gets some of them for a command. --store, REDLOCK_POOL_STORE or \
            "pool-store" in the file of --config says in which database the pool is; --pool, REDLOCK_POOL or "pool" names it. \
            `list`, `show`, `history` and `explain` change nothing.

            A unit is handed out again only if its last user left it clean, or a cleaner has seen to it since.

            EXAMPLES
              export REDLOCK_POOL_STORE=postgresql://db.example/lab REDLOCK_POOL=lab
              redlock pool define lab.pool          # the units, from a file
              redlock claim imx8:2 -- ./test.sh     # on any machine
              redlock pool list --watch             # who has what, and who waits?
              redlock pool explain job-42           # why does it wait?
              redlock pool history board-7          # who had it, and what went wrong?
              redlock pool reserve board-7 --person ann --for 8h --note demo
              redlock pool cleaner imx8 -- ./reflash.sh
              redlock pool gate --unit board-7 --to 10.0.0.7:23 --listen 0.0.0.0:7307
            """,
        subcommands: [
            PoolDefineCommand.self, PoolListCommand.self, PoolShowCommand.self, PoolHistoryCommand.self,
            PoolExplainCommand.self,
            PoolReserveCommand.self, PoolUnreserveCommand.self, PoolDrainCommand.self, PoolBenchCommand.self,
            PoolRestoreCommand.self, PoolCleanCommand.self, PoolDistrustCommand.self, PoolRevokeCommand.self,
            PoolCleanerCommand.self, PoolGateCommand.self,
        ]
    )
}

/// `redlock pool define`: makes the units those of a file.
struct PoolDefineCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "define",
        abstract: "Make the units of the pool those that a file describes.",
        discussion: """
            What is in use stays in use. A unit that is not in the file any more is taken out, unless a command uses it: then \
            nothing is changed, and the exit code is 1. The tables are made if they are not there.

            THE FILE has a line for each kind of unit, and below it one for each unit, or for several:
              [imx8]  isolation  rack=a             # what is here holds for all below
              board-[1:4]  ram=4
              board-5      ram=8  gate=lab-1:7305
              [matlab]  rest=5m
              licence-[1:3]
            Attributes are written as ram=4; claims can choose by them. Each unit needs one of these, which keep a former user \
            away from it:
              gate=ADDRESS   a `redlock pool gate` stands before it
              file=PATH      it is a file, which its user has open and locked
              port=NUMBER    it is a port of this machine, which its user has bound
              process-group  only the command uses it, which is stopped before its lock ends
              isolation      its cleaner begins with switching it off
              rest=TIME      nothing does: after a failure or crash it rests for so long, and is clean then
            {} in a value stands for the number of the unit.

            With --json prints {"added": [names], "changed": [names], "removed": [names]}.
            """
    )

    @OptionGroup var common: PoolCommandOptions

    @Argument(help: ArgumentHelp("The file; - for standard input.", valueName: "file"), completion: .file())
    var file: String

    func run() throws {
        let units = try UnitDefinition.read(Self.contents(of: file), from: file)
        // Nearly always a file that was not written whole.
        guard !units.isEmpty else { throw UsageError("\(file) describes no unit: the pool stays as it is") }
        try common.run(isNew: true) { pool in
            let change = try await pool.use { try await $0.define(units) }
            let parts = [("added", change.added), ("changed", change.changed), ("removed", change.removed)]
            let texts = parts.filter { !$0.1.isEmpty }.map { "\($0.0) \($0.1.joined(separator: ", "))" }
            return (
                texts.isEmpty ? "the pool \(pool.name) is as the file says already" : texts.joined(separator: "; "),
                .object(parts.map { ($0.0, .array($0.1.map { .string($0) })) })
            )
        }
    }

    private static func contents(of file: String) throws -> String {
        let bytes: [UInt8]
        do throws(SettingsFile.Failure) {
            bytes = try SettingsFile.contents(path: file == "-" ? "/dev/stdin" : file)
        } catch {
            throw UsageError("\(file): the description of the pool cannot be read: \(error)")
        }
        guard let text = String(validating: bytes, as: UTF8.self) else { throw UsageError("\(file) is not UTF-8") }
        return text
    }
}

/// `redlock pool list`: what becomes of each unit, and which claims wait.
struct PoolListCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "Show all units, who has them, and who waits.",
        discussion: """
            With --watch it looks every second and shows what has changed, on a terminal in place, until it is interrupted.

            With --json prints {"pool", "timeMilliseconds", "units": [{"unit", "kind", "attributes", "claim", "state": "free" | \
            "assigned" | "inUse" | "unclean" | "cleaning" | "resting" | "reserved" | "drained" | "benched", "holder", \
            "sinceMilliseconds", "untilMilliseconds", "note"}], "waiting": [{"claim", "label", "request", "sinceMilliseconds", \
            "isProcessAlive"}]}.
            """
    )

    @OptionGroup var common: PoolCommandOptions

    @Flag(name: .long, help: "Look every second, until interrupted.")
    var watch = false

    func run() throws {
        guard watch else {
            try common.run { pool in
                var text = try await Self.board(of: pool)
                text.style = .standardOutput
                return (text.lines.joined(separator: "\n"), text.json)
            }
        }
        let (options, path) = (common.partialSettings, common.connection.config)
        let (reporter, printsJSON) = (common.output.reporter(resource: nil), common.output.json)
        try InterruptibleOperation.runUntilInterrupted {
            let settings = try await Settings.resolve(options: options, configurationPath: path)
            let pool = try await OpenPool(settings, try settings.makeStandardClient(for: "pool", reporter))
            var screen = Screen()
            while true {
                var text = try await Self.board(of: pool)
                text.style = .standardOutput
                guard try printsJSON ? StandardOutput.writeLine(text.json.text) : screen.show(text.lines) else {
                    return ExitStatus.success
                }
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    private static func board(of pool: OpenPool) async throws -> PoolOverviewText {
        try await pool.use {
            PoolOverviewText(pool: $0.name, units: try await $0.units(), claims: try await $0.claims())
        }
    }
}

/// Lines that are shown again and again: on a terminal in the place of the former ones, elsewhere if they have changed.
private struct Screen {
    private let isTerminal = isatty(STDOUT_FILENO) == 1
    private var former: [String] = []

    /// - Returns: false if there is no reader any more.
    mutating func show(_ lines: [String]) throws -> Bool {
        defer { former = lines }
        guard isTerminal else {
            return try lines == former || StandardOutput.writeLine(lines.joined(separator: "\n") + "\n")
        }
        // Home, each line with the rest of its place emptied, and nothing below.
        let text = lines.map { $0 + "\u{1B}[K" }.joined(separator: "\n")
        return try StandardOutput.writeLine((former.isEmpty ? "\u{1B}[2J" : "") + "\u{1B}[H" + text + "\u{1B}[J")
    }
}

/// `redlock pool show`: all about one unit.
struct PoolShowCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Show all about one unit.",
        discussion: """
            Its state, what claims can choose it by, what keeps a former user away from it, and the claims that wait and could \
            use it.

            With --json prints the unit as `redlock pool list` does, with "protection" and "waiting": [names of claims] besides.
            """
    )

    @OptionGroup var common: PoolCommandOptions
    @OptionGroup var unit: PoolUnitArgument

    func run() throws {
        let name = unit.unit
        try common.run { pool in
            let unit = try await pool.unit(name)
            let waiting = try await pool.use { try await $0.claims() }
                .filter { $0.units.isEmpty && $0.request.canUse(unit.definition) }.map(\.name)
            let text = PoolUnitText(unit: unit)
            return (text.lines(waiting: waiting).joined(separator: "\n"), text.json(waiting: waiting))
        }
    }
}

/// `redlock pool history`: who had a unit.
struct PoolHistoryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "history",
        abstract: "Show who had a unit, and what went wrong.",
        discussion: """
            One line for each use, the last one first: when it began, how long it took, who had the unit, the \
            name of the claim, and why the unit was not left clean.

            With --json prints {"unit", "uses": [{"claim", "label", "fencingToken", "beganMilliseconds", "endedMilliseconds", \
            "trouble"}]}.
            """
    )

    @OptionGroup var common: PoolCommandOptions
    @OptionGroup var history: HistoryLimitOption

    @Argument(help: ArgumentHelp("Which unit.", valueName: "unit"))
    var unit: String

    func run() throws {
        let (unit, limit) = (unit, history.limit)
        try common.run { pool in
            let text = PoolHistoryText(uses: try await pool.use { try await $0.history(of: unit, limit: limit) })
            // A name that was mistyped has no history either.
            if text.uses.isEmpty { _ = try await pool.unit(unit) }
            return (text.lines.joined(separator: "\n"), .object([("unit", .string(unit)), ("uses", text.json)]))
        }
    }
}

/// `redlock pool explain`: why a claim waits.
struct PoolExplainCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "explain",
        abstract: "Show why a claim waits.",
        discussion: """
            Names what the claim asks for, how many claims come before it, and each unit that it could use: who has it, since \
            when, and for how long its users have it usually. `redlock pool list` shows the names of the claims that wait. The \
            exit code is 1 if no claim of that name does.

            With --json prints {"claim", "request", "claimsAhead", "hasUnitsKept", "freeCount", "obstacles": [{"unit", "reason", \
            "usualUseMilliseconds"}]}.
            """
    )

    @OptionGroup var common: PoolCommandOptions

    @Argument(help: ArgumentHelp("Which claim.", valueName: "claim"))
    var claim: String

    func run() throws {
        let claim = claim
        try common.run { pool in
            let wait = try await pool.use { try await $0.explainWait(of: claim) }
            let now = Date()
            let obstacles = wait.obstacles.map { obstacle in
                [
                    obstacle.unit, obstacle.state.text(at: now),
                    obstacle.usualUse.map { "usually for \($0.readable)" } ?? "",
                ].map(Reporter.inOneLine)
            }
            let first = Reporter.inOneLine("\(claim) waits for \(wait.request): \(wait.summary ?? "it is the next")")
            return (
                ([first] + obstacles.linesInColumns).joined(separator: "\n"),
                .object([
                    ("claim", .string(claim)),
                    ("request", .string("\(wait.request)")),
                    ("claimsAhead", .integer(Int64(wait.claimsAhead))),
                    ("hasUnitsKept", .boolean(wait.hasUnitsKept)),
                    ("freeCount", .integer(Int64(wait.freeCount))),
                    (
                        "obstacles",
                        .array(
                            wait.obstacles.map { obstacle in
                                .object([
                                    ("unit", .string(obstacle.unit)),
                                    ("reason", .string(obstacle.state.text(at: now))),
                                    ("usualUseMilliseconds", .milliseconds(obstacle.usualUse)),
                                ])
                            }
                        )
                    ),
                ])
            )
        }
    }
}
