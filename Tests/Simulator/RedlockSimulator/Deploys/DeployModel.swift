// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import TaskScheduling

/// What users may expect of their jobs, judged from their files and actions alone.
///
/// It knows which lines are the same job, which the scheduler does not.
final class DeployModel: @unchecked Sendable {
    enum Invariant: String, CaseIterable {
        case once = "no occurrence starts twice"
        case accounted = "every occurrence ran or is recorded, and an unplanned miss is an incident"
        case paused = "only an operator lifts a pause"
        case resumed = "a job is paused only for a pause that still stands"
        case oneVersion = "one version runs, and a difference is reported"
        case deleted = "a deleted line stops"
        case ownWork = "a trigger or a backfill runs only the command that it was meant for"
    }

    /// A line of the crontab.
    struct Job: Equatable {
        static let twinSchedule = "0 0 1 7 *"

        let name: String
        var argument = 0
        var variable = 0
        var minutes: Int64 = 2
        var isRespelled = false
        var isNamed = false
        var isEnabled = true
        var retries = false
        /// A second line with the same command changes the derived name.
        var hasTwin = false

        var command: String { command(with: argument) }
        var version: String { "\(command)\(variable)" }
        var schedule: String { "\(isRespelled ? "0-59" : "*")/\(minutes)" }

        var summary: String {
            "\(isEnabled ? "" : "#")\(name) \(argument) V\(variable) \(schedule)"
                + (isNamed ? " named" : "") + (hasTwin ? " twin" : "")
        }

        var text: String {
            let comment = isEnabled ? "" : "#"
            return "V=\(variable)\n" + (isNamed ? "#: name=\(name)\n" : "")
                + (retries ? "#: at-least-once=2,20s\n" : "") + "\(comment)\(schedule) * * * * \(command)\n"
                + (hasTwin ? "\(comment)\(Self.twinSchedule) \(command)\n" : "")
        }

        func command(with argument: Int) -> String { "\(name) \(name) --version \(argument)" }

        func seconds(in range: Range<Int64>) -> [Int64] {
            isEnabled ? range.filter { $0.isMultiple(of: minutes * 60) } : []
        }
    }

    private(set) var violations: [(invariant: Invariant, text: String)] = []
    /// The jobs that the operator has paused, and how many runs had started by then.
    private(set) var pauses: [String: Int] = [:]
    private var everPaused: Set<String> = []
    /// The jobs that an incident has reported as paused because they may be a paused job.
    private(set) var inheritedPauses: Set<String> = []
    /// The names of the tasks that left the ledger while they were paused.
    private var retiredPauses: Set<String> = []
    /// The job whose pause the operator is requesting; a deploy can see it before the operator has the answer.
    var requestedPause: String?
    private var judgedIncidents: Set<ScheduleIncident> = []
    /// The pairs of jobs that no rule can tell apart, because the second is alone in taking the schedule of the first.
    private var lookalikes: Set<[String]> = []
    private var twinLookalikes: Set<[String]> = []
    /// The jobs of which a lookalike has taken the task, or that have taken another's.
    private var mistaken: Set<String> = []
    /// The command in effect when the operator asked for a run, by the key of the request.
    private var requests: [String: String] = [:]
    /// The jobs whose lines must not run.
    var deleted: Set<String> = []
    /// Of each list of seconds, at least one must be accounted for.
    private var expected: [(job: String, seconds: [Int64])] = []
    private var recorded: [String: [(seconds: ClosedRange<Int64>, reason: Omission.Reason?)]] = [:]
    private var misses: [String: [ClosedRange<Int64>]] = [:]
    /// The version that each job last ran, while a healthy worker has had it ever since.
    private var versions: [String: String] = [:]
    private var takenBack: [Range<Int64>] = []
    private var offered: Set<String> = []
    private var known: Set<String> = []
    private var checkedStarts = 0
    private let fleet: CrontabFleet

    init(_ fleet: CrontabFleet) {
        self.fleet = fleet
    }

