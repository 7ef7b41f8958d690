// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The redlock options of a task, written in a comment above its line, such as `#: name=nightly catch-up=6h`.
package struct CrontabOptions: Sendable {
    /// The prefix of an options line.
    static let linePrefix = "#:"

    package private(set) var name: String?
    package private(set) var timeZone: String?
    private(set) var revision: Int?
    private(set) var delivery = Delivery.atMostOnce
    private(set) var whileRunning = WhileRunning.skip
    private(set) var catchUp = CatchUp.latest(within: .seconds(3_600))
    package private(set) var timeLimit: Duration?
    private(set) var jitter = Duration.zero
    private(set) var lock: String?
    private(set) var placement: String?
    package private(set) var predecessor: String?
    /// The number of failures in a row that causes the only alert, or nil for an alert after each failure.
    package private(set) var alertThreshold: Int?

    /// The options that have been set, tracked to reject duplicates.
    private var keys: Set<Substring> = []

    /// Parses and applies one `key=value` option.
    ///
    /// - Throws: `UsageError` that describes the correction.
    package mutating func applyOption(_ word: Substring) throws {
        guard let equalSign = word.firstIndex(of: "=") else {
            throw UsageError("`\(word)` is not an option: write one as in `catch-up=6h`, without spaces in its value")
        }
        let key = word[..<equalSign]
        let text = String(word[word.index(after: equalSign)...])
        guard !text.isEmpty else { throw UsageError("\(key) has no value: write it after the `=`, without a space") }
        guard keys.insert(key).inserted else { throw UsageError("\(key) is set twice: remove one") }
        switch key {
        case "name": name = text
        case "tz": timeZone = try TimeZoneRules(text).identifier
        case "revision": revision = try Self.number(text, of: "revision", such: "a whole number from 1 on, such as 3")
        case "at-least-once": delivery = try Self.delivery(text)
        case "while-running": whileRunning = try Self.whileRunning(text)
        case "catch-up": catchUp = try Self.catchUp(text)
        case "time-limit": timeLimit = try DurationArgument.parse(text)
        case "jitter": jitter = try DurationArgument.parse(text)
        case "lock": lock = text
        case "on": placement = text
        case "after": predecessor = text
        case "alert-after":
            alertThreshold = Int(text).flatMap { $0 > 0 ? $0 : nil }
            guard alertThreshold != nil else {
                throw UsageError("alert-after cannot be \(text): write a number of failures from 1 on, such as 3")
            }
        default:
            throw UsageError(
                "there is no option \(key): write name, tz, catch-up, at-least-once, while-running, time-limit, jitter, "
                    + "lock, on, after, alert-after or revision"
            )
        }
        guard alertThreshold == nil || whileRunning.rule != .allow else {
            throw UsageError(
                "alert-after counts failures in a row, which runs side by side do not have: remove it, or while-running=allow"
            )
        }
    }

    /// Parses a number of attempts with an optional initial backoff, such as `5` or `5,2m`.
    private static func delivery(_ text: String) throws -> Delivery {
        let (count, pause) = splitAtComma(text)
        let attempts = try number(count, of: "at-least-once", such: "how many attempts there are, such as 5")
        guard let pause else { return .atLeastOnce(attempts: attempts) }
        let first = try DurationArgument.parse(pause)
        return .atLeastOnce(attempts: attempts, backoff: .exponential(from: first, to: max(first, .seconds(300))))
    }

    /// Parses `skip`, `buffer`, `buffer,10`, `allow,4` or `cancel`.
    private static func whileRunning(_ text: String) throws -> WhileRunning {
        let known = "write skip, buffer, buffer,10, allow,4 or cancel"
        switch splitAtComma(text) {
        case ("skip", nil): return .skip
        case ("buffer", nil): return .bufferOne
        case ("buffer", let count?): return .buffer(atMost: try number(count, of: "buffer", such: known))
        case ("allow", let count?): return .allow(try number(count, of: "allow", such: known))
        case ("cancel", nil): return .cancelOther()
        default: throw UsageError("while-running cannot be \(text): \(known)")
        }
    }

    /// Parses `none`, `6h` or `6h,10`.
    private static func catchUp(_ text: String) throws -> CatchUp {
        let (age, count) = splitAtComma(text)
        guard age != "none" || count != nil else { return .none }
        let longest = try DurationArgument.parse(age)
        guard let count else { return .latest(within: longest) }
        return .all(within: longest, atMost: try number(count, of: "catch-up", such: "how many can run, such as 6h,10"))
    }

    /// Splits a text at its first comma.
    private static func splitAtComma(_ text: String) -> (String, String?) {
        let parts = text.split(separator: ",", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        return (parts[0], parts.count > 1 ? parts[1] : nil)
    }

    private static func number(_ text: String, of key: String, such advice: String) throws -> Int {
        guard let number = Int(text) else { throw UsageError("\(key) cannot be \(text): \(advice)") }
        return number
    }
}
