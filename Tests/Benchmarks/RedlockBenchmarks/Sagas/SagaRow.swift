// SPDX-License-Identifier: Apache-2.0

/// What is measured of sagas in every round, and what came of it.
struct SagaRow: RateRow {
    enum Workload: String, CaseIterable {
        /// One transaction of a participant: it changes a balance, and writes that into a journal.
        case barrier
        /// Three such transactions, from the start of a saga to its result.
        case sagas
        /// From the death of a coordinator to the first call of its successor, for each shard, with 1,000 open sagas.
        case takeover
        /// The same with 100,000 open sagas.
        case backlog
    }

    enum Subject: String {
        case bare = "bare transactions"
        case redlock
        case redlockWithAnswer = "redlock, with an answer to keep"
        case dtm = "dtm's statement"
        case bareByPgbench = "bare, by pgbench"
        case redlockByPgbench = "redlock's statement, by pgbench"
        case dtmByPgbench = "dtm's statement, by pgbench"
        case dbos = "DBOS"
    }

    let workload: Workload
    let subject: Subject
    /// How many tasks do it at the same time.
    let tasks: Int
    var rounds: [RateMeasurement] = []
    var obstacle: String?

    /// That of the shards in a takeover.
    static let lockTTL = Duration.seconds(3)

    /// All that is measured: the rows of a group in turn, round by round, as they are compared.
    static var groups: [[SagaRow]] {
        func groups(_ workload: Workload, tasks: [Int], _ subjects: [Subject]) -> [[SagaRow]] {
            tasks.map { tasks in subjects.map { SagaRow(workload: workload, subject: $0, tasks: tasks) } }
        }
        return groups(
            .barrier,
            tasks: [1, 16],
            [.bare, .redlock, .redlockWithAnswer, .dtm, .bareByPgbench, .redlockByPgbench, .dtmByPgbench]
        )
            + groups(.sagas, tasks: [1, 64], [.bare, .redlock, .dbos])
            + groups(.takeover, tasks: [128], [.redlock]) + groups(.backlog, tasks: [128], [.redlock])
    }

    var size: String { "\(tasks) \(tasks == 1 ? "task" : "tasks")" }
    var title: String { "\(subject.rawValue), \(size)" }
}
