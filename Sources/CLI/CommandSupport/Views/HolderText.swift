// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock

/// What is known of the holder of a lock, for people and as JSON.
package struct HolderText {
    private let holder: LockStatus.Holder
    /// When the lock was looked at.
    private let time: Date

    package init(_ holder: LockStatus.Holder, at time: Date) {
        self.holder = holder
        self.time = time
    }

    /// Everything in one line: who, where, since when, for how much longer, and the note.
    package var whole: String {
        [described, age, minimumHold, left, note].compactMap { $0 }.joined(separator: ", ")
    }

    /// The same of a holder whose lock is to be taken away.
    var present: String {
        [described, age, minimumHold, note].compactMap { $0 }.joined(separator: ", ")
    }

    /// The same of a former holder.
    package var past: String {
        [described, age.map { "who held it \($0)" }, note].compactMap { $0 }.joined(separator: ", ")
    }

    /// The same of a holder whose lock ended at some time since the last look.
    package var last: String {
        [described, start.map { "who had it \($0)" }, note].compactMap { $0 }.joined(separator: ", ")
    }

    /// Who, and where that says more.
    package var described: String {
        [holder.name, place].compactMap { $0 }.joined(separator: " ")
    }

    /// The host and the process, as far as the label does not name them.
    package var place: String? {
        let host = holder.host.flatMap { isInLabel($0) ? nil : "on \($0)" }
        let process = holder.process.flatMap { isInLabel("\($0)") ? nil : "process \($0)" }
        let place = [host, process].compactMap { $0 }
        return place.isEmpty ? nil : place.joined(separator: ", ")
    }

    /// Whether the label names the word: one number within another is not named.
    private func isInLabel(_ word: String) -> Bool {
        guard let label = holder.label?.utf8 else { return false }
        func isPartOfWord(_ byte: UInt8?) -> Bool { byte.map { $0 > 127 || isalnum(Int32($0)) != 0 } ?? false }
        return label.indices.contains { start in
            label[start...].starts(with: word.utf8) && !isPartOfWord(label[..<start].last)
                && !isPartOfWord(label[start...].dropFirst(word.utf8.count).first)
        }
    }

    /// For how long and since when; only since when where the holder's clock is ahead of ours.
    package var age: String? {
        guard let since = holder.since, let start else { return nil }
        let elapsed = Duration.milliseconds(Int64((time.timeIntervalSince(Date(since1970: since)) * 1_000).rounded()))
        return elapsed < .zero ? start : "for \(elapsed.readable), \(start)"
    }

    /// Since when.
    private var start: String? {
        holder.since.map { "since \(ClockText.text(of: Date(since1970: $0), seenAt: time))" }
    }

    /// Until when the lock stays, whatever its holder does.
    private var minimumHold: String? {
        guard let end = holder.keptUntil else { return nil }
        let date = Date(since1970: end)
        return date > time ? "locked until \(ClockText.text(of: date, seenAt: time)) at least (minimum hold)" : nil
    }

    /// How long the key still lives.
    var left: String {
        holder.remaining.map { "\($0.readable) left unless renewed" } ?? "no expiry, or no permission to read it"
    }

    /// The note in quotes.
    package var note: String? { holder.note.map { "\"\($0)\"" } }

    /// The fields that the help of the commands names.
    package static func fields(of holder: LockStatus.Holder?) -> JSONObject {
        [
            "owner": holder?.label,
            "host": holder?.host,
            "process": holder?.process,
            "sinceMilliseconds": holder?.since?.milliseconds,
            "note": holder?.note,
            "keptUntilMilliseconds": holder?.keptUntil?.milliseconds,
            "remainingMilliseconds": holder?.remaining?.milliseconds,
        ]
    }
}

extension LockStatus.Holder {
    /// The label, or that there is none.
    package var name: String { label ?? "another kind of client" }
}

extension Date {
    /// The moment that the library tells as the time since 1970.
    package init(since1970 time: Duration) {
        self.init(timeIntervalSince1970: time / .seconds(1))
    }
}

/// Times of day for people, in the time zone of this machine.
package enum ClockText {
    /// `14:03:05`, with the date if that is not the one of the moment at which it is read.
    package static func text(of date: Date, seenAt now: Date) -> String {
        timeOfDay(date, seenAt: now) ?? dated(date)
    }

    /// The time of day, or of another day the date and the minute: `Dec 19 02:30`.
    package static func brief(of date: Date, seenAt now: Date) -> String {
        // Half a year away, the year is not clear from the date.
        let isNear = abs(date.timeIntervalSince(now)) < 180 * 86_400
        return timeOfDay(date, seenAt: now) ?? formatted(parts(of: date), isNear ? "%b %e %H:%M" : "%Y-%m-%d")
    }

    /// `2025-11-26 14:03:05`.
    package static func dated(_ date: Date) -> String {
        formatted(parts(of: date), "%Y-%m-%d %H:%M:%S")
    }

    /// The name of the time zone at that moment: `CET`.
    package static func zone(at date: Date) -> String { formatted(parts(of: date), "%Z") }

    /// Nil for a time of another day.
    private static func timeOfDay(_ date: Date, seenAt now: Date) -> String? {
        let (then, today) = (parts(of: date), parts(of: now))
        let isToday = (then.tm_year, then.tm_yday) == (today.tm_year, today.tm_yday)
        return isToday ? formatted(then, "%H:%M:%S") : nil
    }

    private static func parts(of date: Date) -> tm {
        var seconds = time_t(date.timeIntervalSince1970.rounded(.down))
        var parts = tm()
        localtime_r(&seconds, &parts)
        return parts
    }

    private static func formatted(_ parts: tm, _ format: String) -> String {
        var parts = parts
        var text = [CChar](repeating: 0, count: 64)
        let count = strftime(&text, text.count, format, &parts)
        return String(decoding: text.prefix(count).map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
