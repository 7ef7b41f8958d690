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

/// Starts the command that was asked for, and turns what it throws into one line and an exit code.
///
/// The main function is synchronous on purpose: `redlock run` needs the main thread for itself (see `SignalWatcher` and
/// `Supervisor`).
@main
enum EntryPoint {
    static func main() {
        // First of all, as the next lines change it.
        let inherited = InheritedState.ofThisProcess
        let standardError = cinheritance_fill_standard_descriptors()
        // A reader of our output may stop reading; that is an error of a write, not the end of the supervision.
        signal(SIGPIPE, SIG_IGN)
        // Where its tool for crashes is installed, the Swift runtime takes QUIT for one, and goes on after its report.
        if !inherited.isIgnored(SIGQUIT) { signal(SIGQUIT, SIG_DFL) }
        var resource: String?
        do {
            guard standardError == 0 else {
                throw CommandFailure(systemError: standardError, "standard input, output or error is closed")
            }
            try ProcessLimits.raiseDescriptorLimit()

            try CommandArguments.checkText()
            try CommandArguments.checkEnvironment(inherited.environment)
            let arguments: [String] = Array(CommandArguments.words.dropFirst())
            if arguments.count == 2, arguments[0] == "help", let topic = HelpTopic(rawValue: arguments[1]) {
                printWhatWasAskedFor(topic.text)
            }
            // A client uses one loop; only the commands that serve connections need more.
            let loopCount: Int = ["serve", "pool"].contains(arguments.first) ? System.coreCount : 1
            NIOSingletons.groupLoopCountSuggestion = loopCount
            var command = try RedlockCommand.parseAsRoot(StockLinesArgument.packed(arguments))
            if var lockCommand = command as? any ResourceCommand {
                if !lockCommand.names.isEmpty { resource = lockCommand.names.joined(separator: ", ") }
                for name in lockCommand.names { try checkName(name) }
                return try lockCommand.run()
            }
            guard let asynchronous = command as? any AsyncParsableCommand else { return try command.run() }
            run(asynchronous)
        } catch {
            end(with: error, resource: resource)
        }
    }

    private static func checkName(_ name: String) throws {
        guard !isAddressWithPassword(name) else {
            throw UsageError(
                "\(RedisURLText(name).redacted) is a server URL, not a lock name: set it in REDLOCK_REDIS, because a password "
                    + "does not belong on a command line"
            )
        }
        // A name that only some commands accept would be a trap.
        guard !name.hasPrefix("-") else {
            throw UsageError("the name \"\(name)\" begins with a dash, as options do; choose another")
        }
    }

    private static func isAddressWithPassword(_ word: String) -> Bool {
        word.firstRange(of: "://") != nil && RedisURLText(word).userInformation?.isEmpty == false
    }

    /// An error of the parser, which repeats the word that it does not know.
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
                end(with: error)
            }
        }
        dispatchMain()
    }

    /// `-dash` is read as `-d -a -s -h`, and help is shown with the exit code of success: a name or an option that was
    /// mistyped must not look like a command that was run.
    private static var unintendedHelp: CommandFailure? {
        let own = CommandArguments.words.dropFirst().prefix { $0 != "--" }
        let asked: Set = ["-h", "--help", "--help-hidden", "help", "--version"]
        guard !own.contains(where: asked.contains) else { return nil }
        let cluster = own.first { word in
            word.hasPrefix("-") && !word.hasPrefix("--") && word.count > 2 && word.contains { $0 == "h" }
        }
        return cluster.map {
            CommandFailure(exitCode: ExitStatus.usage, "unknown option \"\($0)\"; see redlock --help")
        }
    }

    private static func printWhatWasAskedFor(_ text: String) -> Never {
        do {
            try StandardOutput.writeResult(text)
            exit(ExitStatus.success)
        } catch {
            end(with: error)
        }
    }

    private static func end(with error: any Error, resource: String? = nil) -> Never {
        if let code = error as? ExitCode { exit(code.rawValue) }
        if let death = error as? DeathBySignal { death.happen() }
        var reporter = Reporter(resource: resource)
        // The options may be what could not be parsed.
        reporter.usesJSON = CommandArguments.words.prefix { $0 != "--" }.contains("--json")
        let failure: CommandFailure
        switch error {
        case is CommandFailure, is UsageError, is SystemCallError, is PoolError, is SagaError, is ScheduleError,
            is SessionError,
            is StockError:
            failure = CommandFailure(error)
        default:
            let code = RedlockCommand.exitCode(for: error)
            // Help, version and completion scripts: asked for, and printed to standard output.
            if code == .success, unintendedHelp == nil {
                printWhatWasAskedFor(RedlockCommand.fullMessage(for: error))
            }
            failure =
                unintendedHelp
                ?? CommandFailure(
                    exitCode: code.rawValue,
                    withoutPasswords(RedlockCommand.message(for: error))
                )
        }
        reporter.report(.error(failure))
        exit(failure.exitCode)
    }
}

/// A command that is about one lock, or several.
protocol ResourceCommand: ParsableCommand {
    var names: [String] { get }
}
