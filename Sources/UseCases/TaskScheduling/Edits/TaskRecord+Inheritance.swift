// SPDX-License-Identifier: Apache-2.0

import Redlock

/// What the successor of a renamed task inherits.
extension TaskRecord {
    private static let formerNameLimit: Int = 10

    /// The record of the successor, which keeps this definition until its workers register theirs.
    ///
    /// - Parameter fulfilled: the requests of either task that the other has already run; see `requests(absentFrom:)`.
    func renamed(from name: String, replacing existing: TaskRecord?, dropping fulfilled: Set<String>) -> TaskRecord? {
        guard let retirement, let successor = retirement.successor, let runs = retirement.pendingRuns else {
            return existing
        }
        var new: TaskRecord
        if successor.isMerge == true, let existing, existing.currentName == nil {
            guard existing.renameTimes?[name] != retirement.time else { return existing }
            new = existing
            new.open += runs.filter { existing.unfinishedRun($0.occurrence.identifier) == nil }
            new.inherit(from: self)
        } else {
            // Otherwise this step is done, and may have been followed by another retirement.
            guard existing?.isRetired ?? true, existing?.retirement.map({ $0.time < retirement.time }) ?? true else {
                return existing
            }
            new = moved(over: existing, with: runs, at: retirement.time)
            guard successor.isSameJob else {
                new.source?.created = existing?.source?.created ?? retirement.time
                (new.pause, new.renameTimes) = (existing?.operatorPause, existing?.renameTimes)
                (new.last, new.previousSuccess) = (existing?.last, existing?.previousSuccess)
                (new.backfills, new.failuresInARow) = (existing?.backfills ?? [], existing?.failuresInARow ?? 0)
                return new
            }
            if let existing, !isTwin(of: existing) { new.inherit(from: existing) }
        }
        new.open.removeAll { $0.state == .waiting && fulfilled.contains($0.occurrence.identifier) }
        new.backfills.removeAll { fulfilled.contains(Self.backfillIdentifier($0.key)) }
        let kept: [String] = new.formerNames.filter { $0 != name && $0 != successor.name }
            .suffix(Self.formerNameLimit - 1)
        new.renameTimes = (new.renameTimes ?? [:]).filter { kept.contains($0.key) }
        new.renameTimes?[name] = retirement.time
        return new
    }

    /// The identifiers of the waiting triggers and unstarted backfills, unless the other task has them open too.
    func requests(absentFrom other: TaskRecord) -> [String] {
        let triggers: [String] = (open + (retirement?.pendingRuns ?? []))
            .filter { $0.occurrence.origin == .trigger && $0.state == .waiting }
            .map(\.occurrence.identifier)
        let keys: Set<String> = Set(backfills.filter { $0.count == 0 }.map(\.key)).subtracting(
            other.backfills.map(\.key)
        )
        return triggers.filter { other.unfinishedRun($0) == nil } + keys.sorted().map { Self.backfillIdentifier($0) }
    }

    /// Whether the record under the successor's name belongs to another line with this command, which had that name while it was alone.
    func isTwin(of other: TaskRecord) -> Bool {
        guard let hash = source?.commandHash, hash == other.source?.commandHash else { return false }
        return definition.schedule != other.definition.schedule || source?.context != other.source?.context
    }

    /// This record under another name, with what belongs to that name.
    private func moved(over existing: TaskRecord?, with runs: [RunRecord], at time: UnixTime) -> TaskRecord {
        var new: TaskRecord = self
        (new.retirement, new.revision, new.pause) = (nil, nil, operatorPause)
        new.source?.loaded = UnixTime(milliseconds: 0)
        // Each name has its own lock.
        (new.tokens, new.incidents) = (existing?.tokens ?? [:], existing?.incidents)
        var previous: TaskRecord? = existing
        for run in existing?.open ?? [] where existing?.isHeldBack(run) == true {
            previous?.giveUp(run, because: .superseded, at: time)
        }
        // What an operator has queued under the successor's name still runs.
        let moved: Set<String> = Set(runs.map(\.occurrence.identifier))
        new.open =
            (previous?.open ?? []).filter { $0.state == .running || !moved.contains($0.occurrence.identifier) } + runs
        new.addBackfills(existing?.backfills ?? [])
        new.news = previous?.news ?? []
        return new
    }

    /// Adds the state of a removed version of the line.
    private mutating func inherit(from other: TaskRecord) {
        if operatorPause == nil, let inherited = other.operatorPause {
            pause(note: inherited.note, at: inherited.since)
        }
        addBackfills(other.backfills)
        renameTimes = (renameTimes ?? [:]).merging(other.renameTimes ?? [:], uniquingKeysWith: max)
        previousSuccess = [previousSuccess, other.previousSuccess].compactMap { $0 }.max()
        if last == nil { (last, failuresInARow) = (other.last, other.failuresInARow) }
    }

    private mutating func addBackfills(_ earlier: [Backfill]) {
        backfills = earlier.filter { backfill in !backfills.contains { $0.key == backfill.key } } + backfills
    }
}
