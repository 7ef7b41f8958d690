// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import Logging
import Redlock
import ResourceAllocation

/// `redlock pool gate`: stands before a device that compares no tokens.
struct PoolGateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "gate",
        abstract: "Stand before a device, and let only its present user through.",
        discussion: """
            For a device that is reached over TCP or a Unix socket and lets every client in: a console, a power switch, a debugger. The \
            gate must be the only way to it. Write its address into the file of `redlock pool define`, as gate=HOST:PORT.

            Each claim gets an address of its own, REDLOCK_UNIT_1_ADDRESS, at which any program can talk to the device. As soon as \
            the next claim has the unit, the gate cuts the connections of the former one, and refuses it from then on, also if its \
            process stood still and wakes up. It remembers that in --state, also when it is started again.

            Goes on until it is interrupted. Prints where it listens.

            EXAMPLES
              redlock pool gate --unit board-7 --to 10.0.0.7:23 --listen 0.0.0.0:7307
            """
    )

    @OptionGroup var output: OutputOptions

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("The unit behind the gate.", valueName: "name"))
    var unit: String

    @Option(
        name: .customLong("to"),
        parsing: .unconditional,
        help: ArgumentHelp("Where the device is: HOST:PORT, or the path of a Unix socket.", valueName: "address"),
        transform: Self.address
    )
    var device: GateAddress

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("Where claims ask the gate: HOST:PORT, or the path of a Unix socket.", valueName: "address"),
        transform: Self.address
    )
    var listen: GateAddress

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "Where to remember the last user. (default: ~/.local/state/redlock/gates/UNIT)",
            valueName: "file"
        ),
        completion: .file()
    )
    var state: String?

    private static func address(_ text: String) throws -> GateAddress {
        do { return try GateAddress(text) } catch { throw ValidationError(error.message) }
    }

    func run() throws {
        let (unit, device, listen, printsJSON) = (unit, device, listen, output.json)
        let file = try state ?? Self.defaultFile(for: unit)
        let reporter = output.reporter(resource: unit)
        let logger = Logger { reporter.report(.warning($0)) }
        try InterruptibleOperation.runUntilInterrupted {
            let gate = UnitGate(of: unit, before: device, at: listen, keepingTokenIn: file, logger: logger) { address in
                let json = JSONLine.object([("address", .string("\(address)"))])
                _ = StandardOutput.write(printsJSON ? json.text : "the gate before \(device) listens at \(address)")
            }
            try await gate.run()
            return ExitStatus.success
        }
    }

    private static func defaultFile(for unit: String) throws -> String {
        // The search for a text would bring all of Foundation into the command.
        guard !unit.isEmpty, !unit.contains("/" as Character) else {
            throw UsageError("the unit \"\(unit)\" needs a --state file")
        }
        let environment = ProcessInfo.processInfo.environment
        guard let home = environment["XDG_STATE_HOME"] ?? environment["HOME"].map({ $0 + "/.local/state" }) else {
            throw UsageError("there is no home folder: say with --state where to remember the last user")
        }
        let folder = "\(home)/redlock/gates"
        do {
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        } catch {
            throw CommandFailure(exitCode: ExitStatus.systemError, "the folder \(folder) cannot be made: \(error)")
        }
        return "\(folder)/\(unit)"
    }
}