    func observe(_ record: TaskRecord, _ before: TaskRecord?) {
        for job in Set([record.name, before?.name].compactMap { $0.map(Self.job) }) { take(record, as: job) }
        if let former = before.map({ Self.job(of: $0.name) }), former != Self.job(of: record.name) {
            let jobs = [former, Self.job(of: record.name)]
            let isTwin = "\(record.definition.schedule)".hasPrefix(Job.twinSchedule)
            if (isTwin ? twinLookalikes : lookalikes).contains(jobs) || !mistaken.isDisjoint(with: jobs) {
                mistaken.formUnion(jobs)
            } else {
                violated(.once, "\(jobs[1]) has taken the task of \(former)")
            }
        }
        // The occurrences of a pause are written at its end, into the history that the former names share.
        let paused = record.news.filter {
            if case .omission(let omission) = $0 { omission.reason == .paused } else { false }
        }
        for name in record.formerNames { take(paused, as: Self.job(of: name)) }
    }

    static func job(of task: String) -> String { String(task.prefix { $0.isLetter }) }

    /// Records a violation; its text begins with the job.
    func violated(_ invariant: Invariant, _ text: String) {
        if !mistaken.contains(Self.job(of: text)) { violations.append((invariant, text)) }
    }

    /// Notes the lookalikes of a change between two files, in both directions.
    func beginDeploy(_ old: [Job], _ new: [Job]) {
        (lookalikes, twinLookalikes) = ([], [])
        for (from, to) in [(old, new), (new, old)] {
            let arrivals = Dictionary(grouping: Self.lines(of: to, unmatchedIn: from), by: \.schedule)
            for (schedule, leavers) in Dictionary(grouping: Self.lines(of: from, unmatchedIn: to), by: \.schedule) {
                for leaver in leavers {
                    for arrival in arrivals[schedule] ?? [] where !leaver.isNamed || !arrival.isNamed {
                        // A line whose command the ledger has had before returns to its former task instead.
                        let areRivalsNew =
                            leavers.count > 1
                            || arrivals[schedule, default: []].contains { $0 != arrival && !known.contains($0.command) }
                        if !areRivalsNew { lookalikes.insert([leaver.name, arrival.name]) }
                    }
                }
            }
        }
        for (from, to) in [(old, new), (new, old)] {
            // Twins are lines too, and all have the same schedule.
            let leavers = Self.twins(of: from, unmatchedIn: to)
            for arrival in Self.twins(of: to, unmatchedIn: from) {
                for leaver in leavers { twinLookalikes.insert([leaver.name, arrival.name]) }
            }
        }
        known.formUnion((old + new).filter(\.isEnabled).flatMap { job in (0...2).map { job.command(with: $0) } })
    }

    /// Returns the lines of a file whose name and command are not in another.
    static func lines(of file: [Job], unmatchedIn other: [Job]) -> [Job] {
        file.filter { job in
            job.isEnabled
                && !other.contains {
                    $0.isEnabled && $0.name == job.name && ($0.command == job.command || $0.isNamed && job.isNamed)
                }
        }
    }

    private static func twins(of file: [Job], unmatchedIn other: [Job]) -> [Job] {
        file.filter { job in
            job.isEnabled && job.hasTwin && !other.contains { $0.isEnabled && $0.hasTwin && $0.command == job.command }
        }
    }

    func request(_ key: String, of task: TaskStatus) { requests[key] = task.source.map { "\($0.commandHash ?? 0)" } }

    func checkPauses(of tasks: [TaskStatus]) {
        for task in tasks where task.pausedSince != nil && !task.isRetired {
            let job = Self.job(of: task.name)
            if pauses[job] == nil, !inheritedPauses.contains(job) { violated(.resumed, "\(job) is paused") }
        }
    }

    func expect(_ job: String, atAnyOf seconds: [Int64]) {
        if !seconds.isEmpty { expected.append((job, seconds)) }
    }

    /// Occurrences that the clocks have yet to reach again are not due.
    func clocksWereSetBack(over seconds: Range<Int64>) { takenBack.append(seconds) }

