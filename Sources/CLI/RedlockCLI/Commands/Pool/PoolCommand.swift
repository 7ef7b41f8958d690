// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import Redlock
import ResourceAllocation

/// `redlock pool`: manages pools of units, which `redlock claim` and services use exclusively.
struct PoolCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pool",
        abstract: "Manage pools of boards, licences, ports or files.",
        discussion: """
            `redlock claim` allocates units to a command. A unit is reallocated only when it is clean. `list`, \
            `show`, `history` and `explain` are read-only.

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

/// `redlock pool define`: sets the units of a pool from a file.
struct PoolDefineCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "define",
        abstract: "Set the units of the pool from a file.",
        discussion: """
            Creates the tables if needed. Units that are missing from the file are removed, on a terminal after a \
            confirmation; if one is in use, nothing changes and the exit code is 1.

            The file has a line for each kind, followed by its units:
              [imx8] isolation rack=a
              board-[1:4] ram=4
              board-5 ram=8 gate=lab-1:7305

            Values on a kind line apply to all its units. {} in a value is the unit number. Each unit needs a \
            protection from stale holders.

            PROTECTIONS
              gate=ADDRESS   a `redlock pool gate` proxies the device
              file=PATH      the holder opens and locks the file
              port=NUMBER    the holder binds the local port
              process-group  the command is killed before its lease expires
              isolation      the cleaner first powers the unit off
              rest=TIME      none; the unit is clean after this cooldown

            With --json prints {"added": [names], "changed": [names], "removed": [names]}.
            """
    )

    @OptionGroup var common: PoolCommandOptions

    @Flag(name: .long, help: "Do not ask before removing units.")
    var yes: Bool = false

    @Argument(help: ArgumentHelp("The file; - for standard input.", valueName: "file"), completion: .file())
    var file: String

    func run() throws {
        let units = try UnitDefinition.read(Self.contents(of: file), from: file)
        // A file without units is almost always truncated.
        guard !units.isEmpty else { throw UsageError("\(file) defines no unit: the pool is unchanged") }
        try common.run(isNew: true) { pool in
            if !yes, Confirmation.isPossible { try await Self.confirmRemovals(by: units, from: pool) }
            let change = try await pool.withPool { try await $0.define(units) }
            let parts = [("added", change.added), ("changed", change.changed), ("removed", change.removed)]
            let texts = parts.filter { !$0.1.isEmpty }.map { "\($0.0) \($0.1.joined(separator: ", "))" }
            return Message(
                texts.isEmpty ? "the pool \(pool.name) already matches the file" : texts.joined(separator: "; "),
                ["added": change.added, "changed": change.changed, "removed": change.removed]
            )
        }
    }

    private static func confirmRemovals(by units: [UnitDefinition], from pool: OpenPool) async throws {
        let kept: Set<String> = Set(units.map(\.name))
        let removed: [String] = try await pool.withPool { try await $0.units() }.map(\.definition.name).filter {
            !kept.contains($0)
        }
        let list: String =
            removed.prefix(10).joined(separator: ", ") + (removed.count > 10 ? " and \(removed.count - 10) more" : "")
        guard removed.isEmpty || Confirmation.isGiven(for: "Remove \(list) from the pool \(pool.name)?") else {
            throw CommandFailure(
                exitCode: ExitStatus.conflict,
                code: "notConfirmed",
                "the pool is unchanged: not confirmed"
            )
        }
        try Task.checkCancellation()
    }

    private static func contents(of file: String) throws -> String {
        let bytes: [UInt8]
        do throws(SettingsFile.Failure) {
            bytes = TextDecoder.utf8(try SettingsFile.contents(path: file == "-" ? "/dev/stdin" : file, mebibytes: 16))
            try SettingsFile.requireLines(in: bytes)
        } catch {
            throw UsageError("\(file): the pool file cannot be read: \(error)")
        }
        guard let text = String(validating: bytes, as: UTF8.self) else {
            throw UsageError("\(file) is not UTF-8 or valid UTF-16")
        }
        return text
    }
}

/// `redlock pool list`: lists the state of each unit, and the waiting claims.
struct PoolListCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List units, holders and waiting claims.",
        discussion: """
            With --json prints {"pool", "timeMilliseconds", "units": [{"unit", "kind", "attributes", "claim", \
            "state": "free" | "assigned" | "inUse" | "unclean" | "cleaning" | "resting" | "reserved" | "drained" | \
            "benched", "holder", "sinceMilliseconds", "untilMilliseconds", "note"}], "waiting": [{"claim", "label", \
            "request", "sinceMilliseconds", "isProcessAlive"}]}.
            """
    )

    @OptionGroup var common: PoolCommandOptions

    @Flag(name: .long, help: "Poll every second, until interrupted.")
    var watch = false

    func run() throws {
        guard watch else {
            try common.run { pool in
                var text = try await Self.overviewText(of: pool)
                text.style = .standardOutput
                return text
            }
        }
        let options = common.partialSettings
        let path = common.connection.config
        let reporter = common.output.reporter(resource: nil)
        let printsJSON = common.output.json
        try InterruptibleOperation.runUntilInterrupted {
            let settings = try await Settings.resolve(options: options, configurationPath: path)
            let pool = try await OpenPool(settings, try settings.makeStandardClient(for: "pool", reporter))
            var screen = RefreshingDisplay()
            while true {
                var text = try await Self.overviewText(of: pool)
                text.style = .standardOutput
                guard try printsJSON ? StandardOutput.writeLine(text.json.jsonText) : screen.show(text.lines) else {
                    return ExitStatus.success
                }
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    private static func overviewText(of pool: OpenPool) async throws -> PoolOverviewText {
        try await pool.withPool {
            PoolOverviewText(pool: $0.name, units: try await $0.units(), claims: try await $0.claims())
        }
    }
}

/// A display of periodically refreshed lines.
///
/// On a terminal, the lines are redrawn in place. Otherwise they are printed only when they change.
private struct RefreshingDisplay {
    private let isTerminal = isatty(STDOUT_FILENO) == 1
    private var previousLines: [String] = []

    /// Shows the lines, and returns false if the reader has closed standard output.
    mutating func show(_ lines: [String]) throws -> Bool {
        defer { previousLines = lines }
        guard isTerminal else {
            return try lines == previousLines || StandardOutput.writeLine(lines.joined(separator: "\n") + "\n")
        }
        // The escape sequences move the cursor home, erase the rest of each line, and erase everything below.
        let text = lines.map { $0 + "\u{1B}[K" }.joined(separator: "\n")
        return try StandardOutput.writeLine((previousLines.isEmpty ? "\u{1B}[2J" : "") + "\u{1B}[H" + text + "\u{1B}[J")
    }
}

/// `redlock pool show`: shows the details of a unit.
struct PoolShowCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Show the details of a unit.",
        discussion: """
            Shows its state, attributes, protection and waiting claims.

            With --json prints the unit as `redlock pool list` does, with "protection" and "waiting": [names of \
            claims] besides.
            """
    )

    @OptionGroup var common: PoolCommandOptions
    @OptionGroup var unit: PoolUnitArgument

    func run() throws {
        let name = unit.unit
        try common.run { pool in
            let unit = try await pool.unit(name)
            let waiting = try await pool.withPool { try await $0.claims() }
                .filter { $0.units.isEmpty && $0.request.canUse(unit.definition) }.map(\.name)
            let text = PoolUnitText(unit: unit)
            return Message(text.lines(waiting: waiting).joined(separator: "\n"), text.json(waiting: waiting))
        }
    }
}

/// `redlock pool history`: lists the previous holders of a unit.
struct PoolHistoryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "history",
        abstract: "List the previous holders of a unit.",
        discussion: """
            Newest first: start, duration, holder, claim and failure reason.

            With --json prints {"unit", "uses": [{"claim", "label", "fencingToken", "beganMilliseconds", \
            "endedMilliseconds", "trouble"}]}.
            """
    )

    @OptionGroup var common: PoolCommandOptions
    @OptionGroup var history: HistoryLimitOption

    @Argument(help: ArgumentHelp("The unit name.", valueName: "unit"))
    var unit: String

    func run() throws {
        let unit = unit
        let limit = history.limit
        try common.run { pool in
            let text = PoolHistoryText(uses: try await pool.withPool { try await $0.history(of: unit, limit: limit) })
            // An unknown unit also has an empty history, so check that the unit exists.
            if text.uses.isEmpty { _ = try await pool.unit(unit) }
            return Message(lines: text.lines, json: JSONObject(["unit": unit, "uses": text.json]))
        }
    }
}

/// `redlock pool explain`: shows why a claim is waiting.
struct PoolExplainCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "explain",
        abstract: "Show why a claim waits.",
        discussion: """
            Shows the request, the claims ahead of it, and the holder and typical hold time of each matching unit. \
            Exits with 1 if no such claim is waiting.

            With --json prints {"claim", "request", "claimsAhead", "hasUnitsKept", "freeCount", "obstacles": \
            [{"unit", "reason", "usualUseMilliseconds"}]}.
            """
    )

    @OptionGroup var common: PoolCommandOptions

    @Argument(help: ArgumentHelp("The claim name.", valueName: "claim"))
    var claim: String

    func run() throws {
        let claim = claim
        try common.run { pool in
            let wait = try await pool.withPool { try await $0.explainWait(of: claim) }
            let now = Date()
            let obstacles = wait.obstacles.map { obstacle in
                [
                    obstacle.unit, obstacle.state.text(at: now),
                    obstacle.usualUse.map { "usually for \($0.readable)" } ?? "",
                ].map(Reporter.sanitized)
            }
            let first = Reporter.sanitized("\(claim) waits for \(wait.request): \(wait.summary ?? "it is the next")")
            return Message(
                ([first] + obstacles.linesInColumns).joined(separator: "\n"),
                JSONObject([
                    "claim": claim,
                    "request": "\(wait.request)",
                    "claimsAhead": wait.claimsAhead,
                    "hasUnitsKept": wait.hasUnitsKept,
                    "freeCount": wait.freeCount,
                    "obstacles": wait.obstacles.map { obstacle in
                        JSONObject([
                            "unit": obstacle.unit,
                            "reason": obstacle.state.text(at: now),
                            "usualUseMilliseconds": obstacle.usualUse?.milliseconds,
                        ])
                    },
                ])
            )
        }
    }
}
