// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The schedule at the start of a crontab line.
package struct CrontabTiming: Sendable {
    package enum Kind: Hashable, Sendable {
        case cron
        case every(Duration)
        case reboot
        case manual
        /// A date that does not exist, which people use to disable a line.
        case never
    }

    package let kind: Kind
    package let expression: String

    /// Consumes the longest schedule that the dialect accepts, and leaves the rest of the line in `rest`.
    init(takingFrom rest: inout Substring, dialect: CronDialect) throws(CrontabVariable.ParseError) {
        let words: [Substring] = rest.split(maxSplits: 7, whereSeparator: \.isBlank)
        let count: Int
        switch words.first {
        case nil: throw .init(place: rest, message: "the schedule is missing")
        case "@reboot":
            kind = .reboot
            count = 1
        case "@manual":
            kind = .manual
            count = 1
        case "@every":
            guard words.count > 1, let interval = Self.interval(words[1]) else {
                throw .init(place: rest, message: "@every needs a duration, such as 30s or 1h30m")
            }
            kind = .every(interval)
            count = 2
        default:
            do {
                (kind, count) = try Self.fields(among: words, dialect)
            } catch {
                let others: [CronDialect] = [.supercronic, .robfig, .quartz, .spring, .jenkins, .vixie].filter {
                    (try? Self.fields(among: words, $0)) != nil
                }
                let options: String = others.prefix(2).map { "--dialect \($0)" }.joined(separator: " or ")
                throw .init(
                    place: error.place,
                    message: error.message + (others.isEmpty ? "" : "; or read the file with \(options)")
                )
            }
        }
        expression = words.prefix(count).joined(separator: " ")
        rest = rest[words[count - 1].endIndex...].drop(while: \.isBlank)
    }

    private static func fields(among words: [Substring], _ dialect: CronDialect) throws(CrontabVariable.ParseError) -> (
        Kind, Int
    ) {
        let counts: [Int] = words[0].first == "@" ? [1] : dialect.rules.fields.map(\.count)
        var count: Int = min(counts[0], words.count)
        // The last word always belongs to the command, even if it resembles a time field.
        while count < words.count - 1, isTimeField(words[count]) {
            guard counts.contains(count + 1) else {
                throw .init(
                    place: words[count],
                    message: "this is another time field, and \(dialect) has \(dialect.rules.fieldCounts): remove one"
                )
            }
            count += 1
        }
        let text: Substring = words[0].base[words[0].startIndex..<words[count - 1].endIndex]
        do {
            _ = try CronExpression(String(text), dialect: dialect)
            return (.cron, count)
        } catch {
            if error.code == .impossibleDate { return (.never, count) }
            throw .init(place: text.dropFirst((error.column ?? 1) - 1), message: error.message)
        }
    }

    /// Returns whether a word looks like a weekday or year field rather than a program.
    private static func isTimeField(_ word: Substring) -> Bool {
        guard let first = word.first, !"/-#,".contains(first),
            word.allSatisfy({ $0.isLetter || $0.isNumber || "*?/-#,".contains($0) })
        else { return false }
        return word.lowercased().split { !$0.isLetter }.allSatisfy { part in
            part == "l" && word.count > 1
                || CronParser.names(in: .dayOfWeek).contains {
                    [$0[...], $0.prefix(3), $0.prefix(3) + "l"].contains(part)
                }
        }
    }

    /// Parses a Go duration, and rounds it down to whole seconds as robfig/cron does.
    private static func interval(_ text: Substring) -> Duration? {
        var rest: Substring = text
        var total: Duration = .zero
        while !rest.isEmpty {
            let unit: Substring = rest.drop { !$0.isLetter }.prefix(while: \.isLetter)
            guard !unit.isEmpty, let part = try? DurationArgument.parse(String(rest[..<unit.endIndex])) else {
                return nil
            }
            total += part
            rest = rest[unit.endIndex...]
        }
        return .seconds(max(1, total.components.seconds))
    }
}
