// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import Redlock
import TaskScheduling

/// The options shared by the subcommands that read or modify a ledger.
struct LedgerCommandOptions: ParsableArguments {
    @OptionGroup var ledger: LedgerOptions

    @OptionGroup var command: ConfiguredCommandOptions

    var output: OutputOptions { command.output }

    /// Opens the ledger, and runs the body until it returns or a signal cancels it.
    ///
    /// - Parameter task: the task to name in log messages, if the command concerns a single task.
    func run(
        about task: String? = nil,
        _ body: @escaping @Sendable (OpenLedger) async throws -> Int32
    ) throws -> Never {
        try command.run(with: ledger.partialSettings, about: task) { try await body(try await OpenLedger($0)) }
    }

    /// Pauses or resumes the whole scheduler.
    ///
    /// - Parameter change: Makes the change, and returns the names of the tasks that it has paused or resumed.
    func changeAll(isPausing: Bool, _ change: @escaping @Sendable (OpenLedger) async throws -> [String]) throws -> Never
    {
        try run { [printsJSON = output.json] ledger in
            let tasks: [TaskStatus] = try await ledger.tasks().filter { !$0.isRetired }
            guard !tasks.isEmpty else {
                throw CommandFailure(
                    exitCode: ExitStatus.conflict,
                    code: "noTasks",
                    "\(ledger.url) has no tasks of the scheduler \"\(ledger.scheduler)\": check --ledger and --name"
                )
            }
            let names: [String] = try await change(ledger)
            let json: JSONObject = ["scheduler": ledger.scheduler, "tasks": names.map { $0 }, "paused": isPausing]
            let kept: [String] = isPausing ? [] : tasks.filter(\.hasOwnPause).map { "\($0.name) keeps its own pause" }
            let unchanged: String = isPausing ? "every task was paused already" : "no task was resumed"
            let lines: [String] =
                (names.isEmpty ? [unchanged] : names.map { "\($0) is \(isPausing ? "paused" : "resumed")" }) + kept
            try StandardOutput.writeResult(
                printsJSON ? json.jsonText : lines.map(Reporter.sanitized).joined(separator: "\n")
            )
            return ExitStatus.success
        }
    }

    /// Applies a change to a task in the ledger, and prints the result.
    func change(
        _ task: String,
        acceptsPrefix: Bool = true,
        _ apply: @escaping @Sendable (OpenLedger, _ task: String) async throws -> TaskChangeResult
    ) throws -> Never {
        let printsJSON = output.json
        try run(about: task) { ledger in
            let task: String = acceptsPrefix ? try await ledger.confirmedName(of: task) : task
            let answer = try await apply(ledger, task)
            let fields: JSONObject = ["scheduler": ledger.scheduler, "task": task]
            let text = printsJSON ? (fields + answer.fields).jsonText : Reporter.sanitized(answer.text)
            try StandardOutput.writeResult(text)
            return ExitStatus.success
        }
    }
}

/// The result of an operator's change to a task.
struct TaskChangeResult: Sendable {
    /// The message for text output.
    let text: String
    /// The JSON fields, in addition to the scheduler and the task.
    let fields: JSONObject
}

/// A parser for times on the command line: a date, a date and time, or an age such as `36h`.
enum TimeArgument {
    /// Parses a time for `@Option(transform:)`.
    static func option(_ text: String) throws -> Date {
        guard let moment = parse(text, now: Date()) else {
            throw ValidationError(
                "\"\(text)\" is not a time; write 2026-12-18, 2026-12-18T02:30, or 36h for that long ago"
            )
        }
        return moment
    }

    /// Parses the end of a range, where a date without a time includes the whole day.
    static func endOption(_ text: String) throws -> Date {
        let start = try option(text)
        let date = text.hasSuffix("Z") ? String(text.dropLast()) : text
        guard LocalDateTime(date + "T00:00") != nil else { return start }
        // Parsing 23:59:59, instead of adding 24 hours, is also correct on a day with a daylight saving transition.
        return try option(text.replacing(date, with: date + "T23:59:59"))
    }

    /// Parses a time, which is in the local time zone unless it ends with `Z`.
    static func parse(_ text: String, now: Date) -> Date? {
        if let age = try? DurationArgument.parse(text) { return now.addingTimeInterval(-(age / .seconds(1))) }
        let isUniversal = text.hasSuffix("Z")
        let written = (isUniversal ? String(text.dropLast()) : text).replacing(" ", with: "T")
        guard let time = LocalDateTime(written) ?? LocalDateTime(written + "T00:00") else { return nil }
        if isUniversal { return Date(timeIntervalSince1970: Double(time.secondsSince1970)) }
        var parts = tm()
        parts.tm_year = Int32(time.year - 1_900)
        parts.tm_mon = Int32(time.month - 1)
        parts.tm_mday = Int32(time.day)
        parts.tm_hour = Int32(time.hour)
        parts.tm_min = Int32(time.minute)
        parts.tm_sec = Int32(time.second)
        parts.tm_isdst = -1
        return Date(timeIntervalSince1970: Double(mktime(&parts)))
    }
}
