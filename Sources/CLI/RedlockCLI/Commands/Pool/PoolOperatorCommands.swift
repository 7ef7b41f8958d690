// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import Redlock
import ResourceAllocation

/// The unit that an operator's command is about.
struct PoolUnitArgument: ParsableArguments {
    @Argument(help: ArgumentHelp("Which unit.", valueName: "unit"))
    var unit: String
}

private let jsonHelp = "With --json prints the unit as `redlock pool list` does."

/// `redlock pool reserve`: keeps a unit for a person.
struct PoolReserveCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reserve",
        abstract: "Keep a unit for a person, without any process.",
        discussion: """
            No claim gets the unit until that time, or `redlock pool unreserve`. A command that uses it now goes on to its end. \
            The exit code is 1 if it is reserved for another person.

            \(jsonHelp)

            EXAMPLES
              redlock pool reserve board-7 --person ann --for 8h --note demo
            """
    )

    @OptionGroup var common: PoolCommandOptions
    @OptionGroup var unit: PoolUnitArgument
    @OptionGroup var reason: NoteOption

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The person that it is kept for.", valueName: "name")
    )
    var person: String

    @Option(
        name: .customLong("for"),
        parsing: .unconditional,
        help: ArgumentHelp("For how long from now, such as 8h or 3d.", valueName: "duration"),
        transform: DurationArgument.option
    )
    var time: Duration

    func run() throws {
        let (unit, person, note) = (unit.unit, person, reason.note)
        let end = Date().addingTimeInterval(time / .seconds(1))
        try common.change(unit) { try await $0.reserve(unit, for: person, until: end, note: note) }
    }
}

/// `redlock pool unreserve`: ends a reservation.
struct PoolUnreserveCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "unreserve",
        abstract: "End the reservation of a unit.",
        discussion: jsonHelp
    )

    @OptionGroup var common: PoolCommandOptions
    @OptionGroup var unit: PoolUnitArgument

    func run() throws {
        let unit = unit.unit
        try common.change(unit) { try await $0.unreserve(unit) }
    }
}

/// `redlock pool drain`: hands a unit out no more.
struct PoolDrainCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain",
        abstract: "Hand a unit out no more; its user keeps it to the end.",
        discussion:
            "Before it is taken away, or out of the file of `redlock pool define`. `redlock pool restore` undoes it.\n\n"
            + jsonHelp
    )

    @OptionGroup var common: PoolCommandOptions
    @OptionGroup var unit: PoolUnitArgument

    func run() throws {
        let unit = unit.unit
        try common.change(unit) { try await $0.drain(unit) }
    }
}

/// `redlock pool bench`: hands a unit out no more, as something is wrong with it.
struct PoolBenchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bench",
        abstract: "Hand a unit out no more, as something is wrong with it.",
        discussion: "Cleaners do the same when they have failed several times. `redlock pool restore` undoes it.\n\n"
            + jsonHelp
    )

    @OptionGroup var common: PoolCommandOptions
    @OptionGroup var unit: PoolUnitArgument

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("What is wrong.", valueName: "text"))
    var note: String

    func run() throws {
        let (unit, note) = (unit.unit, note)
        try common.change(unit) { try await $0.bench(unit, because: note) }
    }
}

/// `redlock pool restore`: hands a unit out again.
struct PoolRestoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Hand a unit out again that was drained or put on the bench.",
        discussion: "If it is not clean, a cleaner has to see to it first, or `redlock pool clean`.\n\n" + jsonHelp
    )

    @OptionGroup var common: PoolCommandOptions
    @OptionGroup var unit: PoolUnitArgument

    func run() throws {
        let unit = unit.unit
        try common.change(unit) { try await $0.restore(unit) }
    }
}

/// `redlock pool clean`: takes a unit to be clean.
struct PoolCleanCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "clean",
        abstract: "Take a unit to be clean, as you have looked at it.",
        discussion: "The exit code is 1 while a command uses it.\n\n" + jsonHelp
    )

    @OptionGroup var common: PoolCommandOptions
    @OptionGroup var unit: PoolUnitArgument

    func run() throws {
        let unit = unit.unit
        try common.change(unit) { try await $0.markClean(unit) }
    }
}

/// `redlock pool distrust`: takes units not to be clean.
struct PoolDistrustCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "distrust",
        abstract: "Take a unit, or all, not to be clean, so that cleaners see to them.",
        discussion: """
            For a unit that others used behind the back of the pool. Run it with --all after the database was put back to an older \
            state: what was used since is not known there.

            With --json prints the unit, or all, as `redlock pool list` does.
            """
    )

    @OptionGroup var common: PoolCommandOptions
    @OptionGroup var reason: NoteOption

    @Flag(name: .long, help: "All units of the pool.")
    var all = false

    @Argument(help: ArgumentHelp("Which unit.", valueName: "unit"))
    var unit: String?

    func validate() throws {
        guard all != (unit != nil) else { throw ValidationError("name a unit, or give --all") }
    }

    func run() throws {
        let (unit, note) = (unit, reason.note ?? "an operator does not trust it")
        if let unit {
            try common.change(unit) { try await $0.distrust(unit, because: note) }
        } else {
            try common.run { pool in
                try await pool.use { try await $0.distrust(because: note) }
                let text = try await pool.use {
                    PoolOverviewText(pool: $0.name, units: try await $0.units(), claims: [])
                }
                return (text.lines.joined(separator: "\n"), text.json)
            }
        }
    }
}

/// `redlock pool revoke`: wants a unit back.
struct PoolRevokeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke",
        abstract: "Want a unit back from the command that uses it.",
        discussion: """
            The user of the unit is told. After --after, its command is stopped, as when its lock is lost; if its process does not \
            answer, its locks are taken away, and the unit rests until it must have noticed. All units of that claim are given \
            back. This command waits for that.

            \(jsonHelp)

            EXAMPLES
              redlock pool revoke board-7 --after 5m --note 'release of the day'
            """
    )

    @OptionGroup var common: PoolCommandOptions
    @OptionGroup var unit: PoolUnitArgument

    @Option(
        name: .customLong("after"),
        parsing: .unconditional,
        help: ArgumentHelp("How long its user has to end. (default: 1m)", valueName: "duration"),
        transform: DurationArgument.option
    )
    var grace: Duration?

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("Why, for its user to read.", valueName: "text"))
    var note: String

    func run() throws {
        let (unit, grace, note) = (unit.unit, grace ?? .seconds(60), note)
        try common.change(unit) { try await $0.revoke(unit, after: grace, because: note) }
    }
}
