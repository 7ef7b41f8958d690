// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The tasks that no worker can start, because none has their tag or their predecessor does not exist.
struct UnplacedTasks {
    /// The time that a restart may take before a task without a worker is an incident.
    private static let incidentDelay: Duration = .seconds(60)

    private var causes: [String: (reason: String, since: UnixTime)] = [:]

    var isEmpty: Bool { causes.isEmpty }

    /// - Parameter records: The records that are not retired, by name.
    mutating func update(_ records: [String: TaskRecord], _ placement: Placement, at now: UnixTime) {
        causes = records.compactMapValues { record in
            let since: UnixTime = causes[record.name]?.since ?? now
            guard record.ownPause == nil else { return nil }
            if let tag = record.definition.tag, !placement.hasFitWorker(for: record) {
                return ("no running worker has its tag \(tag); start one with that tag", since)
            }
            guard let predecessor = record.definition.predecessor, records[predecessor] == nil else { return nil }
            return ("it runs after \(predecessor), and there is no such task", since)
        }
    }

    func problems(at now: UnixTime) -> [WorkerProblem] {
        causes.filter { now - $1.since >= Self.incidentDelay }.sorted { $0.key < $1.key }.prefix(20).map {
            WorkerProblem(kind: .blocked, subject: $0, reason: $1.reason, cause: $1.reason)
        }
    }
}
