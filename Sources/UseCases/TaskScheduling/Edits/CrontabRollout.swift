// SPDX-License-Identifier: Apache-2.0

import Redlock

/// What a worker does about the differences between its tasks and those of the ledger.
///
/// An edit can change the derived name of a line. The new task then waits until no worker has the old one and its last run has
/// ended, and takes over its record.
struct CrontabRollout {
    enum Obstacle {
        case worker(String, has: String)
        case run(of: String)
        case heartbeat(of: String)
    }

    struct Rename {
        let old: String
        let new: String
        /// Nil if the new task takes over nothing.
        var successor: TaskRecord.Successor?
        /// Whether a restored line replaces another one, which may have run its occurrences until now.
        var skipsUntilNow: Bool = false
    }

    /// The tasks of this worker that the ledger lacks or has retired.
    let arriving: Set<String>
    private(set) var obstacles: [String: Obstacle] = [:]
    private(set) var renames: [Rename] = []
    /// The tasks whose lines are gone from all workers.
    private(set) var removed: [String] = []
    /// Tasks that may be duplicates already, because workers with different files started simultaneously.
    private(set) var conflicts: [String: Obstacle] = [:]
    /// The old tasks that an edited line continues, now or after a wait.
    private(set) var continued: Set<String> = []

    private typealias Line = LineMatching.Line

    init(_ heartbeat: Heartbeat, others: [WorkerReport]) {
        let tasks: [ScheduledTask] = heartbeat.tasks
        let records: [String: TaskRecord] = heartbeat.records
        let scope: CrontabScope? = heartbeat.scope
        func holder(of name: String) -> WorkerReport? { others.first { $0.definitions[name] != nil } }

        let new: [ScheduledTask] = tasks.filter { records[$0.name]?.isRetired ?? ($0.definition.schedule != .never) }
        arriving = Set(new.map(\.name))
        let own: Set<String> = Set(tasks.map(\.name))
        let foreign: [String: TaskRecord] = records.filter { !own.contains($0.key) }
        var gone: Set<String> = Set(
            foreign.filter { !$1.isRetired && holder(of: $0) == nil && scope?.hasRemoved($0, $1.source) == true }.keys
        )
        let history = TaskRenames(new.isEmpty ? [:] : records)
        let restored: [String: RestoredLine] = arriving.reduce(into: [:]) {
            $0[$1] = RestoredLine($1, records, history, loaded: own)
        }
        let isPossible: (LineMatching.Pair) -> Bool = { [gone] pair in
            let (new, old): LineMatching.Pair = pair
            if new.command != old.command, restored[new.name]?.hasCoexisted(with: old.name, records[old.name]) == true {
                return false
            }
            // Two explicit names are independent tasks while both are in use.
            return (new.program ?? old.program) != nil || gone.contains(old.name)
                || foreign[old.name]?.isRetired == true
        }
        let candidates: [Line] = lines(
            foreign.filter { name, record in
                !record.isRetired && record.definition.schedule != .never
                    && (gone.contains(name) || holder(of: name) != nil
                        || record.source.flatMap { scope?.reads($0) } == true
                        || Crontab.isDerived(name) && scope?.mayHide(record.source) != true)
            }
        )
        let pairs: [LineMatching.Pair] = Self.pairs(lines(new), candidates, restored, where: isPossible)
        for (new, old) in pairs {
            gone.remove(old.name)
            let isRollback: Bool = restored[new.name]?.latestName == old.name
            let isSameJob: Bool = isRollback || (new.program ?? old.program) != nil && new.isSameJob(as: old)
            if isSameJob { continued.insert(old.name) }
            if let other = holder(of: old.name) {
                // A worker that has both shows that they are different lines.
                if other.definitions[new.name] == nil { obstacles[new.name] = .worker(other.worker, has: old.name) }
            } else if records[old.name]?.isRunning == true {
                obstacles[new.name] = .run(of: old.name)
            } else {
                let successor: TaskRecord.Successor? =
                    isSameJob || new.schedule == old.schedule ? .init(name: new.name, isSameJob: isSameJob) : nil
                renames.append(Rename(old: old.name, new: new.name, successor: successor))
            }
        }

        let paired: Set<String> = Set(pairs.flatMap { [$0.new.name, $0.old.name] })
        // An edit can also take two steps, of which the first removes the line.
        let running: [Line] =
            lines(foreign.filter { $1.isRetired && $1.isRunning })
            + candidates.filter {
                records[$0.name]?.isRunning == true && (paired.contains($0.name) || holder(of: $0.name) == nil)
            }
        hold(lines(new.filter { !paired.contains($0.name) }), behind: running, pairs, where: isPossible)
        // A line that merges several inherits from one, but waits for all.
        for (new, old) in LineMatching.merges(lines(new), running.filter { !paired.contains($0.name) }) {
            obstacles[new.name] = .run(of: old.name)
        }
        for task in new where obstacles[task.name] == nil {
            guard let other = heartbeat.pending.workerWithUnknownLoad(of: task, among: others) else { continue }
            obstacles[task.name] = .heartbeat(of: other.worker)
        }
        renames = renames.filter { obstacles[$0.new] == nil }
        for other in others where !candidates.isEmpty { compare(tasks, with: other, candidates, paired: paired) }
        for other in others where !new.isEmpty {
            hold(lines(new.filter { !paired.contains($0.name) }), behindSchedulesOf: other, tasks, records)
        }
        // Of two lines with one command, the remaining line takes the plain name, which the other may have had.
        let survivors: Set<String> = Set(
            pairs.filter { $0.command == $1.command && restored[$0.name]?.overlaps(records[$1.name]) == true }
                .map(\.new.name)
        )
        for name in arriving.subtracting(survivors).sorted() where obstacles[name] == nil {
            guard let heir = restored[name]?.removedHeir, holder(of: heir) == nil else { continue }
            restore(name, from: heir, isRunning: records[heir]?.isRunning == true)
        }
        // The other merged lines are replaced, not removed, so that their due occurrences are reported as missed.
        let merged: [LineMatching.Pair] = LineMatching.merges(lines(new), candidates.filter { gone.contains($0.name) })
        renames = merged.filter { gone.remove($0.old.name) != nil }.map { Rename(old: $1.name, new: $0.name) } + renames
        removed = gone.sorted()
    }

