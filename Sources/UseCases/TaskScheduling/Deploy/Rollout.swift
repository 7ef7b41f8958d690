// SPDX-License-Identifier: Apache-2.0

/// The crontab files whose changes must wait, because another live worker has the version that is in effect.
///
/// A file changes as a whole, so that no worker adds, revives or deletes a line alone. Files are independent, so that a
/// file which only one host has does not hold back the others.
struct Rollout {
    /// The difference between a worker's version of a file and the version in effect.
    struct Diff {
        fileprivate(set) var path: String
        fileprivate(set) var added: [String] = []
        fileprivate(set) var removed: [String] = []
        fileprivate(set) var changed: [String] = []

        var names: [String] { added + removed + changed }

        /// The difference in words, such as `adds backup; removes report`.
        var summary: String {
            [("adds", added), ("removes", removed), ("changes", changed)].filter { !$1.isEmpty }.map { verb, names in
                "\(verb) \(names.sorted().prefix(8).joined(separator: ", "))"
                    + (names.count > 8 ? " and \(names.count - 8) more" : "")
            }.joined(separator: "; ")
        }
    }

    /// The waiting files, each with a worker that has the version in effect.
    private(set) var waiting: [(diff: Diff, holder: String)] = []
    /// The names of the tasks that the waiting files add, remove or change.
    private(set) var waitingNames: Set<String> = []

    /// - Parameters:
    ///   - tasks: The tasks of this worker.
    ///   - active: The records that are not retired, by name.
    ///   - offers: The offers of the live workers, this one included.
    init(_ tasks: [ScheduledTask], active: [String: TaskRecord], offers: [(worker: String, offer: Offer)]) {
        let own: [String: ScheduledTask] = Dictionary(tasks.map { ($0.name, $0) }) { $1 }
        let peers: [(worker: String, offer: Offer)] = offers.filter { $0.offer.hasCrontabs == true }
        var diffs: [Substring: Diff] = [:]
        // An `@reboot` line belongs to its host, and a changed revision has its own rules.
        for task in tasks {
            guard let source = task.source, source.host == nil, let file = source.fileName else { continue }
            if let record = active[task.name] {
                guard record.source != nil, record.revision == task.revision, record.offer != task.offer else {
                    continue
                }
                diffs[file, default: Diff(path: source.file)].changed.append(task.name)
            } else {
                diffs[file, default: Diff(path: source.file)].added.append(task.name)
            }
        }
        for (name, record) in active.sorted(by: { $0.key < $1.key }) where own[name] == nil {
            guard let source = record.source, source.host == nil, let file = source.fileName,
                !peers.contains(where: { $0.offer.mayHaveInUnreadFile(source) })
            else { continue }
            diffs[file, default: Diff(path: source.file)].removed.append(name)
        }
        for (_, diff) in diffs.sorted(by: { $0.key < $1.key }) {
            // If no worker has any of the replaced lines, waiting would only keep their jobs from running.
            let replaced: [(name: String, version: Offer.Entry?)] = (diff.removed + diff.changed).map {
                ($0, active[$0]?.offer)
            }
            let holder: String? = peers.first { _, offer in
                guard replaced.isEmpty else { return replaced.contains { offer.tasks[$0.name] == $0.version } }
                return diff.added.contains {
                    offer.tasks[$0] == nil && own[$0]?.source.map(offer.mayHaveInUnreadFile) != true
                }
            }?.worker
            guard let holder else { continue }
            waiting.append((diff, holder))
            waitingNames.formUnion(diff.names)
        }
    }
}
