// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import Redlock
import TaskScheduling

/// The shell command of a crontab task, with its user, working directory and environment.
package final class ScheduledCommand: Sendable {
    package let entry: Crontab.Entry
    private let file: String
    /// The account of the user column, once it has been looked up.
    let user: UserAccount?

    package var name: String { entry.name }
    var shell: String { entry.value(of: "SHELL") ?? "/bin/sh" }
    package var source: TaskSource { TaskSource(entry, in: file) }
    var hasRecipients: Bool { entry.value(of: "MAILTO")?.isEmpty == false }
    var canMail: Bool {
        hasRecipients
            && entry.user.map { UserAccount(named: $0).map { $0.isCurrent || geteuid() == 0 } == true } != false
    }

    /// The working directory, or `nil` to inherit the worker's, as the schedulers other than cron do.
    var workingDirectory: String? {
        guard entry.dialect == .vixie else { return nil }
        // System accounts often have no home.
        return entry.value(of: "HOME") ?? user.map { access($0.home, F_OK) == 0 ? $0.home : "/" } ?? Self.home
    }

    private static let home: String? = ChildEnvironment.value(of: "HOME", in: InheritedState.ofThisProcess.environment)

    init(_ entry: Crontab.Entry, in file: String, user: UserAccount? = nil) {
        self.entry = entry
        self.file = file
        self.user = user
    }

    /// Returns the command with a fresh lookup of its user and groups.
    func withCurrentAccount(or substitute: UserAccount? = nil) async throws -> ScheduledCommand {
        guard let name = entry.user else { return self }
        // The lookup runs on a dispatch queue, because a directory service can block for a long time.
        let account: UserAccount? = await withCheckedContinuation { continuation in
            Self.userLookupQueue.async {
                continuation.resume(returning: UserAccount(named: name) ?? substitute)
            }
        }
        guard let account else { throw RunFailure("this machine has no user \(name)") }
        return ScheduledCommand(entry, in: file, user: account)
    }

    private static let userLookupQueue: DispatchQueue = DispatchQueue(label: "redlock.users")

    static func environment(_ inherited: [[UInt8]], with variables: [String: String]) -> [[UInt8]] {
        let kept = inherited.filter { variables[ChildEnvironment.name(of: $0)] == nil }
        return kept + variables.sorted { $0.key < $1.key }.map { Array("\($0.key)=\($0.value)".utf8) }
    }

    /// The environment of the command and of its mailer.
    var environment: [[UInt8]] {
        var inherited: [[UInt8]] = ChildEnvironment.inherited
        var variables: [String: String] = entry.variables
        variables["SHELL"] = shell
        if entry.user == nil, let currentUser = UserAccount.current {
            // Containers and system services often lack these variables.
            for (name, value) in ["HOME": currentUser.home, "LOGNAME": currentUser.name, "USER": currentUser.name] {
                variables[name] =
                    variables[name] ?? (ChildEnvironment.value(of: name, in: inherited) == nil ? value : nil)
            }
        } else if let user {
            // The worker's environment may hold secrets.
            if !user.isCurrent {
                inherited.removeAll { !["PATH", "LANG", "LC_ALL", "TZ"].contains(ChildEnvironment.name(of: $0)) }
            }
            variables.merge(["HOME": variables["HOME"] ?? user.home, "LOGNAME": user.name, "USER": user.name]) { $1 }
        }
        return Self.environment(inherited, with: variables)
    }

    /// Returns a crontab variable with `$NAME` and `${NAME}` expanded as in cronie, and the names that were unset.
    func expansion(of variable: String) -> (text: String, unset: [String]) {
        let parts: [Substring] = (entry.value(of: variable) ?? "").split(
            separator: "$",
            omittingEmptySubsequences: false
        )
        var text: String = String(parts[0])
        var unset: [String] = []
        for part in parts.dropFirst() {
            let braces: Int = part.first == "{" ? 1 : 0
            let name: String = String(part.dropFirst(braces).prefix { $0.isLetter || $0.isNumber || $0 == "_" })
            let rest: Substring = part.dropFirst(braces + name.count)
            guard !name.isEmpty, braces == 0 || rest.first == "}" else {
                text += "$" + part
                continue
            }
            let value: String? =
                ChildEnvironment.value(of: name, in: environment) ?? (name == "HOSTNAME" ? HostIdentity.name : nil)
            if value == nil { unset.append(name) }
            text += (value ?? "") + rest.dropFirst(braces)
        }
        return (text, unset)
    }

    func plan(for run: Run, deadlines: LossDeadlines, signal: SignalName) -> JobPlan {
        var plan: JobPlan = JobPlan(
            names: run.fencedResources.map(\.name),
            arguments: [shell, "-c", entry.command.line].map { Array($0.utf8) },
            deadlines: deadlines,
            signal: signal,
            maximumHold: entry.options.timeLimit
        )
        var variables: [String: String] = Self.variables(of: run)
        // A nested `redlock run` would otherwise wait for the job's own lock.
        variables[ChildEnvironment.heldVariable] = run.ordinaryLock
        plan.environment = Self.environment(environment, with: variables)
        plan.sparesNohup = true
        plan.childConfiguration = .cronJob(of: user, in: workingDirectory)
        return plan
    }

    /// Returns the environment variables that describe the run to the command.
    static func variables(of run: Run) -> [String: String] {
        [
            "REDLOCK_TASK": run.task,
            "REDLOCK_OCCURRENCE": run.occurrence.identifier,
            "REDLOCK_SCHEDULED_FOR": text(of: run.occurrence.scheduledFor),
            "REDLOCK_ATTEMPT": String(run.attempt),
            "REDLOCK_IS_RECOVERY": run.isRecovery ? "1" : "0",
            // Set it even if empty, so that the command does not inherit another task's value.
            "REDLOCK_PREVIOUS_SUCCESS": run.previousSuccess.map(text) ?? "",
        ]
    }

    /// Formats a date like `2026-12-19T01:30:00Z`, which `date -d` accepts.
    static func text(of date: Date) -> String {
        "\(LocalDateTime(secondsSince1970: UnixTime(date).second))Z"
    }
}