    /// Keeps lines that inherit nothing from overlapping the runs of lines that they may replace.
    private mutating func hold(
        _ unpaired: [Line],
        behind running: [Line],
        _ pairs: [LineMatching.Pair],
        where isPossible: (LineMatching.Pair) -> Bool
    ) {
        let successors: [String: Line] = Dictionary(uniqueKeysWithValues: pairs.map { ($0.old.name, $0.new) })
        let replacements: [LineMatching.Pair] = LineMatching.pairs(unpaired, running) { new, old in
            // The old line has a successor, so it can be replaced only in a time slot that the successor has left.
            if let successor = successors[old.name], successor.schedule == old.schedule || new.schedule != old.schedule
            {
                return false
            }
            return isPossible((new, old)) || (new.program ?? old.program) != nil && new.isCertainlyNested(with: old)
        }
        for (new, old) in replacements { obstacles[new.name] = .run(of: old.name) }
        // The other parts of a line that was split wait for its run too.
        for old in running where successors[old.name] != nil {
            for part in unpaired where part.source?.file == old.source?.file && part.isCertainlyNested(with: old) {
                obstacles[part.name] = .run(of: old.name)
            }
        }
    }

    /// Keeps new lines out of the time slots that a variant of their command still has, until the other worker has its new schedule.
    private mutating func hold(
        _ unpaired: [Line],
        behindSchedulesOf other: WorkerReport,
        _ tasks: [ScheduledTask],
        _ records: [String: TaskRecord]
    ) {
        let rescheduled: [Line] = lines(
            tasks.filter { task in
                guard task.source != nil, let record = records[task.name], !record.isRetired else { return false }
                return record.definition.schedule != task.definition.schedule
                    && other.definitions[task.name]?.matches(task.announcement) == false
            }
        )
        for line in unpaired where obstacles[line.name] == nil && other.definitions[line.name] == nil {
            guard let old = LineMatching.first(of: rescheduled, where: line.isVariant) else { continue }
            obstacles[line.name] = .worker(other.worker, has: old.name)
        }
    }