    func setPaused(_ isPaused: Bool, _ job: String) {
        pauses[job] = isPaused ? pauses[job] ?? fleet.starts.count : nil
        if isPaused { everPaused.insert(job) } else { inheritedPauses.remove(job) }
    }

    /// Takes the entries of the history, or those that an operator has seen and deleted.
    func take(_ entries: [AccountEntry], as job: String, isDeleted: Bool = false) {
        for entry in entries {
            if case .run(let run) = entry, run.occurrence.origin == .schedule, run.started != nil || isDeleted {
                recorded[job, default: []].append((run.occurrence.second...run.occurrence.second, nil))
            } else if case .omission(let omission) = entry {
                recorded[job, default: []].append(
                    (omission.first.second...omission.last.second, isDeleted ? nil : omission.reason)
                )
            }
        }
    }

    private func take(_ record: TaskRecord, as job: String) {
        take(record.news + record.open.map { .run($0) }, as: job)
        if record.isRetired, pauses[job] != nil || requestedPause == job || inheritedPauses.contains(job) {
            retiredPauses.insert(record.name)
        }
        for incident in record.incidents {
            if incident.kind == .blocked, judgedIncidents.insert(incident).inserted, namesAPause(incident) {
                inheritedPauses.insert(job)
                everPaused.insert(job)
            }
            guard let first = incident.occurrence?.second, let last = incident.end?.second else { continue }
            misses[job, default: []].append(first...max(first, last))
        }
    }

    private func namesAPause(_ incident: ScheduleIncident) -> Bool {
        let cause = incident.reason.prefix { $0 != "`" }
        let names = Array(pauses.keys) + inheritedPauses + retiredPauses + mistaken
        return (names + [requestedPause].compactMap(\.self)).contains { cause.contains($0) }
    }

    /// Judges the runs since the last call.
    ///
    /// - Parameter offered: the versions that healthy workers have from now on; nil if that has not changed.
    func checkStarts(offered: Set<String>?) {
        versions = versions.filter { offered?.contains($1) != false }
        for (index, start) in fleet.starts.enumerated().dropFirst(checkedStarts) {
            if deleted.contains(start.job) { violated(.deleted, "\(start.job) ran for \(start.occurrence)") }
            let key = start.occurrence.identifier.split(separator: "/").dropFirst().first.map(String.init)
            if let command = key.flatMap({ requests[$0] }), command != start.commandHash, start.attempt == 1 {
                violated(.ownWork, "\(start.version) ran for \(start.occurrence)")
            }
            if let count = pauses[start.job], index >= count, start.occurrence.origin != .trigger {
                violated(.paused, "\(start.job) ran for \(start.occurrence)")
            }
            if let former = versions[start.job], former != start.version {
                violated(.oneVersion, "\(start.version) ran for \(start.occurrence), beside \(former)")
            }
            versions[start.job] = self.offered.contains(start.version) ? start.version : nil
        }
        (checkedStarts, self.offered) = (fleet.starts.count, offered ?? self.offered)
        versions = versions.filter { self.offered.contains($1) }
    }

    func checkAccounts() {
        for text in fleet.violations { violated(.once, text) }
        for (job, seconds) in expected where !seconds.contains(where: { isAccounted(job, at: $0) }) {
            guard !takenBack.contains(where: { seconds.contains(where: $0.contains) }) else { continue }
            violated(.accounted, "\(job) at \(seconds.map { UnixTime(milliseconds: $0 * 1_000) })")
        }
    }

    private func isAccounted(_ job: String, at second: Int64) -> Bool {
        recorded[job, default: []].contains { seconds, reason in
            guard seconds.contains(second) else { return false }
            switch reason {
            case nil, .overlap, .workerLost: return true
            case .paused: return everPaused.contains(job)
            default: return misses[job, default: []].contains { $0.contains(second) }
            }
        }
    }
}

extension Occurrence {
    fileprivate var second: Int64 { UnixTime(scheduledFor).second }
}
