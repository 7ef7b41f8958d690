// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import InventoryManagement
import LeaderElection
import MicroservicesCoordination
import Redlock
import ResourceAllocation
import SessionManagement
import TaskScheduling

/// The exit codes of `redlock`, as its help states them; numbers from sysexits(3) and the shells.
package enum ExitStatus {
    package static let success: Int32 = 0
    /// The lock was not obtained, or is not held, or the nodes are not enrolled; `--conflict-exit-code` replaces it where a lock is waited for.
    package static let conflict: Int32 = 1
    package static let usage: Int32 = 64
    /// No quorum: too few nodes reachable, or too few that count.
    package static let unavailable: Int32 = 69
    package static let internalError: Int32 = 70
    /// The operating system refused (no process, no memory).
    package static let systemError: Int32 = 71
    /// The lock was lost, and the command stopped because of it.
    package static let lost: Int32 = 75
    package static let notExecutable: Int32 = 126
    package static let notFound: Int32 = 127

    package static func killed(by signal: Int32) -> Int32 { 128 + signal }

    /// The code for an error of the library.
    package static func code(for code: RedlockError.Code, conflictExitCode: Int32 = conflict) -> Int32 {
        switch code {
        case .timedOut: conflictExitCode
        case .notHeld, .enrolmentRefused: conflict
        case .quorumUnavailable, .overloaded, .notALock: unavailable
        case .lost: lost
        case .invalidConfiguration, .invalidArgument, .slotCountRefused: usage
        default: internalError
        }
    }

    /// The code for an error of an election.
    package static func code(for code: ElectionError.Code) -> Int32 {
        switch code {
        case .noSuchCandidate, .handoverFailed: conflict
        case .outOfTouch: unavailable
        case .invalidConfiguration: usage
        default: internalError
        }
    }

    /// The code for an error about a scheduled task.
    package static func code(for code: ScheduleError.Code) -> Int32 {
        switch code {
        case .unknownTask: conflict
        case .newerSchema: unavailable
        case .runsAlready, .runIsOver, .otherDatabase: internalError
        default: usage
        }
    }

    /// The code for an error about sessions.
    package static func code(for code: SessionError.Code) -> Int32 {
        switch code {
        case .storeUnavailable, .storeRejected, .locksUnavailable, .outcomeUnknown, .newerSchema: unavailable
        default: usage
        }
    }

    /// The code for an error about a stock.
    package static func code(for code: StockError.Code) -> Int32 {
        switch code {
        case .storeUnavailable, .storeRejected, .locksUnavailable, .outcomeUnknown, .newerSchema: unavailable
        case .invalidArgument: usage
        default: conflict
        }
    }

    /// The code for an error about a saga.
    package static func code(for code: SagaError.Code) -> Int32 {
        switch code {
        case .storeUnavailable, .storeRejected, .outcomeUnknown, .newerSchema, .undecodable: unavailable
        case .invalidArgument: usage
        default: conflict
        }
    }

    /// The code for an error about a pool.
    package static func code(for code: PoolError.Code, conflictExitCode: Int32 = conflict) -> Int32 {
        switch code {
        case .timedOut: conflictExitCode
        case .revoked, .outdatedHolder, .incompleteTransfer: lost
        case .neverSatisfiable, .wouldDeadlock, .otherDatabase, .invalidArgument: usage
        case .tokenOutdated, .databaseRestored, .gateUnavailable, .storeUnavailable, .storeRejected, .outcomeUnknown,
            .newerSchema:
            unavailable
        default: conflict
        }
    }

    /// The code for an error of a ledger.
    package static func code(for code: StorageError.Code) -> Int32 {
        switch code {
        case .invalidConnectionString, .invalidArgument: usage
        case .rowMissing, .unexpectedValue: internalError
        default: unavailable
        }
    }
}

