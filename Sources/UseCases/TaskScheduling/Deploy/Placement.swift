// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The assignment of tasks to workers.
///
/// A crontab from cron assumes one host, so all of its lines start on one worker, its *home*, until that worker leaves.
struct Placement: Sendable {
    let worker: String
    /// The live workers that can start tasks, sorted by name.
    let available: [(worker: String, offer: Offer)]
    /// The workers that have announced their departure.
    let draining: Set<String>
    /// Whether this worker has been in contact for long enough to tell another's absence from an outage of both.
    let isSteady: Bool

    /// Takes the crontabs that have no home, and forgets the homes of those that no longer exist.
    ///
    /// - Returns: Whether a claim has been put off, and must be tried again.
    func claimHomes(of records: some Collection<TaskRecord>, in state: inout SchedulerState) -> Bool {
        var homes: [String: String] = [:]
        var isPending: Bool = false
        let own: Offer? = offer(of: worker)
        for record in records where !record.isRetired {
            guard let key = record.homeKey else { continue }
            let holder: String? = homes[key] ?? state.homes?[key]
            homes[key] = holder
            guard own?.canStart(record) == true, holder.flatMap(offer)?.hasTag(of: record) != true else { continue }
            if isSteady || holder.map(draining.contains) ?? true { homes[key] = worker } else { isPending = true }
        }
        state.homes = homes.isEmpty ? nil : homes
        return isPending
    }

    /// Returns whether this worker may start a task that it has.
    func isAssigned(_ record: TaskRecord, by state: SchedulerState) -> Bool {
        guard let key = record.homeKey else { return true }
        guard let holder = state.homes?[key], let home = offer(of: holder) else { return false }
        // During a rollout, one deputy runs all lines whose version in effect the home lacks.
        return worker == (home.canStart(record) ? holder : available.first { $0.offer.canStart(record) }?.worker)
    }

    /// Returns whether a live worker has the tag of a task.
    func hasFitWorker(for record: TaskRecord) -> Bool { available.contains { $0.offer.hasTag(of: record) } }

    private func offer(of worker: String) -> Offer? { available.first { $0.worker == worker }?.offer }
}

extension TaskRecord {
    /// The key that the lines with one home share: the name of the file, and the tag if they have one.
    var homeKey: String? {
        guard let source, source.host == nil, definition.placement != TaskDefinition.anyWorker else { return nil }
        return String(source.fileName ?? "") + (definition.tag.map { "/\($0)" } ?? "")
    }
}

extension Offer {
    fileprivate func hasTag(of record: TaskRecord) -> Bool { record.definition.tag.map((tags ?? []).contains) ?? true }

    /// Returns whether the worker has the tag of a task, and a version that its record accepts.
    func canStart(_ record: TaskRecord) -> Bool {
        hasTag(of: record) && tasks[record.name].map { record.accepts(revision: $0.revision, line: $0.line) } == true
    }
}
