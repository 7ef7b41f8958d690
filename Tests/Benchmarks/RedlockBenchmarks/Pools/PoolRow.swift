// SPDX-License-Identifier: Apache-2.0

/// What is measured of a pool in every round, and what came of it.
struct PoolRow: RateRow {
    enum Workload: String, CaseIterable {
        /// One unit is claimed and given back, again and again.
        case claim
        /// Two processes want one unit: from the end of one use to the beginning of the next.
        case gap
        /// A thousand claims find their units among ten thousand.
        case matching
        /// A client talks to a device.
        case gate
    }

    enum Subject: String {
        /// The limit: no lock, no token, and no sign of life.
        case statements = "SELECT FOR UPDATE SKIP LOCKED, UPDATE"
        case pool = "a pool"
        case direct = "without a gate"
        case gate = "through a gate"
    }

    let workload: Workload
    let subject: Subject
    /// How many tasks do it at the same time.
    var tasks = 1
    var rounds: [RateMeasurement] = []
    let obstacle: String? = nil

    /// All that is measured: the rows of a group in turn, round by round, as they are compared.
    static let groups: [[PoolRow]] = [
        [.statements, .pool].map { PoolRow(workload: .claim, subject: $0) },
        [.statements, .pool].map { PoolRow(workload: .claim, subject: $0, tasks: 16) },
        [PoolRow(workload: .gap, subject: .pool, tasks: 2)],
        [PoolRow(workload: .matching, subject: .pool)],
        [.direct, .gate].map { PoolRow(workload: .gate, subject: $0) },
    ]

    var title: String { "\(subject.rawValue), \(tasks) \(tasks == 1 ? "task" : "tasks")" }
}
