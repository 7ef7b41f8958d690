// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import Redlock
import TaskScheduling

/// What the commands have in common that look at a ledger, or change what it says of a task.
struct LedgerCommandOptions: ParsableArguments {
    @OptionGroup var ledger: LedgerOptions

    @OptionGroup var command: ConfiguredCommandOptions

    var output: OutputOptions { command.output }

    /// Opens the ledger for the body, which a signal cancels.
    ///
    /// - Parameter task: the task that the command is about, if it is about one.
    func run(
        about task: String? = nil,
        _ body: @escaping @Sendable (OpenLedger) async throws -> Int32
    ) throws -> Never {
        try command.run(with: ledger.partialSettings, about: task) { try await body(try await OpenLedger($0)) }
    }

    /// Changes what the ledger says of a task, and tells what that means.
    func change(
        _ task: String,
        _ decide: @escaping @Sendable (OpenLedger) async throws -> ChangeAnswer
    ) throws -> Never {
        let printsJSON = output.json
        try run(about: task) { ledger in
            let answer = try await decide(ledger)
            let fields: JSONObject = ["scheduler": ledger.scheduler, "task": task]
            let text = printsJSON ? (fields + answer.fields).jsonText : Reporter.inOneLine(answer.text)
            try StandardOutput.writeResult(text)
            return ExitStatus.success
        }
    }
}

/// What came of the wish of an operator.
struct ChangeAnswer: Sendable {
    /// For people.
    let text: String
    /// What JSON has besides the task.
    let fields: JSONObject
}

/// Moments as operators write them: a date, a date with a time of day, or how long ago it was.
enum MomentArgument {
    /// For `@Option(transform:)`.
    static func option(_ text: String) throws -> Date {
        guard let moment = parse(text, now: Date()) else {
            throw ValidationError(
                "\"\(text)\" is not a time; write 2026-12-18, 2026-12-18T02:30, or 36h for that long ago"
            )
        }
        return moment
    }

    /// The same for the end of a range, in which a date stands for the whole day.
    static func endOption(_ text: String) throws -> Date {
        let start = try option(text)
        let date = text.hasSuffix("Z") ? String(text.dropLast()) : text
        guard LocalDateTime(date + "T00:00") != nil else { return start }
        // The time of the last second, also on a day on which clocks change.
        return try option(text.replacing(date, with: date + "T23:59:59"))
    }

    /// Without a `Z` behind it, the time is that of this machine's clock.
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
