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
    /// How all programs but one read a text.
    package static func readings(of text: String, except dialect: CronDialect, task: String) -> [DialectReading] {
        readings(of: text, except: dialect, task: task) { _ in false }
    }

    /// How those programs read the text of an expression that find other times for it within 28 years, after which the
    /// weekdays are on the same dates again.
    static func others(than expression: CronExpression, task: String, from year: Int) -> [DialectReading] {
        readings(of: expression.text, except: expression.dialect, task: task) {
            $0.matchesSameTimes(as: expression.times, in: year...year + 27)
        }
    }

    private static func readings(
        of text: String,
        except dialect: CronDialect,
        task: String,
        isLeftOut: (CronTimes) -> Bool
    ) -> [DialectReading] {
        CronDialect.allCases.filter { $0 != dialect }.compactMap { other -> DialectReading? in
            let outcome: Outcome
            do throws(ScheduleError) {
                let parser = try CronParser(text, dialect: other, name: task)
                if parser.dependsOnName, task.isEmpty {
                    outcome = .means("at times that the name of the task decides")
                } else if isLeftOut(parser.times) {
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
