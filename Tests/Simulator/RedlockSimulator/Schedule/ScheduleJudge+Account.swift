// SPDX-License-Identifier: Apache-2.0

import Redlock
import TaskScheduling

/// What must be true in the end.
extension ScheduleJudge {
    /// Times of a schedule that follow each other: a time that ran or is to run, or all that an omission stands for.
    private struct Entry {
        let first: Int64
        let last: Int64
        let count: Int
        let text: String

        func isCounted(by interval: Int64) -> Bool {
            first.isMultiple(of: interval) && last - first == interval * Int64(count - 1)
        }
    }

    /// How many times of schedules the ledger has decided on.
    var occurrenceCount: Int { books.values.reduce(0) { $0 + entries(of: $1).reduce(0) { $0 + $1.count } } }

    /// The tasks of which nothing has run that was due after a time, or which still have something to run from before.
    ///
    /// - Parameter calm: in milliseconds since 1970, by the ledger's clock.
    func unsettled(since calm: Int64) -> [String] {
        plan.tasks.filter { task in
            guard let book = books[task.name] else { return true }
            func isNew(_ run: RunRecord) -> Bool {
                run.occurrence.origin == .schedule && UnixTime(run.occurrence.scheduledFor).milliseconds > calm
            }
            return !book.ended.contains(where: isNew) || book.record.open.contains { !isNew($0) }
        }.map(\.name)
    }

    /// Looks whether each time of the schedules is in the account once, and each occurrence was run as often as it must.
    func judgeAccounts() {
        for task in plan.tasks {
            guard let book = books[task.name] else { continue }
            judgeEnds(in: book)
            judgeTimes(in: book)
        }
    }

    // MARK: Each time once

    private func judgeTimes(in book: Book) {
        let entries = entries(of: book)
        let intervals = Set(book.task.intervals)
        for (former, next) in zip(entries, entries.dropFirst()) {
            guard next.first > former.last else {
                return judge.violated(.wrongAccount, "\(book.task.name) \(next.text) is there twice: \(former.text)")
            }
            guard book.task.kind != .after, !Self.follows(next.first, former.last, intervals) else { continue }
            // A schedule may be replaced and restored before the other one is due.
            if book.history.next(after: former.last) == next.first { continue }
            return judge.violated(.wrongAccount, "\(book.task.name) \(next.text) does not follow \(former.text)")
        }
        for entry in entries where book.task.kind != .after && !intervals.contains(where: entry.isCounted) {
            return judge.violated(.wrongAccount, "\(book.task.name) \(entry.text) stands for \(entry.count) times")
        }
    }

    private func entries(of book: Book) -> [Entry] {
        var runs: [Int64: String] = [:]
        for run in book.ended + book.record.open where run.occurrence.origin == .schedule {
            runs[book.nominals[run.occurrence.identifier] ?? 0] = run.occurrence.identifier
        }
        let omissions = book.omissions.map { omission in
            let text = "\(omission.count) times up to \(omission.last) (\(omission.reason))"
            return Entry(first: omission.first, last: omission.last, count: omission.count, text: text)
        }
        return (runs.map { Entry(first: $0, last: $0, count: 1, text: $1) } + omissions).sorted {
            ($0.first, $0.text) < ($1.first, $1.text)
        }
    }

    /// Whether no time lies between two, in the same schedule or from one to another.
    private static func follows(_ next: Int64, _ former: Int64, _ intervals: Set<Int64>) -> Bool {
        intervals.contains { old in
            guard former.isMultiple(of: old) else { return false }
            if next == former + old { return true }
            // Up to some moment the old schedule counts, and from then on the new one.
            return intervals.contains { $0 != old && next.isMultiple(of: $0) && next - $0 < former + old }
        }
    }

    // MARK: Each as often as it must

    private func judgeEnds(in book: Book) {
        let open = Set(book.record.open.map(\.occurrence))
        let ended = Dictionary(grouping: book.ended, by: \.occurrence).sorted { $0.key.identifier < $1.key.identifier }
        for (occurrence, attempts) in ended where !open.contains(occurrence) {
            let last = attempts.max { $0.attempt < $1.attempt }
            guard let last, let most = book.task.attempts, last.state != .succeeded else { continue }
            let failures = attempts.count { $0.state == .failed || $0.state == .lost }
            // What makes room for a newer occurrence is given up.
            guard failures < most, last.started != nil, book.task.whileRunning != .cancelOther() else { continue }
            let text = "\(book.task.name) \(occurrence) \(last.state) after \(failures) of \(most) attempts"
            return judge.violated(.givenUp, text)
        }
    }
}
