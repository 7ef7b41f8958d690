// SPDX-License-Identifier: Apache-2.0

/// How another program reads the text of an expression.
package struct DialectReading: Hashable, Sendable {
    package enum Outcome: Hashable, Sendable {
        /// What it means there.
        case means(String)
        /// Why it cannot be used there.
        case refused(String)
    }

    package let dialect: CronDialect
    package let outcome: Outcome
}

extension DialectReading {
    /// How the other programs read a text, unless they find the same times in it.
    ///
    /// - Parameter year: the first of the 28 years that are compared, after which weekdays fall on the same dates again.
    package static func readings(of text: String, except dialect: CronDialect, task: String, from year: Int = 2000)
        -> [DialectReading]
    {
        let own: CronTimes? = try? CronParser(text, dialect: dialect, name: task).times
        return CronDialect.allCases.filter { $0 != dialect }.compactMap { other -> DialectReading? in
            let outcome: Outcome
            do throws(ScheduleError) {
                let parser = try CronParser(text, dialect: other, name: task)
                if parser.dependsOnName, task.isEmpty {
                    outcome = .means("at times that the name of the task decides")
                } else if own?.matchesSameTimes(as: parser.times, in: year...year + 27) == true {
                    return nil
                } else {
                    outcome = .means(parser.times.inWords)
                }
            } catch {
                outcome = .refused(wrongCount(of: text, in: other) ?? error.message)
            }
            return DialectReading(dialect: other, outcome: outcome)
        }
    }

    /// That the program wants another number of fields; for the whole message, the text would have to be meant for it.
    private static func wrongCount(of text: String, in dialect: CronDialect) -> String? {
        let count = text.split(whereSeparator: \.isWhitespace).count
        let rules = dialect.rules
        guard !text.contains("@"), !rules.fields.contains(where: { $0.count == count }) else { return nil }
        return "it has \(count) fields, not \(rules.fieldCounts)"
    }
}

extension CronTimes {
    /// Whether both match at the same times in these years.
    fileprivate func matchesSameTimes(as other: CronTimes, in years: ClosedRange<Int>) -> Bool {
        guard (seconds, minutes, hours) == (other.seconds, other.minutes, other.hours) else { return false }
        return years.allSatisfy { year in
            (1...12).allSatisfy { matchingDays(ofMonth: $0, year: year) == other.matchingDays(ofMonth: $0, year: year) }
        }
    }
}