/// A failure with the exit code it leads to.
package struct CommandFailure: Error, CustomStringConvertible {
    package let exitCode: Int32
    /// What kind of failure it is, for scripts; stable.
    package let code: String
    package let description: String
    /// Who holds the lock, where that is the failure.
    package var holder: LockStatus.Holder?
    /// The holders of the other slots, if one of several slots was wanted.
    package var otherHolders: [LockStatus.Holder] = []
    /// What each node contributed, where nodes were asked.
    package var nodes: [RedlockError.NodeReport] = []
    /// Whether people see the nodes on lines of their own, as the description does not name them.
    var listsNodes = false

    package init(exitCode: Int32, code: String? = nil, _ description: String) {
        self.exitCode = exitCode
        self.code = code ?? Self.code(for: exitCode)
        self.description = description
    }

    /// What the operating system refused, and the number of its error.
    package init(systemError number: Int32, _ description: String) {
        self.init(exitCode: ExitStatus.systemError, "\(description): \(SystemError.text(of: number))")
    }

    private static func code(for exitCode: Int32) -> String {
        switch exitCode {
        case ExitStatus.conflict: "notHeld"
        case ExitStatus.usage: "usage"
        case ExitStatus.unavailable: "quorumUnavailable"
        case ExitStatus.systemError: "systemError"
        case ExitStatus.lost: "lost"
        case ExitStatus.notExecutable: "notExecutable"
        case ExitStatus.notFound: "notFound"
        case 129...: "interrupted"
        default: "internalError"
        }
    }

    /// Any error of a command, with its code and one line for people.
    package init(_ error: any Error, conflictExitCode: Int32 = ExitStatus.conflict) {
        switch error {
        case let failure as CommandFailure:
            self = failure
        case let usage as UsageError:
            self.init(exitCode: ExitStatus.usage, usage.description)
        case let error as SystemCallError:
            self.init(exitCode: ExitStatus.systemError, error.description)
        case let error as RedlockError:
            let exitCode = ExitStatus.code(for: error.code, conflictExitCode: conflictExitCode)
            let isUsage = error.code == .invalidArgument || error.code == .invalidConfiguration
            self.init(
                exitCode: exitCode,
                code: isUsage ? "usage" : error.code.description,
                error.description + (isUsage ? Self.hintToOptions(error.message) : "")
            )
            holder = error.holder
            otherHolders = error.otherHolders
            nodes = error.nodes
        case let error as ElectionError:
            let isUsage = error.code == .invalidConfiguration
            self.init(
                exitCode: ExitStatus.code(for: error.code),
                code: isUsage ? "usage" : error.code.description,
                error.description + (error.description.firstRange(of: "lease duration") == nil ? "" : "; see --ttl")
            )
            nodes = error.nodes
        case let error as SessionError:
            self.init(exitCode: ExitStatus.code(for: error.code), kind: error.code.description, error.message)
        case let error as StockError:
            self.init(exitCode: ExitStatus.code(for: error.code), kind: error.code.description, error.message)
        case let error as SagaError:
            self.init(exitCode: ExitStatus.code(for: error.code), kind: error.code.rawValue, error.message)
        case let error as ScheduleError:
            self.init(exitCode: ExitStatus.code(for: error.code), kind: error.code.description, error.message)
        case let error as PoolError:
            // A claim that can never be satisfied is wrong usage, and scripts can tell it from the other kinds.
            self.init(
                exitCode: ExitStatus.code(for: error.code, conflictExitCode: conflictExitCode),
                code: error.code == .invalidArgument ? nil : error.code.description,
                error.message
            )
        default:
            self.init(exitCode: ExitStatus.internalError, String(describing: error))
        }
    }

    /// An error of a use case, whose kind scripts are told, unless it is wrong usage or a fault of the program.
    private init(exitCode: Int32, kind: String, _ description: String) {
        let isGeneral = exitCode == ExitStatus.usage || exitCode == ExitStatus.internalError
        self.init(exitCode: exitCode, code: isGeneral ? nil : kind, description)
    }

    /// Any error in one line, where no exit code depends on it.
    package static func text(of error: any Error) -> String {
        (error as? StorageError)?.message ?? CommandFailure(error).description
    }

    /// An error of what many hosts share.
    ///
    /// - Parameters:
    ///   - noun: `ledger` or `store`.
    ///   - address: where it is, without a password; most errors say so themselves.
    package init(_ error: StorageError, of noun: String, at address: String) {
        if let rejection = error.rejection {
            self.init(
                exitCode: ExitStatus.unavailable,
                code: "storeRejected",
                "the \(noun) \(address) cannot be used: \(rejection)"
            )
            return
        }
        let exitCode = ExitStatus.code(for: error.code)
        let place = "\(error)".firstRange(of: address) == nil ? " \(address)" : ""
        self.init(
            exitCode: exitCode,
            code: [.newerSchema, .outcomeUnknown].contains(error.code)
                ? "\(error.code)" : exitCode == ExitStatus.unavailable ? "\(noun)Unavailable" : nil,
            "the \(noun)\(place) cannot be used: \(error)"
        )
    }

    /// A release that no quorum confirmed, where that is the end of all.
    package init(_ release: UnconfirmedRelease) {
        self.init(exitCode: ExitStatus.unavailable, release.message)
        nodes = release.nodes
        listsNodes = true
    }

    /// An error about a set of nodes: each has its reason on a line of its own.
    package init(listingNodesOf error: RedlockError) {
        self.init(exitCode: ExitStatus.code(for: error.code), code: error.code.description, error.message)
        nodes = error.nodes
        listsNodes = true
    }

    /// The library speaks of its own words.
    private static func hintToOptions(_ message: String) -> String {
        if message.firstRange(of: "minimum hold") != nil {
            return "; see --min-hold, --max-ttl and `redlock init --update`"
        }
        if message.firstRange(of: "longer than the maximum TTL") != nil {
            return "; `redlock run` renews its lock for as long as the command runs, so a long job needs no long --ttl "
                + "(--max-hold limits the run time); see --max-ttl"
        }
        let isAboutTimes = message.firstRange(of: "TTL") ?? message.firstRange(of: "node timeout") != nil
        return isAboutTimes ? "; see --ttl, --max-ttl and --node-timeout" : ""
    }

}