    /// Passes the state of a removed task to the former name under which its line has returned.
    private mutating func restore(_ name: String, from heir: String, isRunning: Bool) {
        guard !renames.contains(where: { $0.old == heir }) else { return }
        var rename = Rename(old: heir, new: name, successor: .init(name: name, isSameJob: true))
        if let replaced = renames.firstIndex(where: { $0.new == name }) {
            rename.skipsUntilNow = true
            if renames[replaced].successor?.isSameJob == true {
                // The line continues two tasks. They are merged first, so that it never starts with half of its state.
                rename.successor = .init(name: renames.remove(at: replaced).old, isSameJob: true, isMerge: true)
            } else {
                renames[replaced].successor = nil
            }
        }
        if isRunning { obstacles[name] = .run(of: heir) } else { renames.append(rename) }
    }

    /// Matches the versions of each job first, so that another job cannot take a line by taking its schedule.
    private static func pairs(
        _ new: [Line],
        _ old: [Line],
        _ restored: [String: RestoredLine],
        where isPossible: (LineMatching.Pair) -> Bool
    ) -> [LineMatching.Pair] {
        var open: [String: Line] = Dictionary(uniqueKeysWithValues: old.map { ($0.name, $0) })
        var pairs: [String: LineMatching.Pair] = [:]
        for isSameJob in [true, false] {
            let similar: [LineMatching.Pair] = LineMatching.pairs(
                new.filter { pairs[$0.name] == nil },
                Array(open.values),
                where: { isPossible($0) && (!isSameJob || $0.new.isSameJob(as: $0.old)) }
            )
            for pair in similar { (pairs[pair.new.name], open[pair.old.name]) = (pair, nil) }
            for line in new where pairs[line.name] == nil {
                guard let name = isSameJob ? restored[line.name]?.latestName : restored[line.name]?.replacementName,
                    let later = open[name], isPossible((line, later))
                else { continue }
                (pairs[line.name], open[name]) = ((line, later), nil)
            }
        }
        return pairs.values.sorted { $0.new.name < $1.new.name }
    }

    /// Handles the unpaired tasks that another worker lacks.
    private mutating func compare(
        _ tasks: [ScheduledTask],
        with other: WorkerReport,
        _ candidates: [Line],
        paired: Set<String>
    ) {
        let theirs: [Line] = candidates.filter { other.definitions[$0.name] != nil }
        // The pairs are a guess, so the other new tasks wait for the end of the rollout too.
        if let old = theirs.filter({ $0.program != nil }).map(\.name).min() {
            for name in arriving where !paired.contains(name) && other.definitions[name] == nil {
                obstacles[name] = .worker(other.worker, has: old)
            }
        }
        let mine: [ScheduledTask] = tasks.filter {
            Crontab.isDerived($0.name) && other.definitions[$0.name] == nil && !arriving.contains($0.name)
        }
        for (new, old) in LineMatching.pairs(lines(mine), theirs.filter { !paired.contains($0.name) }) {
            conflicts[new.name] = .worker(other.worker, has: old.name)
        }
    }

    private func lines(_ records: [String: TaskRecord]) -> [Line] { records.map { Line($0, $1.definition, $1.source) } }

    private func lines(_ tasks: [ScheduledTask]) -> [Line] { tasks.map { Line($0.name, $0.definition, $0.source) } }
}

extension CrontabRollout.Obstacle: CustomStringConvertible {
    /// Nil while the wait is ordinary, or is reported as a hung run.
    func problem(of task: ScheduledTask, since: UnixTime, _ heartbeat: Heartbeat) -> WorkerProblem? {
        let (now, limit): (UnixTime, Duration) = (heartbeat.workers.now, .seconds(900))
        if case .run(let name) = self, let old = heartbeat.records[name] {
            let due: [UnixTime] = task.timetable.first(4, after: task.timetable.place(at: since)).map(\.time).filter {
                $0 <= now
            }
            guard let first = due.first, now - first > limit || due.count == 4 && now - since > .seconds(30),
                old.incidents?.contains(where: { $0.kind == .hung && old.isOpen($0, at: now) }) != true
            else { return nil }
        } else if now - since <= limit {
            return nil
        }
        return WorkerProblem(kind: .blocked, subject: task.name, reason: "it waits, because \(self)")
    }

    var description: String {
        switch self {
        case .worker(let worker, let name):
            "\(worker) runs \(name), of which it may be an edit; give all workers the same files, or different scheduler names"
        case .run(let name): "\(name), of which it may be an edit, is still running"
        case .heartbeat(let worker): "the next heartbeat of \(worker) may show an earlier load"
        }
    }
}
