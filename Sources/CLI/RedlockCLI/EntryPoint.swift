// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CSpawn
import CommandSupport
import Foundation
import InventoryManagement
import MicroservicesCoordination
import NIOCore
import ProcessSupervision
import RedisTransport
import Redlock
import ResourceAllocation
import SessionManagement
import TaskScheduling

/// The entry point, which runs the requested subcommand and converts its errors to a message and an exit code.
///
/// The main function is deliberately synchronous: `redlock run` needs exclusive use of the main thread (see
/// `SignalWatcher` and `Supervisor`).
@main
enum EntryPoint {
    static func main() {
        // Capture the inherited state first, because the following lines change it.
        let inherited = InheritedState.ofThisProcess
        let standardError = cinheritance_fill_standard_descriptors()
        // A closed output pipe must cause a write error, not kill the process that supervises the command.
        signal(SIGPIPE, SIG_IGN)
        // If its backtracer is installed, the Swift runtime treats QUIT as a crash and continues after the report.
        if !inherited.isIgnored(SIGQUIT) { signal(SIGQUIT, SIG_DFL) }
        var resource: String?
        do {
            guard standardError == 0 else {
                throw CommandFailure(systemError: standardError, "standard input, output or error is closed")
            }
            try ProcessLimits.raiseDescriptorLimit()

            try CommandArguments.checkEncoding()
            try CommandArguments.checkEnvironment(inherited.environment)
            let arguments: [String] = Array(CommandArguments.words.dropFirst())
            if arguments.count == 2, arguments[0] == "help", let topic = HelpTopic(rawValue: arguments[1]) {
                printAndExit(topic.text)
            }
            // A client uses one event loop; only the commands that serve connections need more.
            let loopCount: Int = ["serve", "pool"].contains(arguments.first) ? System.coreCount : 1
            NIOSingletons.groupLoopCountSuggestion = loopCount
            var command = try RedlockCommand.parseInvocation(StockLinesArgument.packingOperands(arguments))
            try ProcessLimits.requireThreads()
            if var lockCommand = command as? any ResourceCommand {
                if !lockCommand.names.isEmpty { resource = lockCommand.names.joined(separator: ", ") }
                for name in lockCommand.names { try checkName(name) }
                return try lockCommand.run()
            }
            guard let asynchronous = command as? any AsyncParsableCommand else { return try command.run() }
            run(asynchronous)
        } catch {
            reportAndExit(with: error, resource: resource)
        }
    }

    private static func checkName(_ name: String) throws {
        guard !isAddressWithPassword(name) else {
            throw UsageError(
                "\(RedisURLText(name).redacted) is a server URL, not a lock name: set it in REDLOCK_REDIS, because a password "
                    + "does not belong on a command line"
            )
        }
        // Only some subcommands could parse a name with a leading dash, so all of them reject it.
        guard !name.hasPrefix("-") else {
            throw UsageError("the name \"\(name)\" begins with a dash, as options do; choose another")
        }
    }

    private static func isAddressWithPassword(_ word: String) -> Bool {
        word.firstRange(of: "://") != nil && RedisURLText(word).userInformation?.isEmpty == false
    }

    /// Redacts URL passwords in a parser error, which quotes the unrecognised argument.
    private static func withoutPasswords(_ message: String) -> String {
        CommandArguments.words.filter(isAddressWithPassword).reduce(message) { message, word in
            message.replacing(word, with: RedisURLText(word).redacted)
        }
    }

    private static func run(_ command: sending any AsyncParsableCommand) -> Never {
        Task {
            do {
                var command = command
                try await command.run()
                exit(ExitStatus.success)
            } catch {
                reportAndExit(with: error)
            }
        }
        dispatchMain()
    }

    /// The usage error to report if help was triggered by accident, or nil.
    ///
    /// The parser reads `-dash` as `-d -a -s -h`, shows the help and exits successfully. A mistyped name or option must
    /// not look like a successful run.
    private static var accidentalHelpFailure: CommandFailure? {
        let own = CommandArguments.words.dropFirst().prefix { $0 != "--" }
        let helpArguments: Set = ["-h", "--help", "--help-hidden", "help", "--version"]
        guard !own.contains(where: helpArguments.contains) else { return nil }
        let cluster = own.first { word in
            word.hasPrefix("-") && !word.hasPrefix("--") && word.count > 2 && word.contains { $0 == "h" }
        }
        return cluster.map {
            CommandFailure(exitCode: ExitStatus.usage, "unknown option \"\($0)\"; see redlock --help")
        }
    }

    private static func printAndExit(_ text: String) -> Never {
        do {
            try StandardOutput.writeResult(text)
            exit(ExitStatus.success)
        } catch {
            reportAndExit(with: error)
        }
    }

    private static func reportAndExit(with error: any Error, resource: String? = nil) -> Never {
        if let code = error as? ExitCode { exit(code.rawValue) }
        if let death = error as? DeathBySignal { death.terminateProcess() }
        var reporter = Reporter(resource: resource)
        // Parsing may have failed, so search the raw arguments for `--json`.
        reporter.usesJSON = CommandArguments.words.prefix { $0 != "--" }.contains("--json")
        let failure: CommandFailure
        switch error {
        case is CommandFailure, is UsageError, is SystemCallError, is PoolError, is SagaError, is ScheduleError,
            is SessionError,
            is StockError:
            failure = CommandFailure(error)
        default:
            let code = RedlockCommand.exitCode(for: error)
            // The parser throws to request help, the version or a completion script, which go to standard output.
            if code == .success, accidentalHelpFailure == nil {
                printAndExit(RedlockCommand.fullMessage(for: error))
            }
            failure =
                accidentalHelpFailure
                ?? CommandFailure(
                    exitCode: code.rawValue,
                    withoutPasswords(RedlockCommand.message(for: error))
                )
        }
        reporter.report(.error(failure))
        exit(failure.exitCode)
    }
}

/// A command that operates on named locks or tasks, whose names are validated before it runs.
protocol ResourceCommand: ParsableCommand {
    var names: [String] { get }
}
