// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

extension LedgerUpgrade {
    /// The lines that a version 2 record remembers as replaced by another command.
    private struct ReplacedLines: Decodable {
        struct Line: Decodable {
            let name: String
            let commandHash: Int?
            let cursor: UnixTime
            let pause: TaskRecord.Pause?
            let version: Int
        }

        let departures: [Line]
    }

    /// Converts version 2 records, which lack only optional fields.
    ///
    /// A line that was paused when it was replaced becomes a retired, paused task, so that it returns paused. If its
    /// successor has been resumed since, that pause was lifted.
    static func convert(version2 texts: [String: String], beside tasks: LedgerTasks) throws -> [String: TaskRecord] {
        var records: [String: TaskRecord] = [:]
        for (id, text) in texts {
            records[id] = try text.ledgerValue(TaskRecord.self, named: "the task \"\(id)\"")
            records[id]?.version = TaskRecord.currentVersion
        }
        var names: Set<String> = Set(records.values.map(\.name))
        for (id, text) in texts.sorted(by: <) {
            guard let record = records[id], record.ownPause != nil else { continue }
            for line in try text.ledgerValue(ReplacedLines.self, named: "the task \"\(id)\"").departures
            where line.pause != nil && names.insert(line.name).inserted {
                let timetable: Timetable = try Timetable(.manual, task: line.name)
                var retired: TaskRecord = TaskRecord(record.definition, revision: nil, at: line.cursor, by: timetable)
                retired.source = record.source
                retired.source?.commandHash = line.commandHash
                retired.ownPause = line.pause
                retired.retirement = TaskRecord.Retirement(time: line.cursor, version: line.version)
                let free: String = tasks.freeIdentifier(for: line.name) { records[$0] != nil }
                records[free] = retired
            }
        }
        return records
    }
}
