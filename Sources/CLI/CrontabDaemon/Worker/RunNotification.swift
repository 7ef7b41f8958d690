// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import TaskScheduling

/// A report of a finished run or an incident, for mail and the failure hook.
struct RunNotification: Sendable {
    static let maximumOutputBytes: Int = 262_144

    /// The outcome that ends an earlier alert.
    static let recovery: String = "recovered"

    static var sendmailPath: String? {
        let folders: [Substring] =
            (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":") + ["/usr/sbin"]
        return folders.map { "\($0)/sendmail" }.first { access($0, X_OK) == 0 }
    }

    /// The task name; for an incident, it can also be a file, a time zone or a worker.
    let task: String
    /// The command whose `MAILTO` applies.
    let command: ScheduledCommand?
    let occurrence: Occurrence?
    let attempt: Int?
    let worker: String
    /// The failure or the recovery from one, or `nil` after any other success or a requested cancellation.
    let failure: (outcome: String, reason: String)?
    let output: String

    /// The environment of the failure hook.
    var variables: [String: String] {
        [
            "REDLOCK_TASK": task, "REDLOCK_OCCURRENCE": occurrence?.identifier ?? "",
            "REDLOCK_SCHEDULED_FOR": occurrence.map { ScheduledCommand.text(of: $0.scheduledFor) } ?? "",
            "REDLOCK_ATTEMPT": attempt.map(String.init) ?? "", "REDLOCK_WORKER": worker,
            "REDLOCK_OUTCOME": failure?.outcome ?? "", "REDLOCK_REASON": failure?.reason ?? "",
        ]
    }

    var isMailed: Bool {
        command?.hasRecipients == true
            && (failure != nil || !output.isEmpty && command?.entry.mailsOnlyFailures == false)
    }

    /// Returns the arguments and the message for sendmail; the command's user account must already be resolved.
    func mail(for command: ScheduledCommand) -> (arguments: [String], message: String) {
        let from: String = command.expansion(of: "MAILFROM").text
        let sender: String? = from.isEmpty ? nil : from
        let user: String = command.entry.user ?? UserAccount.current?.name ?? "redlock"
        let source: String =
            command.name == task && Crontab.hasDerivedName(of: task)
            ? " (\(command.source.text.replacing("…", with: "...")))" : ""
        let headers: KeyValuePairs<String, String?> = [
            "From": sender, "To": command.expansion(of: "MAILTO").text,
            "Subject": "Cron <\(user)@\(HostIdentity.name)> \(task)" + (failure.map { " \($0.outcome)" } ?? "")
                + source,
            "MIME-Version": "1.0",
            "Content-Type": command.entry.value(of: "CONTENT_TYPE") ?? "text/plain; charset=UTF-8",
            "Content-Transfer-Encoding": command.entry.value(of: "CONTENT_TRANSFER_ENCODING") ?? "8bit",
            "Auto-Submitted": "auto-generated",
        ]
        let head: String = headers.compactMap { name, value in value.map { "\(name): \(Reporter.sanitized($0))\n" } }
            .joined()
        let run: String = attempt.map { "\(occurrence?.identifier ?? ""), attempt \($0) on \(worker)" } ?? task
        let summary: String = failure.map { "\(run): \($0.outcome): \($0.reason)\n\n" } ?? ""
        return (["-i", "-t"] + (sender.map { ["-f", $0] } ?? []), "\(head)\n\(summary)\(output)")
    }
}
