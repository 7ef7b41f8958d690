// SPDX-License-Identifier: Apache-2.0

import Redlock

/// What became of a crontab line between its last use of a name and the rollback to that name.
struct RestoredLine {
    /// The task that continues the line; the restored name itself if it was never renamed.
    let latestName: String
    /// The other job that took the place of the latest task.
    let replacementName: String?
    /// The latest task, if it has another name and its line was removed or replaced.
    let removedHeir: String?
    /// The names that edits have linked with the line.
    private let linkedNames: Set<String>
    private let latest: TaskRecord

    /// Returns nil for a name that is new to the ledger.
    ///
    /// - Parameter loaded: the worker's tasks; if they include the later version too, the two are different lines.
    init?(_ name: String, _ records: [String: TaskRecord], _ renames: TaskRenames, loaded: Set<String>) {
        let current: String = renames.currentName(of: name)
        latestName = loaded.contains(current) ? name : current
        guard let record = records[latestName] else { return nil }
        latest = record
        replacementName = record.retirement?.successor?.name
        removedHeir = latestName != name && record.isRetired && record.currentName == nil ? latestName : nil
        linkedNames = Set([name, latestName, replacementName].compactMap { $0 } + record.formerNames)
    }

    /// Whether another task was first loaded before this line left the files.
    func overlaps(_ other: TaskRecord?) -> Bool {
        guard latest.currentName == nil, let created = other?.source?.created else { return false }
        return latest.retirement.map { created < $0.time } ?? !latest.isRetired
    }

    /// Whether the line was in the files beside another task, of which it is therefore no edit.
    func hasCoexisted(with name: String, _ other: TaskRecord?) -> Bool {
        overlaps(other) && linkedNames.isDisjoint(with: [name] + (other?.formerNames ?? []))
    }
}
