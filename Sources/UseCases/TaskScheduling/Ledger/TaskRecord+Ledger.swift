// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

// What the ledgers have in common.

extension TaskRecord {
    /// The record as ledgers keep it.
    var ledgerText: String {
        get throws { try StoredJSON.text(of: self) }
    }

    /// Reads what a ledger has kept; keys that this version does not know are ignored.
    ///
    /// - Throws: ``ScheduleError`` with `newerSchema`.
    init(ledgerText text: String, task: String) throws(ScheduleError) {
        guard let record = try? StoredJSON.value(Self.self, of: text), record.version == Self.currentVersion else {
            throw ScheduleError(
                .newerSchema,
                "this version cannot read what the ledger has of the task \"\(task)\": update this program, or forget the task"
            )
        }
        self = record
    }

    /// Whether workers are to read it at once: an operator has changed it, or the worker of a run has left it to others.
    ///
    /// Claims and other ends of runs are none of that.
    func calls(forAttentionAfter former: TaskRecord?) -> Bool {
        guard let former else { return true }
        let formerTriggers = former.open.filter { $0.occurrence.origin == .trigger }.map(\.occurrence)
        let isLeftToOthers = news.contains { entry in
            guard case .run(let run) = entry, run.state == .cancelled else { return false }
            return open.contains { $0.occurrence == run.occurrence }
        }
        let isCancelled: Bool =
            open.count { $0.isCancelRequested == true } > former.open.count { $0.isCancelRequested == true }
        return isLeftToOthers || isCancelled || pause != former.pause
            || backfills.contains { backfill in !former.backfills.contains { $0.key == backfill.key } }
            || open.contains { $0.occurrence.origin == .trigger && !formerTriggers.contains($0.occurrence) }
    }

}

// MARK: - Other values as JSON

extension String {
    /// The value that a ledger has kept.
    ///
    /// - Parameter name: what it is, for the error.
    func ledgerValue<Value: Decodable>(_ type: Value.Type, named name: String) throws(ScheduleError) -> Value {
        do {
            return try StoredJSON.value(type, of: self)
        } catch {
            throw ScheduleError(.newerSchema, "this version cannot read \(name): update this program")
        }
    }
}

// MARK: - Entries of the account

extension AccountEntry {
    /// The time that it is about: of an omission, the last one.
    var time: UnixTime {
        switch self {
        case .run(let run): run.occurrence.time
        case .omission(let omission): omission.last.time
        }
    }

    /// Decides the order where times are the same: the attempts of one occurrence follow one another.
    private var place: (occurrence: String, attempt: Int) {
        switch self {
        case .run(let run): (run.occurrence.identifier, run.attempt)
        case .omission(let omission): (omission.last.identifier, 0)
        }
    }

    static func isNewer(_ entry: AccountEntry, than other: AccountEntry) -> Bool {
        entry.time == other.time ? entry.place > other.place : entry.time > other.time
    }
}

extension [AccountEntry] {
    /// The newest entries, these first.
    ///
    /// - Parameters:
    ///   - limit: how many at most.
    ///   - start: only entries about that time and later; nil for all.
    ///   - end: only entries about that time and earlier; nil for all.
    package func newest(_ limit: Int, since start: UnixTime?, through end: UnixTime? = nil) -> [AccountEntry] {
        let entries = filter { $0.time >= start ?? $0.time && $0.time <= end ?? $0.time }
        return Array(entries.sorted(by: AccountEntry.isNewer).prefix(limit))
    }
}

extension LedgerWorkers {
    /// For how long it is told to people what a worker said last.
    static let longestAge = Duration.seconds(86_400)
    /// For how long other workers are told: what is older plays no part in what they decide, and may be much.
    static let longestAgeForWorkers = Duration.seconds(3_600)
}
