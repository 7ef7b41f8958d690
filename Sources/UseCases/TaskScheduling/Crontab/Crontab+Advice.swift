// SPDX-License-Identifier: Apache-2.0

extension Crontab {
    /// Returns recommendations for the lines of one file that work, but would be safer with an option.
    package static func advice(on entries: [Entry]) -> [String] {
        let unnamed: [Entry] = entries.filter { hasDerivedName(of: $0.name) }
        let schedules: [Schedule: Int] = unnamed.reduce(into: [:]) { $0[$1.schedule, default: 0] += 1 }
        let needNames: [Entry] = unnamed.filter { entry in
            schedules[entry.schedule, default: 0] > 1 || entry.options.delivery != .atMostOnce
                || entry.command.line.firstRange(of: "REDLOCK_PREVIOUS_SUCCESS") != nil
        }
        let needLocks: [Entry] = entries.filter { entry in
            entry.options.lock == nil && entry.timing.kind != .reboot
                && entry.command.line.split { !$0.isLetter && !"._-".contains($0) }.contains("flock")
        }
        return [
            (needNames, "an edit of the command can start a new history; add name=, as --add-names does"),
            (needLocks, "flock does not exclude a job that still runs on the file's previous host; add lock=NAME"),
        ].filter { !$0.0.isEmpty }.map { entries, text in
            let numbers: String = entries.prefix(8).map { "\($0.line)" }.joined(separator: ", ")
            return "\(entries.count == 1 ? "line" : "lines") \(numbers)\(entries.count > 8 ? ", …" : ""): \(text)"
        }
    }
}
